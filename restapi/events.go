package restapi

import (
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"net/http"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

// Events serves the events that the caller in the context may see.
type Events interface {
	// StreamEvents yields the body of a response in the format of server-sent events, in parts that the caller
	// must not modify. It yields the first part without waiting for an event, and an error last.
	StreamEvents(ctx context.Context, q api.EventQuery) iter.Seq2[[]byte, error]
}

const (
	mediaEvents = "text/event-stream"
	// maxEventCids limits the cid parameter, because each event is compared with each CID.
	maxEventCids = 100
)

func (s *server) eventOperations() []operation {
	if s.config.Events == nil {
		return nil
	}
	return []operation{op("GET", "/events", s.refreshed(s.events), route.Route{
		Scope: api.ScopeRead, OrScope: api.ScopeMetrics, Reach: route.AnyNamespace,
		Summary: "Streams events as server-sent events, starting with the next one. The header `Last-Event-ID` resumes a stream " +
			"through any peer, and takes precedence over `after`. Pin and quota events need the scope `read`, alert events `metrics`, " +
			"and peer and repair events `admin`.",
		Params: []route.Param{
			{Name: "type", Kind: route.Names, Description: "only these types or groups, such as `pin.pinned,alert`; default: all that the caller may see"},
			{Name: "cid", Kind: route.Cids, Description: fmt.Sprintf("only pin events about these CIDs, at most %d", maxEventCids)},
			{Name: "after", Kind: route.Text, Description: "start after the event with this ID"},
			{Name: "oldest", Kind: route.Bool, Description: "without an event ID, start with the oldest event that is kept"},
			{Name: "follow", Kind: route.Bool, Description: "wait for new events instead of ending after the latest; default: `true`"},
		},
		Responses: []any{""}, Media: mediaEvents, Example: "type=pin.pinned&oldest=true&follow=false",
		Errors: []api.Code{api.CodeGone, api.CodeNoLeader, api.CodeUnsupported}})}
}

// eventQuery parses the parameters of GET /events. A browser that reconnects repeats its URL and adds the header.
func (q *query) eventQuery(r *http.Request) api.EventQuery {
	for _, name := range []string{"type", "cid"} { // a repeated parameter adds to the list
		if values := q.values[name]; len(values) > 1 {
			q.values.Set(name, strings.Join(values, ","))
		}
	}
	out := api.EventQuery{Oldest: q.boolean("oldest", false), NoFollow: !q.boolean("follow", true)}
	if n := strings.Count(q.text("cid"), ",") + 1; n > maxEventCids {
		q.rejectWith("cid", fmt.Errorf("%d CIDs are more than the limit of %d; omit the parameter and filter in the client", n, maxEventCids))
		return out
	}
	var err error
	out.Cids = q.cids("cid")
	out.Types, err = api.ParseEventTypes(q.text("type"))
	q.rejectWith("type", err)
	out.After, err = api.ParseEventID(q.text("after"))
	q.rejectWith("after", err)
	if last := r.Header.Get("Last-Event-ID"); last != "" && q.err == nil {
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
		s.logFault(w, r, e)
		name = "error"
		data, _ = json.Marshal(errorBody{Code: e.Code.HTTPStatus(), Message: e.Message, Reason: e.Code}) // strings always encode
	}
	_, _ = fmt.Fprintf(w, "event: %s\ndata: %s\n\n", name, data) // fails only if the client has disconnected
}
