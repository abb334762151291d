package pinsvc

import (
	"net/http"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

// operation is an entry of the route table, from which the router and docs/reference/pinsvc.md are built.
type operation struct {
	route.Route
	also  api.Scope // a second scope that the caller needs, if any
	serve http.HandlerFunc
}

func (s *server) operations() []operation {
	const one = "/pins/{requestid}"
	scoped := func(method, path string, scope api.Scope, summary string, params ...route.Param) route.Route {
		return route.Route{Method: method, Path: path, Scope: scope, Reach: route.OneNamespace, Summary: summary, Params: params,
			ReadsBody: method == http.MethodPost}
	}
	return []operation{
		{Route: scoped("GET", "/pins", api.ScopeRead, "lists pin requests, newest first; `count` is the number of matches", listParams()...),
			serve: s.list},
		{Route: scoped("POST", "/pins", api.ScopePin, "creates a pin request, by default with the cluster's replication factors"),
			serve: s.byVersion(s.createClaim, s.create)},
		{Route: scoped("GET", one, api.ScopeRead, "returns a request and its status"),
			serve: s.byVersion(s.getClaim, s.get)},
		{Route: scoped("POST", one, api.ScopePin, "replaces the request with a new one; the old request disappears immediately, but its "+
			"blocks are kept until the new CID has as many copies"),
			also: api.ScopeUnpin, serve: s.byVersion(s.replaceClaim, s.replace)},
		{Route: scoped("DELETE", one, api.ScopeUnpin, "removes the request"),
			serve: s.byVersion(s.removeClaim, s.remove)},
		{Route: route.Route{Method: "GET", Path: "/health", Scope: route.Public, Summary: "liveness probe; not part of the specification"},
			serve: func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) }},
	}
}

func listParams() []route.Param {
	return []route.Param{
		{Name: "cid", Kind: route.Cids, Description: "only these CIDs", Repeatable: true},
		{Name: "name", Kind: route.Text, Description: "pin name, compared according to `match`"},
		{Name: "match", Kind: route.Text, Description: "`exact`, `iexact`, `partial` or `ipartial`; default: `exact`"},
		{Name: "status", Kind: route.Names, Description: "`queued`, `pinning`, `pinned`, `failed`; default: `pinned`", Repeatable: true},
		{Name: "before", Kind: route.Time, Description: "only pins created before this time; for the next page, pass `created` of the last " +
			"result"},
		{Name: "after", Kind: route.Time, Description: "only pins created after this time"},
		{Name: "limit", Kind: route.Count, Description: "1 to 1,000; default: 10"},
		{Name: "meta", Kind: route.Object, Description: "key-value pairs that must all be in the pin's `meta`"},
	}
}
