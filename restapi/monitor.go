package restapi

import (
	"net/http"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

func (s *server) monitorOperations() []operation {
	if s.config.Observer == nil {
		return nil
	}
	return []operation{
		op("GET", "/health/graph", noParams(s.graph), route.Route{
			Scope:     api.ScopeAdmin,
			Summary:   "Shows the connections between peers and between their IPFS nodes. A peer that does not respond has no links.",
			Responses: []any{api.ConnectGraph{}}}),
		op("GET", "/health/bandwidth", noParams(s.bandwidth), route.Route{
			Scope:     api.ScopeMetrics,
			Summary:   "Shows this peer's traffic in the cluster swarm since it started, by protocol.",
			Responses: []any{map[string]api.Bandwidth{}}}),
		op("GET", "/monitor/metrics", noParams(s.metricNames), route.Route{
			Scope:     api.ScopeMetrics,
			Summary:   "Lists the metric names: `freespace`, `reposize`, `pinqueue`, `numpin`, `ping`, and `tag:KEY` for each tag.",
			Responses: []any{[]string{}}}),
		op("GET", "/monitor/metrics/{name}", noParams(s.getMetrics), route.Route{
			Scope:   api.ScopeMetrics,
			Summary: "Shows the latest value of a metric for each peer that is not down.", Responses: []any{[]api.Metric{}}}),
	}
}

func (s *server) graph(w http.ResponseWriter, r *http.Request) {
	graph, err := s.config.Observer.ConnectGraph(r.Context())
	s.respond(w, r, graph, err)
}

func (s *server) bandwidth(w http.ResponseWriter, r *http.Request) {
	s.respond(w, r, s.config.Observer.Bandwidth(), nil)
}

func (s *server) metricNames(w http.ResponseWriter, r *http.Request) {
	s.respond(w, r, nonNil(s.config.Observer.MetricNames()), nil)
}

func (s *server) getMetrics(w http.ResponseWriter, r *http.Request) {
	metrics, err := s.config.Observer.Metrics(r.Context(), pathVar(r, "name"))
	s.respond(w, r, nonNil(metrics), err)
}
