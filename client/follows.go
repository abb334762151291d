package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"strconv"

	"github.com/holdfast-ipfs/holdfast/api"
)

// AddFollow makes the cluster pin each new target of an IPNS key or a DNSLink domain. If the name is
// already followed, spec replaces all its settings. It succeeds even if the name does not resolve yet.
func (c *Client) AddFollow(ctx context.Context, spec api.FollowSpec) (api.Follow, error) {
	spec, err := spec.Normalized()
	if err != nil {
		return api.Follow{}, err
	}
	q := spec.Options.Query()
	q.Set("keep", strconv.Itoa(spec.Keep))
	q.Set("interval", spec.Interval().String())
	setBool(q, "pinset", spec.Pinset)
	return fetch[api.Follow](ctx, c.sender, call{method: http.MethodPost, path: "/follows" + spec.Name, query: q, recent: true})
}

// Follows yields the follows of Config.Namespace, sorted by name.
func (c *Client) Follows(ctx context.Context) iter.Seq2[api.Follow, error] {
	return listing[api.Follow](ctx, c.sender, call{method: http.MethodGet, path: "/follows", recent: true})
}

// Follow returns the follow of a name.
func (c *Client) Follow(ctx context.Context, name string) (api.Follow, error) {
	return c.fetchFollow(ctx, http.MethodGet, name, "")
}

// CheckFollow makes the cluster resolve a followed name now. If that fails, the result has the state
// failing and says why, and the error is nil. If it takes over 20 seconds, the state is resolving.
func (c *Client) CheckFollow(ctx context.Context, name string) (api.Follow, error) {
	return c.fetchFollow(ctx, http.MethodPost, name, "/check")
}

func (c *Client) fetchFollow(ctx context.Context, method, name, suffix string) (api.Follow, error) {
	name, err := api.ParseIPNSName(name)
	if err != nil {
		return api.Follow{}, err
	}
	return fetch[api.Follow](ctx, c.sender, call{method: method, path: "/follows" + name + suffix, recent: true})
}

// RemoveFollow stops following a name. Unless keepPins is set, the cluster unpins its versions. If that
// takes over 20 seconds, it continues after the call has returned.
func (c *Client) RemoveFollow(ctx context.Context, name string, keepPins bool) error {
	name, err := api.ParseIPNSName(name)
	if err != nil {
		return err
	}
	q := url.Values{}
	setBool(q, "keep-pins", keepPins)
	return c.exec(ctx, call{method: http.MethodDelete, path: "/follows" + name, query: q, removes: true, recent: true})
}
