package restapi

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Health reports whether a peer can accept writes.
type Health interface {
	Readiness(context.Context) api.Readiness
}

// IsHealth reports whether path is /health or /health/ready. These paths need no credentials, so
// that probes can use them.
func IsHealth(path string) bool { return path == "/health" || path == "/health/ready" }

// NewHealth returns a handler for only /health and /health/ready, for use while the peer cannot
// serve the full API.
func NewHealth(health Health) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /health", serveLiveness)
	mux.HandleFunc("GET /health/ready", readinessHandler(health))
	return mux
}

// NewPublicHealth is like NewHealth, for unauthenticated callers. It names the reasons why the peer
// is not ready but omits their messages, which reveal peers, disks and content.
func NewPublicHealth(health Health) http.Handler { return NewHealth(redactedHealth{health}) }

type redactedHealth struct{ health Health }

func (p redactedHealth) Readiness(ctx context.Context) api.Readiness {
	full := p.health.Readiness(ctx)
	var names []api.Condition
	for _, reason := range full.Reasons {
		c := api.Condition{Name: reason.Name, Message: "authenticate to see details"}
		if !slices.Contains(names, c) {
			names = append(names, c)
		}
	}
	return api.NotReady(names...)
}

// serveLiveness responds with 204 as long as the process is serving.
func serveLiveness(w http.ResponseWriter, _ *http.Request) {
	w.WriteHeader(http.StatusNoContent)
}

// notReadyBody is an error body extended with the individual reasons.
type notReadyBody struct {
	errorBody
	api.Readiness
}

// readinessHandler responds with 200, or with 503 and the reasons.
func readinessHandler(health Health) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		result := health.Readiness(r.Context())
		status, body := http.StatusOK, any(result)
		if err := api.AsError(result.Err()); err != nil {
			status = err.Code.HTTPStatus()
			body = notReadyBody{errorBody{Code: status, Message: err.Message, Reason: err.Code}, result}
			w.Header().Set("Retry-After", "1")
		}
		data, _ := json.Marshal(body) // cannot fail
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("Content-Length", strconv.Itoa(len(data)+1))
		w.WriteHeader(status)
		_, _ = w.Write(append(data, '\n')) // fails only if the client has disconnected
	}
}
