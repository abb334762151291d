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

// conditions are those in which pins are fetched, without end.
type conditions struct {
	name               string
	given              int
	memory, rate, held int64 // bytes: of the process, in a second for each fetch, waiting for the disk
	block              int64
	rationed           bool         // it is the node that waits
	class              record.Class // Fresh if not given
	want, later        int
}

// run lets some seconds pass in which each fetch gets rate bytes, and says how many there are then.
func (c conditions) run(w *workerPool, seconds int, rate int64) int {
	for range seconds {
		now := time.Now()
		for queued, _ := w.active[stageWaiting].sum(); queued < 50; queued++ {
			f := &fetch{class: cmp.Or(c.class, record.Fresh), startedAt: now}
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
			if c.rationed {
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

// While sources are slow more pins are fetched at once, up to a bound; when there is enough to
// do they become fewer. A number that an operator has set stays.
func TestWorkersFollowTheWork(t *testing.T) {
	for _, c := range []conditions{
		{name: "slow sources", rate: 100 << 10, block: 50 << 10, want: 164, later: 32}, // together they bring 16 MiB
		{name: "very slow sources", rate: 10 << 10, block: 10 << 10, want: 256, later: 32},
		{name: "old pins alone", class: record.Backlog, rate: 10 << 10, block: 10 << 10, want: 192, later: 24}, // a quarter is not for them
		{name: "quick sources", rate: 1 << 20, block: 256 << 10, want: 32, later: 32},
		{name: "many blocks", rate: 32 << 10, block: 1 << 10, want: 32, later: 32},
		{name: "slow disk", rate: 10 << 10, block: 10 << 10, held: 100 << 20, want: 32, later: 32},
		{name: "within pins.bytes_per_second", rate: 10 << 10, block: 10 << 10, rationed: true, want: 32, later: 32},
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

// A tracker has such workers, and tells how many there are.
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
		if got, logged := running.Load(), r.tracker.Stats().Workers; got <= defaultWorkers || int(got) != logged {
			t.Errorf("%d are fetched at once, and there are %d workers", got, logged)
		}
	})
}
