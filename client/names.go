package client

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// Name returns the IPNS name of a key of the queried peer's IPFS node, or an error with code
// not_found. It needs the scope node.
func (c *Client) Name(ctx context.Context, key string) (api.Name, error) {
	return invoke(ctx, c.sender, ops.Name, key)
}

// PublishName applies an update to the IPNS name of a key of the queried peer's IPFS node, and creates
// the key if there is none. The peer renews the record. It needs the scope node.
func (c *Client) PublishName(ctx context.Context, key string, update api.NameUpdate) (api.Name, error) {
	return invoke(ctx, c.sender, ops.PublishName, ops.NameRequest{Key: key, Update: update})
}

// AdoptName moves a key from a peer's IPFS node to the owned names of Config.Namespace. It needs the scope admin.
func (c *Client) AdoptName(ctx context.Context, request api.NameAdoption) (api.OwnedName, error) {
	return invoke(ctx, c.sender, ops.AdoptName, request)
}
