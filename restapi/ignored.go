package restapi

import (
	"maps"
	"net/http"

	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/ignored"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

// clientWideParams are those that the Go client sends to every route, whether or not they apply.
var clientWideParams = []string{route.NamespaceParam, "consistent", "local-read", "wait-index"}

// warnOfIgnored names the parts of a request that its route, which has the parameters declared, does not read.
func warnOfIgnored(h http.Header, r *http.Request, of *route.Route, declared []route.Param, q *query) {
	values := q.values
	if values == nil && q.err != nil {
		ignored.InvalidQuery(h)
	}
	if r.Header.Get(headerEnd) != "" { // only the Go client always sends this header
		values = maps.Clone(values)
		for _, name := range clientWideParams {
			values.Del(name)
		}
	}
	ignored.Query(h, declared, values)
	ignored.Route(h, r, of)
}
