package restapi

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// Overview summarizes the entire cluster for the caller in each context.
type Overview interface {
	CheckHealth(context.Context) (api.Verdict, error)
	Overview(context.Context, api.HistoryRange) (api.Overview, error)
}

func (s *server) overviewOperations() []entry {
	if s.config.Overview == nil {
		return nil
	}
	return append([]entry{custom(s, ops.CheckHealth, s.checkHealth)}, s.bound(ops.Overview.Bind(s.config.Overview.Overview))...)
}

// unhealthyBody is an error body extended with the verdict.
type unhealthyBody struct {
	errorBody
	api.Verdict
}

func (s *server) checkHealth(w http.ResponseWriter, r *http.Request, alwaysOK bool) {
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
