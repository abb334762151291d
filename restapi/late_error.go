package restapi

import (
	"net/http"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/serverpath"
)

// lateError logs an error that ends a response which has begun, and returns what the client may read of it. The
// listener removes the server's paths only from responses with an error status.
func (a *responder) lateError(w http.ResponseWriter, r *http.Request, e *api.Error) *api.Error {
	a.logFault(w, r, e)
	hidden := serverpath.HideFrom(r.Context(), e)
	if hidden != e && serverpath.HasPath(e.Message) {
		a.log.Warn("a client was sent an error without its paths", "request_id", w.Header().Get(headerRequestID), "error", e.Message)
	}
	return hidden
}
