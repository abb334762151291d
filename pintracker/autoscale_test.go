package pintracker

import (
	"cmp"
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
)

// conditions describes a steady, endless fetch load.
type conditions struct {
	name               string
	given              int
	memory, rate, held int64 // bytes: process limit, per fetch and second, waiting to be written
	block              int64
	throttled          bool         // the node delays the fetches on purpose
	class              record.Class // default Fresh
	want, later        int
}

// run simulates seconds in which each fetch receives rate bytes, and returns the resulting number of
// fetches.
func (c conditions) run(w *workerPool, seconds int, rate int64) int {
	for range seconds {
		now := time.Now()
		for queued, _ := w.active[stageWaiting].sum(); queued < 50; queued++ {
			f := &fetch{class: cmp.Or(c.class, record.Fresh), startedAt: now, wall: time.Now}
			w.begin(f)
			w.request(f)
		}
		time.Sleep(time.Second)
		for f := range w.running {
			if !f.inStage(stageWorking) {
				continue
			}
			blocks, bytes := f.blocks.Load()+uint64(rate/c.block), f.bytes.Load()+uint64(rate)
			f.progress(blocks, bytes)
			if c.throttled {
				f.progress(blocks, bytes)
			}
			if bytes > 100<<20 {
				w.end(f)
			}
		}
		w.park(time.Now())
	}
	taken, _ := w.active[stageWorking].sum()
	return taken
}

// The pool grows to a limit while sources are slow and shrinks when the peer is busy. A configured
// size is fixed.
func TestAutoscaling(t *testing.T) {
	for _, c := range []conditions{
		{name: "slow sources", rate: 100 << 10, block: 50 << 10, want: 164, later: 32}, // 16 MiB/s in total
		{name: "very slow sources", rate: 10 << 10, block: 10 << 10, want: 256, later: 32},
		{name: "old pins alone", class: record.Backlog, rate: 10 << 10, block: 10 << 10, want: 192, later: 24}, // a quarter is reserved
		{name: "quick sources", rate: 1 << 20, block: 256 << 10, want: 32, later: 32},
		{name: "many blocks", rate: 32 << 10, block: 1 << 10, want: 32, later: 32},
		{name: "slow disk", rate: 10 << 10, block: 10 << 10, held: 100 << 20, want: 32, later: 32},
		{name: "within pins.bytes_per_second", rate: 10 << 10, block: 10 << 10, throttled: true, want: 32, later: 32},
		{name: "16 GiB of memory", memory: 16 << 30, rate: 10 << 10, block: 10 << 10, want: 85, later: 32},
		{name: "2 GiB of memory", memory: 2 << 30, rate: 10 << 10, block: 10 << 10, want: 32, later: 32},
		{name: "little memory", memory: 512 << 20, rate: 10 << 10, block: 10 << 10, want: 16, later: 16},
		{name: "given", given: 3, rate: 10 << 10, block: 10 << 10, want: 3, later: 3},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := workersFor(Config{Workers: c.given, Memory: cmp.Or(c.memory, 64<<30), Patience: time.Minute}, func() int64 { return c.held })
				if got := c.run(w, 3*60, c.rate); got < c.want || got > c.want*12/10 {
					t.Errorf("%d are fetched at once, want %d", got, c.want)
				}
				if got := c.run(w, 5*60, 10<<20); got != c.later {
					t.Errorf("later %d are fetched at once, want %d", got, c.later)
				}
			})
		})
	}
}

// The tracker autoscales and reports the number of workers.
func TestTrackerAddsWorkers(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		var running atomic.Int64
		r.cfg.Memory = 64 << 30
		r.node.fetch = func(ctx context.Context, _ api.Pin, progress func(blocks, bytes uint64)) error {
			running.Add(1)
			defer running.Add(-1)
			for n := uint64(1); ; n++ {
				if err := takeTime(ctx, time.Second); err != nil {
					return err
				}
				progress(n, n<<10)
			}
		}
		for i := range 100 {
			r.source.pin(nthCid(i), api.ModeRecursive, "", self)
		}
		r.start()
		defer r.stop()
		time.Sleep(30 * time.Second)
		if got, reported := running.Load(), r.tracker.Stats().Workers; got <= defaultWorkers || int(got) != reported {
			t.Errorf("%d are fetched at once, and there are %d workers", got, reported)
		}
	})
}
