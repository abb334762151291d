package pinsvc

import "github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"

// Routes returns the route table.
func Routes() (routes []route.Route) {
	for _, o := range (&server{}).operations() {
		routes = append(routes, o.Route)
	}
	return routes
}
