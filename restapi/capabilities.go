package restapi

import (
	"net/http"
	"regexp"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// capabilities serves GET /capabilities from the route table, so new routes and parameters are
// advertised automatically.
func (s *server) capabilities(w http.ResponseWriter, r *http.Request) {
	out := api.Capabilities{Routes: s.advertised()}
	if s.config.Wall != nil && (s.config.CheckClock == nil || s.config.CheckClock() == nil) {
		out.Time = s.config.Wall().UTC()
	}
	s.respond(w, r, out, nil)
}

func (s *server) listRoutes() (routes []api.RouteCapability) {
	for _, o := range s.operations() {
		names := []string{}
		for _, p := range o.All() {
			names = append(names, p.Name)
		}
		for _, path := range advertisedPaths(o.Path) {
			routes = append(routes, api.RouteCapability{Method: o.Method, Path: path, Parameters: names})
		}
	}
	return routes
}

// enumVariable matches a path variable with fixed values, such as {space:ipfs|ipns}.
var enumVariable = regexp.MustCompile(`\{\w+:([\w|]+)\}`)

// advertisedPaths converts a gorilla/mux template to the patterns of
// api.RouteCapability, one for each value of a variable with fixed values.
func advertisedPaths(template string) []string {
	found := enumVariable.FindStringSubmatch(template)
	if found == nil {
		return []string{strings.Replace(template, ":.+}", "...}", 1)}
	}
	var paths []string
	for value := range strings.SplitSeq(found[1], "|") {
		paths = append(paths, advertisedPaths(strings.Replace(template, found[0], value, 1))...)
	}
	return paths
}
