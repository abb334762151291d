package mover

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/replica/pacing"
)

type changingLimits struct{ atomic.Pointer[pacing.Limits] }

func (l *changingLimits) Current() pacing.Limits { return *l.Load() }

// slowCommits returns a source whose moves report their 1,000 bytes only after a commit.
func slowCommits(pins int) *fakeSource {
	return &fakeSource{pins: testPins(pins, 1), move: func(context.Context, Task) (uint64, error) {
		time.Sleep(50 * time.Millisecond)
		return 1000, nil
	}}
}

func TestByteLimitHasNoBurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := slowCommits(10)
		go testMover(Budget{Pins: 1000, Bytes: 100}, source).Round(t.Context())
		time.Sleep(5 * time.Second)
		for want := 1; want <= 10; want++ {
			if got := source.count(); got != want {
				t.Errorf("%d pins have started, want %d", got, want)
			}
			time.Sleep(10 * time.Second)
		}
	})
}

func TestNewLimitsApplyToWaitingTasks(t *testing.T) {
	for name, test := range map[string]struct {
		from, to pacing.Limits
		min, max int // moves in the second after the change
	}{
		"more bytes":    {pacing.Limits{Pins: 1000, Bytes: 1}, pacing.Limits{Pins: 1000, Bytes: 10_000}, 8, 11},
		"fewer bytes":   {pacing.Limits{Pins: 1000, Bytes: 10_000}, pacing.Limits{Pins: 1000, Bytes: 1}, 0, 1},
		"no byte limit": {pacing.Limits{Pins: 1000, Bytes: 1}, pacing.Limits{Pins: 1000}, 70, 84},
		"a first limit": {pacing.Limits{Pins: 1000}, pacing.Limits{Pins: 1000, Bytes: 1}, 0, 4},
		"more pins":     {pacing.Limits{Pins: 1}, pacing.Limits{Pins: 20}, 17, 21},
		"fewer pins":    {pacing.Limits{Pins: 20}, pacing.Limits{Pins: 1}, 0, 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			source, limits := slowCommits(500), new(changingLimits)
			limits.Store(&test.from)
			ctx, cancel := context.WithCancel(t.Context())
			go testMover(Budget{Control: pacing.Control{Limits: limits}}, source).Round(ctx)
			time.Sleep(3010 * time.Millisecond)
			before := source.count()
			limits.Store(&test.to)
			time.Sleep(time.Second)
			if moved := source.count() - before; moved < test.min || moved > test.max {
				t.Errorf("%s: %d pins moved, want %d to %d", name, moved, test.min, test.max)
			}
			cancel()
			time.Sleep(time.Second)
		})
	}
}
