package tracing

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/rpc"
)

func TestFetchesJoinTheirTrace(t *testing.T) {
	for steps, want := range map[string]string{
		"context fetch":                 "ok",
		"fetch context":                 "ok",
		"fail context fail fetch":       "unavailable unavailable ok",
		"context fetch fetch":           "ok", // the second is a repair
		"fetch context fetch":           "ok",
		"fetch fail":                    "",
		"context other-revision":        "",
		"context fail hour fail fetch":  "unavailable",
		"fetch fill-table context":      "",
		"context fill-table fail fetch": "unavailable ok",
	} {
		synctest.Test(t, func(t *testing.T) {
			tracer, recorded := New(Config{}, Deps{}), tracetest.NewSpanRecorder()
			tracer.provider.RegisterSpanProcessor(recorded)
			for step := range strings.FieldsSeq(steps) {
				runFetchStep(tracer, step)
			}
			var got []string
			for _, s := range recorded.Ended() {
				if s.Parent().SpanID().String() != clientSpan || s.EndTime().Sub(s.StartTime()) != time.Second {
					t.Errorf("%s: a span from %s to %s has the parent %s", steps, s.StartTime(), s.EndTime(), s.Parent().SpanID())
				}
				got = append(got, "ok")
				if code := s.Status().Description; code != "" {
					got[len(got)-1] = code
				}
			}
			if strings.Join(got, " ") != want {
				t.Errorf("%s: spans %q, want %q", steps, got, want)
			}
		})
	}
}

func runFetchStep(tracer *Tracer, step string) {
	pin := testPin(1)
	fetch := func(pin api.Pin, err error) {
		_ = tracer.Fetch(pin, nil, func(Progress) error { time.Sleep(time.Second); return err })
		time.Sleep(time.Minute)
	}
	switch step {
	case "context":
		tracer.Expect([]rpc.TracedPin{{Cid: pin.Cid, Revision: 1, TraceParent: sampledParent}})
	case "fetch":
		fetch(pin, nil)
	case "fail":
		fetch(pin, api.ErrUnavailable)
	case "other-revision":
		fetch(testPin(2), nil)
	case "hour":
		time.Sleep(followTime)
	case "fill-table":
		for range tableSize {
			pin.Revision++
			_ = tracer.Fetch(pin, nil, func(Progress) error { return nil })
		}
	}
}

// Each holder gets the contexts of its own pins, also while another holder does not answer.
func TestHoldersGetTheirPins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		got := map[peer.ID][]uint64{}
		tracer := New(Config{Self: "self"}, Deps{
			Others: func() []peer.ID { return []peer.ID{"frozen", "a", "b"} },
			Logger: slog.New(slog.DiscardHandler),
			Send: func(ctx context.Context, to peer.ID, pins []rpc.TracedPin) error {
				if to == "frozen" {
					<-ctx.Done()
					return ctx.Err()
				}
				mu.Lock()
				defer mu.Unlock()
				for _, pin := range pins {
					got[to] = append(got[to], pin.Revision)
				}
				return nil
			}})
		go tracer.notifyHolders(t.Context())
		decision := tracer.start(parseTraceParent(sampledParent), "decide bulk")
		for i, holders := range [][]peer.ID{{"frozen", "a"}, {"self", "b"}, nil} {
			decision.Committed(api.Pin{Allocations: holders}, uint64(i))
			synctest.Wait()
		}
		for i := range 2 * maxFollowedPins {
			decision.Committed(api.Pin{Allocations: []peer.ID{"self"}}, uint64(100+i))
		}
		time.Sleep(time.Minute)
		mu.Lock()
		defer mu.Unlock()
		if want := (map[peer.ID][]uint64{"a": {0, 2}, "b": {1, 2}}); !maps.EqualFunc(got, want, slices.Equal) {
			t.Errorf("sent %v, want %v", got, want)
		}
		tracer.fetches.mu.Lock()
		defer tracer.fetches.mu.Unlock()
		if own := tracer.fetches.expected.Len(); own != maxFollowedPins-1 {
			t.Errorf("the leader expects %d fetches of its own", own)
		}
	})
}
