package tracing

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"
	"go.uber.org/goleak"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/tracing/span"
	"github.com/holdfast-ipfs/holdfast/internal/testing/collector"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	clientTrace     = "4bf92f3577b34da6a3ce929d0e0e4736"
	clientSpan      = "00f067aa0ba902b7"
	sampledParent   = "00-" + clientTrace + "-" + clientSpan + "-01"
	unsampledParent = "00-" + clientTrace + "-" + clientSpan + "-00"
)

// logLines is a log destination that passes on each line.
type logLines chan string

func (l logLines) Write(line []byte) (int, error) { l <- string(line); return len(line), nil }

// run runs a Tracer. stop returns once it has exported its spans, with the lines that it logged.
func run(t testing.TB, cfg Config) (tracer *Tracer, stop func() []string) {
	log := make(logLines, 1000)
	tracer = New(cfg, Deps{Others: func() []peer.ID { return nil }, Logger: slog.New(slog.NewTextHandler(log, nil))})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- tracer.Run(ctx) }()
	<-log // Run logs a line when it is ready
	stop = sync.OnceValue(func() (lines []string) {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
		for range len(log) {
			lines = append(lines, <-log)
		}
		return lines
	})
	t.Cleanup(func() { stop() })
	return tracer, stop
}

// collect returns the spans that a Tracer exports for work.
func collect(t *testing.T, ratio float64, work func(*Tracer)) *collector.Collector {
	c := collector.Start(t)
	tracer, stop := run(t, Config{URL: c.URL + "/v1/traces", SampleRatio: ratio})
	work(tracer)
	stop()
	return c
}

func serve(h http.Handler, r *http.Request, traceParent string) *httptest.ResponseRecorder {
	r.Header.Set(headerTraceParent, traceParent)
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

func newRequest() *http.Request { return httptest.NewRequest(http.MethodGet, "/id", nil) }

var emptyHandler = http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})

func testPin(number uint64) api.Pin {
	hash, _ := multihash.Sum([]byte("pin"), multihash.SHA2_256, -1)
	return api.Pin{Cid: api.NewCid(cid.NewCidV1(cid.Raw, hash)), Revision: number}
}

func TestSpansPerRequestAreLimited(t *testing.T) {
	spans := collect(t, 1, func(tracer *Tracer) {
		serve(tracer.Handler("restapi", http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			for range maxChildSpans {
				ctx, step := span.Start(r.Context(), "step")
				_, inner := span.Start(ctx, "inner")
				inner.End(nil)
				step.End(nil)
			}
		})), newRequest(), "")
	}).Spans()
	if len(spans) != maxChildSpans+1 {
		t.Errorf("%d spans", len(spans))
	}
}

func TestUntracedStepsDoNotAllocate(t *testing.T) {
	ctx, pin := t.Context(), testPin(1)
	if n := testing.AllocsPerRun(100, func() {
		_, step := span.Start(ctx, "step")
		step.SetCid(pin.Cid)
		step.Committed(pin, 1)
		step.End(nil)
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

// BenchmarkRequest measures what tracing adds to a request with a decision and a commit.
func BenchmarkRequest(b *testing.B) {
	pin := testPin(1)
	handler := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		ctx, decision := span.Start(r.Context(), "decide pin")
		decision.SetCid(pin.Cid)
		_, commit := span.Start(ctx, "commit")
		commit.End(nil)
		decision.Committed(pin, 1)
		decision.End(nil)
	})
	loop := func(b *testing.B, h http.Handler) {
		w, r := httptest.NewRecorder(), newRequest()
		b.ReportAllocs()
		for b.Loop() {
			h.ServeHTTP(w, r)
		}
	}
	b.Run("off", func(b *testing.B) { loop(b, handler) })
	for ratio, name := range []string{"unsampled", "sampled"} {
		b.Run(name, func(b *testing.B) {
			sink := httptest.NewServer(emptyHandler)
			b.Cleanup(sink.Close)
			tracer, _ := run(b, Config{URL: sink.URL, SampleRatio: float64(ratio)})
			loop(b, tracer.Handler("restapi", handler))
		})
	}
}
