package restapi

import (
	"net/http"
	"slices"

	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// ErrorBody is the JSON of an error.
type ErrorBody = errorBody

// Routes returns the route table of a peer.
func Routes() []route.Route { return routes(Wired(nil)) }

// Wired returns the declared routes that this package does not bind. They respond with err or their samples.
func Wired(err error) (endpoints []operation.Endpoint) {
	own := routes(nil)
	for _, declared := range ops.All {
		for _, e := range declared.Sampled(err).Endpoints() {
			if !slices.ContainsFunc(own, func(r route.Route) bool { return r.Method == e.Method && r.Path == e.Path }) {
				endpoints = append(endpoints, e)
			}
		}
	}
	return endpoints
}

func routes(wired []operation.Endpoint) []route.Route {
	var out []route.Route
	config := Config{Metrics: http.NotFoundHandler(), Observer: struct{ Observer }{}, Tenancy: struct{ Tenancy }{},
		Uploads: struct {
			Uploads
			UploadLister
		}{}}
	config.OrbitDB = struct{ OrbitDB }{}
	config.Events = struct{ Events }{}
	config.Names = struct{ Names }{}
	type summaries = Overview // a field named Overview would hide the method
	config.Overview, config.Content = struct{ summaries }{}, struct{ Content }{}
	type publications = Publications
	config.Publications = struct{ publications }{}
	type webhooks = Webhooks // a field named Webhooks would hide the method
	config.Webhooks = struct{ webhooks }{}
	type follows = Follows
	config.Follows = struct{ follows }{}
	config.Operations = wired
	for _, o := range (&server{service: struct{ Service }{}, config: config}).operations() {
		out = append(out, o.Route)
	}
	return out
}
