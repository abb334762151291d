package tracing

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/recorder"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/observe/tracing/span"
)

func TestSampling(t *testing.T) {
	for _, test := range []struct {
		name            string
		ratio           float64
		unauthenticated bool
		path, parent    string
		want            string
	}{
		{"ratio 0", 0, false, "/id", "", "none"},
		{"ratio 1", 1, false, "/id", "", "new"},
		{"client samples", 0, false, "/id", sampledParent, "continued"},
		{"client does not sample", 1, false, "/id", unsampledParent, "none"},
		{"malformed header", 1, false, "/id", "00-xyz-01", "new"},
		{"unauthenticated client cannot force", 0, true, "/id", sampledParent, "none"},
		{"unauthenticated client cannot join", 1, true, "/id", sampledParent, "linked"},
		{"unauthenticated client cannot hide", 1, true, "/id", unsampledParent, "linked"},
		{"scrape", 1, false, "/metrics", sampledParent, "none"},
	} {
		r := httptest.NewRequest(http.MethodGet, test.path, nil)
		if test.unauthenticated {
			r = r.WithContext(api.WithCaller(r.Context(), auth.Unauthenticated(r)))
		}
		var header string
		spans := collect(t, test.ratio, func(tracer *Tracer) {
			header = serve(tracer.Handler("restapi", emptyHandler), r, test.parent).Header().Get("Traceresponse")
		}).Spans()
		got := "none"
		for _, s := range spans {
			switch {
			case !strings.HasPrefix(header, "00-"+s.Trace+"-"+s.ID):
				got = "Traceresponse " + header
			case s.Trace == clientTrace && s.Parent == clientSpan:
				got = "continued"
			case s.Trace != clientTrace && slices.Contains(s.Links, clientTrace):
				got = "linked"
			case s.Trace != clientTrace && s.Parent == "":
				got = "new"
			default:
				got = "other"
			}
		}
		if got != test.want {
			t.Errorf("%s: %s, want %s: %+v", test.name, got, test.want, spans)
		}
	}
}

func TestRequestedTracesAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // time stands still
		handler, traced := New(Config{}, Deps{}).Handler("restapi", emptyHandler), 0
		for range 2 * maxRequestedTraces {
			traced += len(serve(handler, newRequest(), sampledParent).Header().Values("Traceresponse"))
		}
		if traced != maxRequestedTraces {
			t.Errorf("%d requests were traced", traced)
		}
	})
}

func TestSpansHoldNoClientInput(t *testing.T) {
	metrics := &routeRecorder{Writer: recorder.Writer{ResponseWriter: httptest.NewRecorder()}}
	c := collect(t, 1, func(tracer *Tracer) {
		r := httptest.NewRequest("HUNTER2", "/upload/hunter2?name=hunter2", nil)
		for _, name := range []string{"Authorization", "User-Agent", "Baggage", "Tracestate"} {
			r.Header.Set(name, "a=hunter2")
		}
		r.Header.Set(headerTraceParent, sampledParent)
		tracer.Handler("restapi", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			route.Report(w, "/upload/{token}")
			_, step := span.Start(r.Context(), "step")
			step.End(api.Errorf(api.CodeInvalid, "bad name hunter2"))
			w.WriteHeader(http.StatusServiceUnavailable)
		})).ServeHTTP(metrics, r)
	})
	if strings.Contains(strings.ToLower(c.Payload()), "hunter2") {
		t.Errorf("exported %q", c.Payload())
	}
	spans := c.Spans()
	if len(spans) != 2 || !spans[0].Failed || spans[0].Attributes["error.type"] != "invalid" ||
		!spans[1].Failed || spans[1].Name != "HTTP /upload/{token}" || spans[1].Attributes["http.response.status_code"] != "503" {
		t.Errorf("%+v", spans)
	}
	if metrics.route != "/upload/{token}" || metrics.Status != http.StatusServiceUnavailable {
		t.Errorf("the metrics got route %q and status %d", metrics.route, metrics.Status)
	}
}

func TestAbortedResponseEndsItsSpan(t *testing.T) {
	spans := collect(t, 1, func(tracer *Tracer) {
		defer func() { _ = recover() }()
		serve(tracer.Handler("restapi", http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })), newRequest(), "")
	}).Spans()
	if len(spans) != 1 || spans[0].Attributes["error.type"] != "aborted" {
		t.Errorf("%+v", spans)
	}
}
