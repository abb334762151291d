package pinsvc

import (
	"net/http"

	"github.com/holdfast-ipfs/holdfast/internal/httpx/route"
)

// An operation is a line of the table of routes, which the router serves and
// docs/reference/pinsvc.md shows.
type operation struct {
	route.Route
	serve http.HandlerFunc
}

func (s *server) operations() []operation {
	one := "/pins/{requestid}"
	return []operation{
		{route.Route{Method: "GET", Path: "/pins", Does: "lists pins, newest first, with as many as there are in `count`", Params: []route.Param{
			{Name: "cid", Kind: route.Cids, Means: "these alone"},
			{Name: "name", Kind: route.Text, Means: "the name, compared as `match` says"},
			{Name: "match", Kind: route.Text, Means: "`exact`, `iexact`, `partial` or `ipartial`; default: `exact`"},
			{Name: "status", Kind: route.Names, Means: "`queued`, `pinning`, `pinned`, `failed`; default: `pinned`"},
			{Name: "before", Kind: route.Time, Means: "created before; the next page begins at `created` of the last result"},
			{Name: "after", Kind: route.Time, Means: "created after"},
			{Name: "limit", Kind: route.Count, Means: "1 to 1,000; default: 10"},
			{Name: "meta", Kind: route.Object, Means: "pairs that all have to be in the pin's `meta`"},
		}}, s.list},
		{route.Route{Method: "POST", Path: "/pins", Does: "pins, with the cluster's default replication"}, s.create},
		{route.Route{Method: "GET", Path: one, Does: "shows a pin"}, s.get},
		{route.Route{Method: "POST", Path: one, Does: "pins another CID; this request is gone at once, and its blocks are kept until the new one is pinned"}, s.replace},
		{route.Route{Method: "DELETE", Path: one, Does: "unpins"}, s.remove},
		{route.Route{Method: "GET", Path: "/health", Does: "says that the process serves; not part of the specification"},
			func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) }},
	}
}
