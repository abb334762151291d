package client

import (
	"context"
	"iter"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// PinOrbitDB pins an OrbitDB database, or adds heads to a pinned one. It returns once the peer has
// verified the new entries and the cluster stores them, which Config.Timeout must allow for. Repeating a
// request is safe.
func (c *Client) PinOrbitDB(ctx context.Context, request api.OrbitDBRequest) (api.OrbitDB, error) {
	if err := request.Validate(); err != nil {
		return api.OrbitDB{}, err
	}
	request.Options.Mode = "" // always recursive
	return invoke(ctx, c.sender, ops.PinOrbitDB, request)
}

// OrbitDB returns a pinned database with its heads. The address is /orbitdb/CID.
func (c *Client) OrbitDB(ctx context.Context, address string) (api.OrbitDB, error) {
	manifest, err := api.ParseOrbitDBAddress(address)
	if err != nil {
		return api.OrbitDB{}, err
	}
	return invoke(ctx, c.sender, ops.OrbitDB, manifest)
}

// OrbitDBs yields the pinned databases in the order of their addresses.
func (c *Client) OrbitDBs(ctx context.Context) iter.Seq2[api.OrbitDB, error] {
	return list(ctx, c.sender, ops.OrbitDBs, operation.None{})
}

// UnpinOrbitDB unpins the database with the address /orbitdb/CID.
func (c *Client) UnpinOrbitDB(ctx context.Context, address string, o UnpinOptions) error {
	manifest, err := api.ParseOrbitDBAddress(address)
	if err != nil {
		return err
	}
	return perform(ctx, c.sender, ops.UnpinOrbitDB, api.UnpinRequest{Cid: manifest, Force: o.Force, Confirm: o.Confirm})
}
