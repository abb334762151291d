package api

import (
	"net/url"
	"slices"
	"strings"
	"time"
)

// Capabilities lists the routes of a peer's REST API. A peer ignores unknown query parameters, so
// clients check here that theirs are supported.
type Capabilities struct {
	Routes []RouteCapability `json:"routes"`        // in matching order: the first match serves a request
	Time   time.Time         `json:"time,omitzero"` // the time on which the peers agree; absent from older versions
}

// RouteCapability is one route and the query parameters it supports.
type RouteCapability struct {
	Method     string   `json:"method"`
	Path       string   `json:"path"`       // {name} matches one path segment, {name...} the rest of the path
	Parameters []string `json:"parameters"` // supported query parameters; a name ending in -KEY matches every name with that prefix
}

// Route returns the route that serves a request. path must be URL-escaped.
func (c Capabilities) Route(method, path string) (RouteCapability, bool) {
	for _, r := range c.Routes {
		if r.Method == method && matchPath(r.Path, path) {
			return r, true
		}
	}
	return RouteCapability{}, false
}

func matchPath(pattern, path string) bool {
	for {
		want, patternRest, patternMore := strings.Cut(pattern, "/")
		got, pathRest, pathMore := strings.Cut(path, "/")
		switch {
		case strings.HasSuffix(want, "...}"):
			return true
		case want != got && !strings.HasPrefix(want, "{"):
			return false
		case !patternMore || !pathMore:
			return patternMore == pathMore
		}
		pattern, path = patternRest, pathRest
	}
}

// Ignored returns, sorted, the parameters in query that the route does not support.
func (r RouteCapability) Ignored(query url.Values) []string {
	var ignored []string
	for name := range query {
		reads := func(p string) bool {
			prefix, keyed := strings.CutSuffix(p, "KEY")
			return p == name || keyed && strings.HasPrefix(name, prefix)
		}
		if !slices.ContainsFunc(r.Parameters, reads) {
			ignored = append(ignored, name)
		}
	}
	slices.Sort(ignored)
	return ignored
}
