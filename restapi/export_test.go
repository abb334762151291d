package restapi

import (
	"net/http"

	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

// ErrorBody is the JSON of an error.
type ErrorBody = errorBody

// Routes returns the route table.
func Routes() []route.Route {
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
	for _, o := range (&server{config: config}).operations() {
		out = append(out, o.Route)
	}
	return out
}
