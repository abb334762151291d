package client

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	// capabilitiesTTL is how long a peer's capabilities are cached. It bounds the
	// time in which a client misses that the peer was rolled back.
	capabilitiesTTL = 5 * time.Second
	// maxCapabilitiesBytes limits the size of the response.
	maxCapabilitiesBytes = 1 << 20
)

// capabilityCache holds what one peer advertised last.
type capabilityCache = atomic.Pointer[advertised]

type advertised struct {
	api.Capabilities
	at time.Time
}

// Capabilities lists the routes and query parameters that the peer supports. A peer that does not
// advertise them returns not_found. Other methods check capabilities automatically, and return
// unsupported rather than send an option that the peer would ignore.
func (c *Client) Capabilities(ctx context.Context) (api.Capabilities, error) {
	return fetch[api.Capabilities](ctx, c.sender, call{method: http.MethodGet, path: "/capabilities"})
}

// checkSupported returns unsupported if the peer would ignore a parameter of the call. It skips the
// query for capabilities if every release that has the route supports all the parameters.
func (s *sender) checkSupported(ctx context.Context, t target, k call) error {
	query := k.query
	if len(k.optional) > 0 {
		query = maps.Clone(query)
		for _, name := range k.optional {
			query.Del(name)
		}
	}
	if k.method == http.MethodGet && s.config.Read != (api.ReadPoint{}) {
		// sender.do adds these parameters to every GET, even where no pinset is read, so do not require
		// support for them.
		query = maps.Clone(query)
		query.Del("consistent")
		query.Del("wait-index")
	}
	if len(query) == 0 || alwaysSupported(k.method, k.path, query) {
		return nil
	}
	ignored := func(c api.Capabilities) []string {
		route, ok := c.Route(k.method, k.path)
		if !ok {
			return nil // the peer will reject the unknown route
		}
		return route.Ignored(query)
	}
	// Never reject based on the cache, since the peer may have been upgraded.
	if cached := t.capabilities.Load(); cached != nil && time.Since(cached.at) < capabilitiesTTL && len(ignored(cached.Capabilities)) == 0 {
		return nil
	}
	current, err := s.fetchCapabilities(ctx, t)
	if err != nil {
		return err
	}
	t.capabilities.Store(&advertised{current, time.Now()})
	if names := ignored(current); len(names) > 0 {
		return api.Errorf(api.CodeUnsupported, "the peer at %s runs an older version that would ignore %s, so the request was not sent; "+
			"upgrade that peer or use another one",
			t.base, strings.Join(names, ", "))
	}
	return nil
}

// fetchCapabilities queries one peer, bypassing the cache.
func (s *sender) fetchCapabilities(ctx context.Context, t target) (api.Capabilities, error) {
	resp, _, err := s.send(ctx, t, call{method: http.MethodGet, path: "/capabilities"}, "")
	if errors.Is(err, api.ErrNotFound) {
		return s.detectRelease(ctx, t)
	}
	if err != nil {
		return api.Capabilities{}, err
	}
	defer resp.Body.Close()
	var out api.Capabilities
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxCapabilitiesBytes)).Decode(&out); err != nil {
		return api.Capabilities{}, err
	}
	if len(out.Routes) == 0 {
		return api.Capabilities{}, errors.New("GET /capabilities lists no routes")
	}
	return out, nil
}

// detectRelease distinguishes the two releases that lack GET /capabilities. They report the same
// version, but only the second rejects a bad value for "size".
func (s *sender) detectRelease(ctx context.Context, t target) (api.Capabilities, error) {
	probe := call{method: http.MethodGet, path: "/allocations", query: url.Values{"limit": {"1"}, "size": {"probe"}}}
	resp, _, err := s.send(ctx, t, probe, "")
	switch {
	case errors.Is(err, api.ErrInvalid):
		return secondRelease, nil
	case err != nil:
		return api.Capabilities{}, err
	}
	resp.Body.Close()
	return firstRelease, nil
}
