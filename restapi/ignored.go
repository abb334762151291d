package restapi

import (
	"maps"
	"net/http"

	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/ignored"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

// clientWideParams are those that the Go client sends to every route, whether or not they apply.
var clientWideParams = []string{route.NamespaceParam, "consistent", "local-read", "wait-index"}

// checkIgnored refuses or warns of the parts of a request that its route, which has the parameters declared, does not read.
func checkIgnored(h http.Header, r *http.Request, of *route.Route, declared []route.Param, q *query) error {
	if q.err != nil && ignored.DependsOnInput(of) {
		return q.err
	}
	if q.values == nil && q.err != nil {
		ignored.Warn(h, ignored.InvalidQuery)
	}
	values := q.values
	var needless []string
	for _, name := range clientWideParams {
		if values.Has(name) && !q.known[name] {
			values, needless = maps.Clone(values), append(needless, name)
			values.Del(name)
		}
	}
	if r.Header.Get(headerEnd) == "" { // only the Go client always sends this header
		ignored.Warn(h, ignored.Unknown(needless))
	}
	return ignored.Check(h, r, of, declared, values)
}
