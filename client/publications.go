package client

import (
	"context"
	"iter"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// PublishPinset publishes the pinset of Config.Namespace under an IPNS name, which other clusters can follow.
// The namespace must be named, also the default one, because the CIDs and names of its pins become public.
// The result has no Root until the first index is complete.
func (c *Client) PublishPinset(ctx context.Context) (api.Publication, error) {
	return invoke(ctx, c.sender, ops.Publish, operation.None{})
}

// Publications yields the publication of Config.Namespace, if it has one, or those of api.AllNamespaces.
func (c *Client) Publications(ctx context.Context) iter.Seq2[api.Publication, error] {
	return list(ctx, c.sender, ops.Publications, operation.None{})
}

// UnpublishPinset stops publishing the pinset of Config.Namespace. Followers keep the last version.
func (c *Client) UnpublishPinset(ctx context.Context) error {
	return perform(ctx, c.sender, ops.Unpublish, operation.None{})
}

// RekeyPinset moves the publication of Config.Namespace to a new IPNS name with a random key. Followers of
// the old name keep the last version.
func (c *Client) RekeyPinset(ctx context.Context) (api.Publication, error) {
	return invoke(ctx, c.sender, ops.Rekey, operation.None{})
}
