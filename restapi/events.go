package restapi

import (
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"net/http"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// Events serves the events that the caller in the context may see.
type Events interface {
	// StreamEvents yields the body of a response in the format of server-sent events, in parts that the caller
	// must not modify. It yields the first part without waiting for an event, and an error last.
	StreamEvents(ctx context.Context, q api.EventQuery) iter.Seq2[[]byte, error]
}

const mediaEvents = "text/event-stream"

func (s *server) eventOperations() []entry {
	if s.config.Events == nil {
		return nil
	}
	follows := func(q *query) bool { return !read(q, ops.EventParams, api.EventQuery{}).NoFollow } // then it gets the missing events later
	return []entry{s.withReadPoint(op("GET", "/events", s.events, route.Route{
		Scope: api.ScopeRead, OrScope: api.ScopeMetrics, Reach: route.AnyNamespace,
		Summary: "Streams events as server-sent events, starting with the next one. The header `Last-Event-ID` resumes a stream " +
			"through any peer, and takes precedence over `after`. Pin and quota events need the scope `read`, alert events `metrics`, " +
			"and peer and repair events `admin`.",
		Params:    ops.EventParams.Docs(),
		Responses: []any{""}, Media: mediaEvents, Example: "type=pin.pinned&oldest=true&follow=false",
		Errors: []api.Code{api.CodeGone, api.CodeNoLeader, api.CodeUnsupported}}), follows)}
}

// eventQuery parses the parameters of GET /events. A browser that reconnects repeats its URL and adds the header.
func (q *query) eventQuery(r *http.Request) api.EventQuery {
	out := read(q, ops.EventParams, api.EventQuery{})
	if last := r.Header.Get("Last-Event-ID"); last != "" && q.err == nil {
		var err error
		if out.After, err = api.ParseEventID(last); err != nil {
			q.err = api.Errorf(api.CodeInvalid, "header Last-Event-ID invalid: %w", err)
		}
	}
	return out
}

// events serves GET /events. The listener's write timeout disconnects a client that stops reading, and the
// listener cancels the request when its token is revoked.
func (s *server) events(w http.ResponseWriter, r *http.Request, q *query) {
	query := q.eventQuery(r)
	if q.err != nil {
		s.fail(w, r, q.err)
		return
	}
	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)
	go func() {
		select {
		case <-s.config.Stopping:
			cancel(errStopping)
		case <-ctx.Done():
		}
	}()
	control, begun := http.NewResponseController(w), false
	for text, err := range s.config.Events.StreamEvents(ctx, query) {
		switch {
		case err != nil && !begun:
			s.fail(w, r, err)
			return
		case err != nil:
			s.endEvents(w, r, api.AsError(err))
			return
		case !begun:
			begun = true
			w.Header().Set("Content-Type", mediaEvents)
			w.Header().Set("Cache-Control", "no-store")
			w.Header().Set("X-Accel-Buffering", "no") // nginx would otherwise hold back events
		}
		if _, err := w.Write(text); err != nil || r.Method == http.MethodHead || control.Flush() != nil {
			return
		}
	}
	s.endEvents(w, r, nil)
}

// endEvents writes the last message of a stream, so that a client can tell its end from a lost connection.
func (s *server) endEvents(w http.ResponseWriter, r *http.Request, e *api.Error) {
	name, data := "end", []byte("{}")
	if e != nil {
		e = s.lateError(w, r, e)
		name = "error"
		data, _ = json.Marshal(errorBody{Code: e.Code.HTTPStatus(), Message: e.Message, Reason: e.Code}) // strings always encode
	}
	_, _ = fmt.Fprintf(w, "event: %s\ndata: %s\n\n", name, data) // fails only if the client has disconnected
}
