package httpserver

import (
	"net/http"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/recorder"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

// Events holds optional callbacks for request metrics. Each receives the API's name and must not block.
type Events struct {
	Begun func(api string)
	// Answered is called when a request ends. route is the template of the matched route, or "" if
	// there is none.
	Answered func(api, route, method string, status int, took time.Duration)
	// Refused is called for a rejected request, before Answered, and for a rejected connection.
	Refused func(api, reason string)
}

// Reasons passed to Events.Refused.
const (
	RefusedCredentials = "credentials" // missing or wrong credentials
	RefusedThrottle    = "throttle"    // too many failed logins from the address
	RefusedHost        = "host"        // Host or Origin not allowed
	RefusedConnections = "connections" // connection limit reached
	RefusedClientLimit = "share"       // the client has reached its limit of concurrent requests
	RefusedRate        = "rate"        // the namespace has exceeded its request rate
)

func (e Events) reportRefused(api, reason string) {
	if e.Refused != nil {
		e.Refused(api, reason)
	}
}

func (a *API) reportRefused(reason string) {
	if a.onRefused != nil {
		a.onRefused(reason)
	}
}

// routeRecorder records a response and the route that produced it.
type routeRecorder struct {
	recorder.Writer
	route string
}

var _ route.Watcher = (*routeRecorder)(nil)

// Routed implements route.Watcher.
func (o *routeRecorder) Routed(template string) { o.route = template }

// observe is middleware that reports each request to Events and the access log.
func (s *Server) observe(next http.Handler) http.Handler {
	events := s.shared.Events
	if events.Answered == nil && s.shared.AccessLog == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		begun := time.Now()
		if events.Begun != nil {
			events.Begun(s.api.Name)
		}
		if s.shared.AccessLog != nil {
			r = withLogEntry(r)
		}
		rec := &routeRecorder{Writer: recorder.Writer{ResponseWriter: w}}
		returned := false
		defer func() { // also runs if the handler panics
			if rec.Status == 0 {
				rec.Status = http.StatusInternalServerError
				if returned {
					rec.Status = http.StatusOK
				}
			}
			if events.Answered != nil {
				events.Answered(s.api.Name, rec.route, r.Method, rec.Status, time.Since(begun))
			}
			if s.shared.AccessLog != nil {
				s.logAccess(r, rec, time.Since(begun))
			}
		}()
		next.ServeHTTP(rec, r)
		returned = true
	})
}
