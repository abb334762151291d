package client

import (
	"context"
	"iter"
	"net/http"

	"github.com/holdfast-ipfs/holdfast/api"
)

// PublishPinset publishes the pinset of Config.Namespace under an IPNS name, which other clusters can follow.
// The CIDs and names of its pins become public. The result has no Root until the first index is complete.
func (c *Client) PublishPinset(ctx context.Context) (api.Publication, error) {
	return fetch[api.Publication](ctx, c.sender, call{method: http.MethodPost, path: "/publications", recent: true})
}

// Publications yields the publication of Config.Namespace, if it has one, or those of api.AllNamespaces.
func (c *Client) Publications(ctx context.Context) iter.Seq2[api.Publication, error] {
	return listing[api.Publication](ctx, c.sender, call{method: http.MethodGet, path: "/publications", recent: true})
}

// UnpublishPinset stops publishing the pinset of Config.Namespace. Followers keep the last version.
func (c *Client) UnpublishPinset(ctx context.Context) error {
	return c.exec(ctx, call{method: http.MethodDelete, path: "/publications", removes: true, recent: true})
}
