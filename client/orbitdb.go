package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"

	"github.com/holdfast-ipfs/holdfast/api"
)

// PinOrbitDB pins an OrbitDB database, or adds heads to a pinned one. It returns once the peer has
// verified the new entries and the cluster stores them, which Config.Timeout must allow for. Repeating a
// request is safe.
func (c *Client) PinOrbitDB(ctx context.Context, request api.OrbitDBRequest) (api.OrbitDB, error) {
	if err := request.Validate(); err != nil {
		return api.OrbitDB{}, err
	}
	request.Options.Mode = "" // always recursive
	q := request.Options.Query()
	setText(q, "head", joinCommas(request.Heads))
	setText(q, "access-head", joinCommas(request.AccessHeads))
	return fetch[api.OrbitDB](ctx, c.sender, call{method: http.MethodPost, path: api.OrbitDBAddress(request.Manifest), query: q, recent: true})
}

// OrbitDB returns a pinned database with its heads. The address is /orbitdb/CID.
func (c *Client) OrbitDB(ctx context.Context, address string) (api.OrbitDB, error) {
	manifest, err := api.ParseOrbitDBAddress(address)
	if err != nil {
		return api.OrbitDB{}, err
	}
	return fetch[api.OrbitDB](ctx, c.sender, call{method: http.MethodGet, path: api.OrbitDBAddress(manifest), recent: true})
}

// OrbitDBs yields the pinned databases in the order of their addresses.
func (c *Client) OrbitDBs(ctx context.Context) iter.Seq2[api.OrbitDB, error] {
	return listing[api.OrbitDB](ctx, c.sender, call{method: http.MethodGet, path: "/orbitdb", recent: true})
}

// UnpinOrbitDB unpins the database with the address /orbitdb/CID.
func (c *Client) UnpinOrbitDB(ctx context.Context, address string, o UnpinOptions) error {
	manifest, err := api.ParseOrbitDBAddress(address)
	if err != nil {
		return err
	}
	q := url.Values{}
	setBool(q, "force", o.Force)
	setText(q, "confirm", o.Confirm)
	return c.exec(ctx, call{method: http.MethodDelete, path: api.OrbitDBAddress(manifest), query: q, removes: true, recent: true})
}
