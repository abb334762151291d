package tracing

import (
	"math/rand/v2"
	"net/http"
	"strconv"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/recorder"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/observe/tracing/span"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// maxRequestedTraces is how many traces per second clients may request beyond the sample ratio.
const maxRequestedTraces = 100

// Handler traces the requests of the API named listener. It must run after authentication.
func (t *Tracer) Handler(listener string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request := t.startRequest(r)
		if request == nil {
			next.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Traceresponse", request.traceParent())
		response := &routeRecorder{Writer: recorder.Writer{ResponseWriter: w}}
		aborted := true
		defer func() { endRequest(request, listener, r.Method, response, aborted) }() // also runs if the handler panics
		next.ServeHTTP(response, r.WithContext(span.NewContext(r.Context(), request)))
		aborted = false
	})
}

// startRequest starts the span of a request, or returns nil if the request is not sampled. The
// choice is random instead of a function of the trace ID, which a client could pick.
func (t *Tracer) startRequest(r *http.Request) *recording {
	if isProbe(r.URL.Path) || span.FromContext(r.Context()) != nil {
		return nil
	}
	by, parent := caller.Of(r.Context()), parseTraceParent(r.Header.Get(headerTraceParent))
	trusted := !auth.IsUnauthenticated(by)
	sampled := rand.Float64() < t.cfg.SampleRatio
	if trusted && parent.IsValid() {
		sampled = parent.IsSampled() && (sampled || t.requested.Allow())
	}
	switch server := trace.WithSpanKind(trace.SpanKindServer); {
	case !sampled:
		return nil
	case trusted:
		return t.start(parent, "", server, trace.WithAttributes(attribute.String("holdfast.namespace", by.In())))
	default: // an unknown client must not add spans to someone else's trace
		return t.start(trace.SpanContext{}, "", server, trace.WithLinks(trace.Link{SpanContext: parent}))
	}
}

// isProbe reports whether path is one that monitoring polls.
func isProbe(path string) bool {
	return path == "/metrics" || path == "/health" || path == "/health/ready"
}

// endRequest names and ends the span of a request. It records the route's template and never the
// URL, which can hold credentials, names and metadata.
func endRequest(request *recording, listener, method string, response *routeRecorder, aborted bool) {
	name := method
	switch method {
	case http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete, http.MethodOptions:
	default:
		name, method = "HTTP", "_OTHER"
	}
	if response.route != "" {
		name += " " + response.route
		request.otel.SetAttributes(attribute.String("http.route", response.route))
	}
	status := response.Status
	if status == 0 && !aborted {
		status = http.StatusOK
	}
	request.otel.SetName(name)
	request.otel.SetAttributes(attribute.String("holdfast.listener", listener), attribute.String("http.request.method", method),
		attribute.Int("http.response.status_code", status), attribute.Int64("http.response.body.size", response.Bytes))
	switch {
	case aborted:
		request.end("aborted")
	case status >= http.StatusInternalServerError:
		request.end(api.Code(strconv.Itoa(status)))
	default:
		request.end("")
	}
}

// routeRecorder records a response and the route that produced it.
type routeRecorder struct {
	recorder.Writer
	route string
}

// Routed implements route.Watcher. It passes the template on, for the metrics and the access log.
func (r *routeRecorder) Routed(template string) {
	r.route = template
	route.Report(r.ResponseWriter, template)
}
