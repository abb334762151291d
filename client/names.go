package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Name returns the IPNS name of a key of the queried peer's IPFS node, or an error with code
// not_found. It needs the scope node.
func (c *Client) Name(ctx context.Context, key string) (api.Name, error) {
	return fetch[api.Name](ctx, c.sender, call{method: http.MethodGet, path: "/names/" + url.PathEscape(key), recent: true})
}

// PublishName applies an update to the IPNS name of a key of the queried peer's IPFS node, and creates
// the key if there is none. The peer renews the record. It needs the scope node.
func (c *Client) PublishName(ctx context.Context, key string, update api.NameUpdate) (api.Name, error) {
	q := url.Values{}
	setText(q, "name", string(update.Name))
	setText(q, "cid", update.Cid.String())
	setText(q, "previous", string(update.Previous))
	return fetch[api.Name](ctx, c.sender, call{method: http.MethodPost, path: "/names/" + url.PathEscape(key), query: q, recent: true})
}
