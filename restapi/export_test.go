package restapi

import (
	"net/http"

	"github.com/holdfast-ipfs/holdfast/internal/httpx/route"
)

// ErrorBody is the JSON of an error.
type ErrorBody = errorBody

// Routes are those of the table.
func Routes() []route.Route {
	var out []route.Route
	for _, o := range (&server{metrics: http.NotFoundHandler(), observed: observed{by: struct{ Observer }{}}}).operations() {
		out = append(out, o.Route)
	}
	return out
}
