package restapi

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

// Overview summarizes the entire cluster for the caller in each context.
type Overview interface {
	CheckHealth(context.Context) (api.Verdict, error)
	Overview(context.Context, api.HistoryRange) (api.Overview, error)
}

func (s *server) overviewOperations() []operation {
	if s.config.Overview == nil {
		return nil
	}
	return []operation{
		op("GET", "/health/check", s.checkHealth, route.Route{
			Scope: api.ScopeMetrics,
			Summary: "Contacts every peer and gives one verdict on the cluster, with reasons and remedies, within three seconds. " +
				"Unless the cluster is healthy, the status is 503, and the body also has the fields of an error.",
			Params:    []route.Param{{Name: "always-ok", Kind: route.Bool, Description: "respond with 200 whatever the verdict"}},
			Responses: []any{api.Verdict{}}, Errors: []api.Code{api.CodeUnavailable}}),
		op("GET", "/overview", s.overview, route.Route{
			Scope: api.ScopeMetrics,
			Summary: "Summarizes the cluster across all namespaces: health, peers, capacity, replicas by status, repair and recent history. " +
				"It reads counters and reports, so it is fast for any pinset and while peers are down.",
			Params: []route.Param{{Name: "history", Kind: route.Text,
				Description: "`hour` (default) for a sample every 10 seconds, `day` for one every 5 minutes, or `none`"}},
			Responses: []any{api.Overview{}}}),
	}
}

// unhealthyBody is an error body extended with the verdict.
type unhealthyBody struct {
	errorBody
	api.Verdict
}

func (s *server) checkHealth(w http.ResponseWriter, r *http.Request, q *query) {
	alwaysOK := q.boolean("always-ok", false)
	if q.err != nil {
		s.fail(w, r, q.err)
		return
	}
	w.Header().Set("Cache-Control", "no-store")
	verdict, err := s.config.Overview.CheckHealth(r.Context())
	if err != nil || verdict.Healthy() || alwaysOK {
		s.respond(w, r, verdict, err)
		return
	}
	const status = http.StatusServiceUnavailable
	w.WriteHeader(status)
	// Encoding fails only if the client has disconnected.
	_ = json.NewEncoder(w).Encode(unhealthyBody{errorBody{Code: status, Message: verdict.Summary, Reason: api.CodeUnavailable}, verdict})
}

func (s *server) overview(w http.ResponseWriter, r *http.Request, q *query) {
	history := api.HistoryRange(q.text("history"))
	if q.err != nil {
		s.fail(w, r, q.err)
		return
	}
	w.Header().Set("Cache-Control", "no-store")
	overview, err := s.config.Overview.Overview(r.Context(), history)
	s.respond(w, r, overview, err)
}
