package pinsvc

import (
	"net/http"

	"github.com/holdfast-ipfs/holdfast/internal/httpx/route"
)

// operation is an entry of the route table, from which the router and docs/reference/pinsvc.md are built.
type operation struct {
	route.Route
	serve http.HandlerFunc
}

func (s *server) operations() []operation {
	one := "/pins/{requestid}"
	return []operation{
		{route.Route{Method: "GET", Path: "/pins", Summary: "lists pins, newest first; `count` is the number of matches", Params: []route.Param{
			{Name: "cid", Kind: route.Cids, Description: "only these CIDs"},
			{Name: "name", Kind: route.Text, Description: "pin name, compared according to `match`"},
			{Name: "match", Kind: route.Text, Description: "`exact`, `iexact`, `partial` or `ipartial`; default: `exact`"},
			{Name: "status", Kind: route.Names, Description: "`queued`, `pinning`, `pinned`, `failed`; default: `pinned`"},
			{Name: "before", Kind: route.Time, Description: "only pins created before this time; for the next page, pass `created` of the last " +
				"result"},
			{Name: "after", Kind: route.Time, Description: "only pins created after this time"},
			{Name: "limit", Kind: route.Count, Description: "1 to 1,000; default: 10"},
			{Name: "meta", Kind: route.Object, Description: "key-value pairs that must all be in the pin's `meta`"},
		}}, s.list},
		{route.Route{Method: "POST", Path: "/pins", Summary: "pins a CID, by default with the cluster's replication factors"}, s.create},
		{route.Route{Method: "GET", Path: one, Summary: "returns a pin and its status"}, s.get},
		{route.Route{Method: "POST", Path: one, Summary: "replaces the pin with another CID; the old request disappears immediately, but its " +
			"blocks are kept until the new CID is pinned"}, s.replace},
		{route.Route{Method: "DELETE", Path: one, Summary: "unpins"}, s.remove},
		{route.Route{Method: "GET", Path: "/health", Summary: "liveness probe; not part of the specification"},
			func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) }},
	}
}
