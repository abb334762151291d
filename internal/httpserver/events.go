package httpserver

import (
	"net/http"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/httpx/recorder"
	"github.com/holdfast-ipfs/holdfast/internal/httpx/route"
)

// Events are told of the requests of each API, by its name; each may be nil.
// They must be quick.
type Events struct {
	Begun func(api string)
	// Answered says what was answered at last; route is the template of the route
	// that served it, "" if none did.
	Answered func(api, route, method string, status int, took time.Duration)
	// Refused is told before Answered, and for connections instead of it.
	Refused func(api, reason string)
}

// Reasons why something is refused.
const (
	RefusedCredentials = "credentials" // none, or wrong ones
	RefusedThrottle    = "throttle"    // too many wrong ones came from the address
	RefusedHost        = "host"        // a foreign Host or Origin
	RefusedConnections = "connections" // no room for a further one
	RefusedShare       = "share"       // the client has as many requests running as it may
)

func (e Events) refused(api, reason string) {
	if e.Refused != nil {
		e.Refused(api, reason)
	}
}

func (a *API) refuse(reason string) {
	if a.refused != nil {
		a.refused(reason)
	}
}

// observed is an answer with the route that gave it; "" if none is named.
type observed struct {
	recorder.Answer
	route string
}

var _ route.Watcher = (*observed)(nil)

// Routed hears the route.
func (o *observed) Routed(template string) { o.route = template }

// observe tells of each request.
func (f *Front) observe(next http.Handler) http.Handler {
	events := f.shared.Events
	if events.Answered == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		begun := time.Now()
		if events.Begun != nil {
			events.Begun(f.api.Name)
		}
		answer := &observed{Answer: recorder.Answer{ResponseWriter: w}}
		returned := false
		defer func() { // also when the answer is cut off
			if answer.Status == 0 {
				answer.Status = http.StatusInternalServerError
				if returned {
					answer.Status = http.StatusOK
				}
			}
			events.Answered(f.api.Name, answer.route, r.Method, answer.Status, time.Since(begun))
		}()
		next.ServeHTTP(answer, r)
		returned = true
	})
}
