package restapi

import (
	"net/http"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/httpx/route"
)

// observed serves what an Observer tells, under the paths and in the shapes of
// the incumbent.
type observed struct {
	*answers
	by Observer // nil: there are no such routes
}

func (s observed) operations() []operation {
	if s.by == nil {
		return nil
	}
	return []operation{
		{route.Route{Method: "GET", Path: "/health/graph", Does: "Tells which peers, and which of their IPFS nodes, are connected. Every peer is asked; one that does not answer has no links.",
			Answers: []any{api.ConnectGraph{}}}, plain(s.graph)},
		{route.Route{Method: "GET", Path: "/health/bandwidth", Does: "Tells what the asked peer has moved in the cluster swarm since it started, by protocol.",
			Answers: []any{map[string]api.Bandwidth{}}}, plain(s.bandwidth)},
		{route.Route{Method: "GET", Path: "/monitor/metrics", Does: "Lists the names of what the peers report: `freespace`, `reposize`, `pinqueue`, `numpin`, `ping`, and `tag:KEY` for each tag.",
			Answers: []any{[]string{}}}, plain(s.metricNames)},
		{route.Route{Method: "GET", Path: "/monitor/metrics/{name}", Does: "Shows what the peers reported last under a name, without those that are down.",
			Answers: []any{[]api.Metric{}}}, plain(s.metricsOf)},
	}
}

func (s observed) graph(w http.ResponseWriter, r *http.Request) {
	graph, err := s.by.ConnectGraph(r.Context())
	if err != nil {
		s.fail(w, r, err)
		return
	}
	s.answer(w, r, graph)
}

func (s observed) bandwidth(w http.ResponseWriter, r *http.Request) {
	s.answer(w, r, s.by.Bandwidth())
}

func (s observed) metricNames(w http.ResponseWriter, r *http.Request) {
	s.answer(w, r, append([]string{}, s.by.MetricNames()...)) // never null
}

func (s observed) metricsOf(w http.ResponseWriter, r *http.Request) {
	metrics, err := s.by.Metrics(r.Context(), pathVar(r, "name"))
	if err != nil {
		s.fail(w, r, err)
		return
	}
	s.answer(w, r, append([]api.Metric{}, metrics...))
}
