package tracing

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/testing/collector"
)

func TestOTELVariablesAreIgnored(t *testing.T) {
	ours, other := collector.Start(t), collector.Start(t)
	t.Setenv("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", other.URL+"/v1/traces")
	t.Setenv("OTEL_EXPORTER_OTLP_HEADERS", "x-other=secret")
	t.Setenv("OTEL_EXPORTER_OTLP_PROTOCOL", "http/json")
	t.Setenv("OTEL_TRACES_SAMPLER", "always_off")
	t.Setenv("OTEL_SERVICE_NAME", "other")
	t.Setenv("OTEL_RESOURCE_ATTRIBUTES", "deployment.environment.name=test")
	tracer, stop := run(t, Config{URL: ours.URL + "/v1/traces", SampleRatio: 1})
	serve(tracer.Handler("restapi", emptyHandler), newRequest(), "")
	stop()
	spans := ours.Spans()
	if len(spans) != 1 || len(other.Spans()) != 0 || ours.Headers()[0].Get("X-Other") != "" ||
		spans[0].Attributes["service.name"] != "holdfast" || spans[0].Attributes["deployment.environment.name"] != "test" {
		t.Errorf("spans %+v with headers %v; the other collector got %d", spans, ours.Headers(), len(other.Spans()))
	}
}

func TestRedirectsAreNotFollowed(t *testing.T) {
	other := collector.Start(t)
	server := httptest.NewServer(http.RedirectHandler(other.URL+"/v1/traces", http.StatusTemporaryRedirect))
	defer server.Close()
	tracer, stop := run(t, Config{URL: server.URL, SampleRatio: 1})
	serve(tracer.Handler("restapi", emptyHandler), newRequest(), "")
	if log := stop(); len(other.Spans()) != 0 || len(log) != 1 || !strings.Contains(log[0], "307") {
		t.Errorf("%d spans arrived; log %q", len(other.Spans()), log)
	}
}

// A collector that alternates between failing and working causes one warning and one notice.
func TestExportFailuresAreLoggedOnce(t *testing.T) {
	var exports atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if exports.Add(1)%2 == 1 {
			http.Error(w, strings.Repeat("page ", 1000), http.StatusUnauthorized)
		}
	}))
	defer server.Close()
	tracer, stop := run(t, Config{URL: server.URL, SampleRatio: 1})
	for range 6 {
		serve(tracer.Handler("restapi", emptyHandler), newRequest(), "")
		if err := tracer.provider.ForceFlush(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	log := stop()
	if exports.Load() != 6 || len(log) != 2 || !strings.Contains(log[0], "401") || len(log[0]) > 1000 || !strings.Contains(log[1], "again") {
		t.Errorf("%d exports logged %q", exports.Load(), log)
	}
}

// Neither requests nor shutdown wait for an export to time out.
func TestCollectorThatNeverAnswers(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		<-r.Context().Done()
	}))
	defer server.Close()
	tracer, stop := run(t, Config{URL: server.URL, SampleRatio: 1})
	handler, r, begun := tracer.Handler("restapi", emptyHandler), newRequest(), time.Now()
	for range queueSpans + 2*batchSpans {
		serve(handler, r, "")
	}
	if log := stop(); len(log) != 1 || time.Since(begun) >= exportTimeout {
		t.Errorf("took %s and logged %q", time.Since(begun), log)
	}
}
