package worker

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

var errDisk = errors.New("the disk failed")

func withGroup(t *testing.T, test func(*testing.T, *Group)) {
	synctest.Test(t, func(t *testing.T) {
		g := NewRegistry(slog.New(slog.DiscardHandler), time.Now).NewGroup()
		defer g.Stop()
		test(t, g)
	})
}

// only returns the only listed worker once all goroutines are blocked, and checks its state and counts.
func only(t *testing.T, g *Group, state api.WorkerState, successes, failures uint64) api.Worker {
	t.Helper()
	synctest.Wait()
	list := g.registry.List()
	if len(list) != 1 || list[0].State != state || list[0].Successes != successes || list[0].Failures != failures {
		t.Fatalf("got %+v, want one %s worker with %d successes and %d failures", list, state, successes, failures)
	}
	return list[0]
}

func TestFailedRoundsAreRetriedWithBackoff(t *testing.T) {
	returned := func(context.Context) error { return errDisk }
	reported := func(ctx context.Context) error { Report(ctx, errDisk); return nil }
	for _, fail := range []func(context.Context) error{returned, reported} {
		withGroup(t, func(t *testing.T, g *Group) {
			start := time.Now()
			var at []float64
			g.Go(Periodic("w", 5*time.Second, func(ctx context.Context) error {
				if at = append(at, time.Since(start).Seconds()); len(at) == 5 || len(at) == 7 {
					return nil
				}
				return fail(ctx)
			}))
			only(t, g, api.WorkerFailing, 0, 1)
			time.Sleep(20 * time.Second)
			w := only(t, g, api.WorkerRunning, 2, 5)
			if want := []float64{0, 1, 3, 7, 12, 17, 18}; !slices.Equal(at, want) {
				t.Errorf("rounds at %v s, want %v", at, want)
			}
			if w.LastError != errDisk.Error() || w.LastFailure.Sub(start) != 17*time.Second || w.LastSuccess.Sub(start) != 18*time.Second {
				t.Errorf("got %+v", w)
			}
		})
	}
}

func TestLoopThatReturnsIsRestarted(t *testing.T) {
	withGroup(t, func(t *testing.T, g *Group) {
		g.Go(Loop("w", func(context.Context) {}))
		time.Sleep(8 * time.Second)
		only(t, g, api.WorkerFailing, 0, 4)
		if err := g.Stop(); err != nil {
			t.Error(err)
		}
	})
}

func TestEssentialWorkerFailsTheGroupWhichStopsInReverseOrder(t *testing.T) {
	withGroup(t, func(t *testing.T, g *Group) {
		var stopped []string
		g.AtStop("store", func() error { stopped = append(stopped, "store"); return nil })
		g.Go(Loop("user", func(ctx context.Context) {
			<-ctx.Done()
			time.Sleep(time.Second)
			stopped = append(stopped, "user")
		}))
		g.Go(Essential("w", func(context.Context) error { return errDisk }))
		if err := <-g.Failed(); err.Error() != "w: the disk failed" {
			t.Errorf("failed with %v", err)
		}
		if err := g.Stop(); !errors.Is(err, errDisk) || !slices.Equal(stopped, []string{"user", "store"}) {
			t.Errorf("stopped %v with %v", stopped, err)
		}
	})
}

func TestLeaderWorkerKeepsItsHistoryAcrossTerms(t *testing.T) {
	withGroup(t, func(t *testing.T, g *Group) {
		ready := make(chan struct{})
		w := Loop("w", func(ctx context.Context) {
			Report(ctx, nil)
			<-ctx.Done()
			Report(ctx, api.ErrNoLeader) // the end of a term is not a failure
		}).After(ready)
		lead := func(ctx context.Context) error {
			Lead(ctx, Nested(func(ctx context.Context) { Run(ctx, w) }))
			return nil
		}
		g.Start("first term", lead)
		only(t, g, api.WorkerWaiting, 0, 0)
		close(ready)
		only(t, g, api.WorkerRunning, 1, 0)
		_ = g.Stop()
		only(t, g, api.WorkerStopped, 1, 0)
		g.Start("second term", lead)
		if !only(t, g, api.WorkerRunning, 2, 0).LeaderOnly {
			t.Error("the worker is not listed as leader-only")
		}
	})
}

func TestWorkersHaveACallerAndServersHaveNone(t *testing.T) {
	withGroup(t, func(t *testing.T, g *Group) {
		check := func(ctx context.Context) error { _, err := caller.Require(ctx); return err }
		g.Go(Periodic("w", time.Hour, check))
		only(t, g, api.WorkerRunning, 1, 0)
		g.Start("server", check)
		if err := <-g.Failed(); api.CodeOf(err) != api.CodeUnauthorized {
			t.Errorf("a server's context: %v", err)
		}
	})
}

func TestWorkersRunWithoutARegistry(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	Run(ctx, Periodic("w", time.Hour, func(ctx context.Context) error { Report(ctx, errDisk); cancel(); return nil }))
}

func TestLongErrorIsCut(t *testing.T) {
	if text := errorText(errors.New(strings.Repeat("€", 5000))); len(text) > maxErrorBytes+len("…") || !utf8.ValidString(text) {
		t.Errorf("got %d bytes: %q", len(text), text)
	}
}

func TestEvery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 150*time.Second)
		defer cancel()
		count := 0
		Every(ctx, time.Minute, func(context.Context) error { count++; return nil })
		if count != 3 { // at once, after one minute and after two
			t.Errorf("done %d times", count)
		}
	})
}

func TestErrorWithoutMessageShowsItsCode(t *testing.T) {
	if text := errorText(api.ErrNoLeader); text != "no_leader" {
		t.Errorf("got %q", text)
	}
}
