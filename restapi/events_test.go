package restapi_test

import (
	"context"
	"iter"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/restapi"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

type eventsFunc func(ctx context.Context, q api.EventQuery, yield func([]byte, error) bool)

func (f eventsFunc) StreamEvents(ctx context.Context, q api.EventQuery) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) { f(ctx, q, yield) }
}

// exampleEvents returns one event, or the error of the service's other methods.
func exampleEvents(service *fake.Service) eventsFunc {
	return func(ctx context.Context, _ api.EventQuery, yield func([]byte, error) bool) {
		const id = "5c1e07a2000000000000002a00000000"
		_, err := service.Repair(ctx)
		yield([]byte("id: "+id+"\nevent: pin.pinned\n"+`data: {"id":"`+id+`","type":"pin.pinned","time":"2030-01-31T12:00:00Z",`+
			`"namespace":"default","cid":"`+cidA.String()+`","name":"report.pdf","bytes":52341}`+"\n\n"), err)
	}
}

func getEvents(config restapi.Config, query, lastEventID string) *httptest.ResponseRecorder {
	r, w := httptest.NewRequest(http.MethodGet, "/events?"+query, nil), httptest.NewRecorder()
	r.Header.Set("Last-Event-ID", lastEventID)
	restapi.New(&fake.Service{}, nil, config).ServeHTTP(w, r)
	return w
}

func TestEventParameters(t *testing.T) {
	var got api.EventQuery
	config := restapi.Config{Events: eventsFunc(func(_ context.Context, q api.EventQuery, yield func([]byte, error) bool) {
		got = q
		yield([]byte("id: 1\n\n"), nil)
	})}
	first, later := api.EventID{Cluster: 1, Index: 2}, api.EventID{Cluster: 1, Index: 3}
	w := getEvents(config, "type=pin.pinned&type=alert&cid="+cidA.String()+"&follow=false&after="+first.String(), later.String())
	want := api.EventQuery{After: later, NoFollow: true, EventFilter: api.EventFilter{Cids: []api.Cid{cidA},
		Types: []api.EventType{api.EventPinPinned, api.EventAlertStarted, api.EventAlertEnded}}}
	if !reflect.DeepEqual(got, want) || w.Header().Get("Content-Type") != "text/event-stream" || w.Body.String() != "id: 1\n\nevent: end\ndata: {}\n\n" {
		t.Errorf("query %+v, header %v, body %q", got, w.Header(), w.Body)
	}
	for _, bad := range []struct{ query, header, text string }{
		{"type=pinned", "", "unknown event type"},
		{"cid=x", "", "not a CID"},
		{"cid=" + strings.Repeat(cidA.String()+",", 100) + cidA.String(), "", "limit of 100"},
		{"after=12", "", "not an event ID"},
		{"", "12", "Last-Event-ID"},
	} {
		if w := getEvents(config, bad.query, bad.header); w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), bad.text) {
			t.Errorf("%.40s %s: %d %s", bad.query, bad.header, w.Code, w.Body)
		}
	}
}

func TestEventsEndAtShutdown(t *testing.T) {
	stopping := make(chan struct{})
	w := getEvents(restapi.Config{Stopping: stopping, Events: eventsFunc(func(ctx context.Context, _ api.EventQuery, yield func([]byte, error) bool) {
		yield([]byte("id: 1\n\n"), nil)
		close(stopping)
		<-ctx.Done()
		yield(nil, context.Cause(ctx))
	})}, "", "")
	if body := w.Body.String(); !strings.Contains(body, "event: error\ndata: {\"code\":503,") {
		t.Errorf("the stream is %q", body)
	}
}
