package client

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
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

// capabilityCache holds the routes and parameters that one peer last advertised.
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
	query := s.requiredParams(k)
	if !k.recent && (len(query) == 0 || alwaysSupported(k.method, k.path, query)) {
		return nil
	}
	// The cache can only allow a request. Before rejecting one, ask again: the peer may have been upgraded.
	if cached := t.capabilities.Load(); cached != nil && time.Since(cached.at) < capabilitiesTTL && shortcoming(cached.Capabilities, k, query) == "" {
		return nil
	}
	current, err := s.fetchCapabilities(ctx, t)
	if err != nil {
		return err
	}
	t.capabilities.Store(&advertised{current, time.Now()})
	if problem := shortcoming(current, k, query); problem != "" {
		return api.Errorf(api.CodeUnsupported, "the peer at %s runs an older version that %s, so the request was not sent; "+
			"upgrade that peer or use another one", t.base, problem)
	}
	return nil
}

// requiredParams returns the parameters of a call that a peer must not ignore.
func (s *sender) requiredParams(k call) url.Values {
	optional := slices.Clip(k.optional)
	if k.method == http.MethodGet && s.config.Read != (api.ReadPoint{}) {
		// sender.do adds these parameters to every GET, even where no pinset is read, so do not require
		// support for them.
		optional = append(optional, "consistent", "local-read", "wait-index")
	}
	// An older peer without namespaces acts in the default one, so it may ignore that name. Health
	// probes skip the check, because GET /capabilities needs credentials and they do not.
	if name := k.query.Get(namespaceParam); name == api.DefaultNamespace ||
		name != "" && slices.Contains([]string{"/health", "/health/ready", "/capabilities"}, k.path) {
		optional = append(optional, namespaceParam)
	}
	if len(optional) == 0 {
		return k.query
	}
	query := maps.Clone(k.query)
	for _, name := range optional {
		query.Del(name)
	}
	return query
}

// shortcoming describes why a peer cannot serve a call with the required parameters, or returns "".
func shortcoming(c api.Capabilities, k call, required url.Values) string {
	route, ok := c.Route(k.method, k.path)
	switch {
	case !ok && k.recent:
		return "lacks " + k.method + " " + k.path
	case !ok:
		return "" // the peer will reject the unknown route
	}
	ignored := route.Ignored(required)
	// Cluster-wide routes never list the namespace parameter, so accept it if any route of the peer does.
	if at := slices.Index(ignored, namespaceParam); at >= 0 && hasNamespaces(c) {
		ignored = slices.Delete(ignored, at, at+1)
	}
	if len(ignored) == 0 {
		return ""
	}
	return "would ignore " + strings.Join(ignored, ", ")
}

func hasNamespaces(c api.Capabilities) bool {
	return slices.ContainsFunc(c.Routes, func(r api.RouteCapability) bool { return slices.Contains(r.Parameters, namespaceParam) })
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
