package pintracker

import (
	"context"
	"errors"
	"os"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
)

// New pins are pinned within seconds however many unavailable pins exist, also in the same group
// and after a restart. PINTRACKER_DEAD sets their number.
func TestLivePinsAmongDeadOnes(t *testing.T) {
	dead := 3000
	if raced {
		dead = 600
	}
	if n, err := strconv.Atoi(os.Getenv("PINTRACKER_DEAD")); err == nil {
		dead = n
	}
	for _, c := range []struct {
		name      string
		deadAfter int           // failures; 0 if never tried
		rest      time.Duration // time until they are due again
	}{
		{"not tried yet", 0, 2 * time.Second},
		{"failed lately", 100, time.Minute},
		{"failed often", 1, 6 * time.Hour},
	} {
		t.Run(c.name, func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) { liveAmongDead(t, r, dead, c.deadAfter, c.rest) })
		})
	}
}

func liveAmongDead(t *testing.T, r *rig, dead, deadAfter int, rest time.Duration) {
	r.fs, r.cfg.DeadAfter = vfs.NewMem(), deadAfter
	r.source.keep = 2 * dead
	r.node.small = func(api.Pin) bool { return true } // the first block never arrives
	r.node.fetch = func(ctx context.Context, pin api.Pin, progress func(blocks, bytes uint64)) error {
		if pin.Name == "live" {
			return takeTime(ctx, 100*time.Millisecond)
		}
		return silent(ctx, pin, progress)
	}
	pins := make([]api.Pin, dead)
	for i := range pins {
		pins[i] = api.Pin{PinOptions: api.PinOptions{Mode: api.ModeRecursive, Name: "dead"}, Cid: api.NewCid(nthCid(i)),
			Type: api.TypeData, Allocations: []peer.ID{self}, Timestamp: time.Now()}
	}
	r.source.set(pins...)
	if deadAfter > 0 {
		failOnce(t, r)
	}
	r.start()
	defer func() { r.stop() }()
	time.Sleep(rest)
	ask := func(when string) {
		t.Helper()
		const some, most = 10, 10 * time.Second
		began := time.Now()
		for i := range some {
			r.source.pin(nthCid(dead+i), api.ModeRecursive, "live", self)
		}
		for i := range some {
			for r.status(nthCid(dead+i)).Status != api.StatusPinned {
				if time.Sleep(time.Second / 10); time.Since(began) > most {
					t.Fatalf("%s: %d of %d live pins are pinned after %s; all pins: %v", when, i, some, most, r.tracker.Counts())
				}
			}
		}
		t.Logf("%s: %d live pins took %s; all pins: %v", when, some, time.Since(began), r.tracker.Counts())
		dead += some
	}
	ask("at first")
	time.Sleep(time.Minute)
	ask("a minute later")
	r.stop()
	r.start()
	ask("after a restart")
	time.Sleep(time.Minute)
	ask("a minute after that")
}

// failOnce writes the records of one failed attempt per pin, which is several times cheaper than
// running the attempts.
func failOnce(t *testing.T, r *rig) {
	tracker := r.open()
	l, nobody := tracker.reconciler, api.Errorf(api.CodeUnavailable, "nobody has it")
	b, n := l.store.Batch(), 0
	for pin := range r.source.Pins(api.PinFilter{}) {
		now := l.clock.tick()
		rec, _ := l.policy.Converge(record.Record{}, false, pin, true, now)
		rec = l.policy.Failed(rec, api.StatusPinError, nobody, now)
		err := b.Put(pin.Cid.KeyString(), nil, &rec)
		if n++; n%chunkSize == 0 {
			err = errors.Join(err, b.Commit())
			b = l.store.Batch()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(b.Commit(), tracker.Close()); err != nil {
		t.Fatal(err)
	}
}

// Interrupted fetches keep their queue positions across a restart, and dead pins do not overtake
// later live ones.
func TestRestartKeepsPlaces(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		const dead, live = 1000, 30
		r.fs, r.source.keep = vfs.NewMem(), 2*dead
		r.node.small = func(api.Pin) bool { return true }
		r.node.fetch = func(ctx context.Context, pin api.Pin, progress func(blocks, bytes uint64)) error {
			if pin.Name == "live" {
				return takeTime(ctx, 9*time.Second) // until the first block arrives
			}
			return silent(ctx, pin, progress)
		}
		for i := range dead {
			r.source.pin(nthCid(i), api.ModeRecursive, "dead", self)
		}
		r.start()
		time.Sleep(10 * time.Second)
		for i := range live {
			r.source.pin(nthCid(dead+i), api.ModeRecursive, "live", self)
		}
		time.Sleep(time.Second)
		if n := r.tracker.Counts()[api.StatusPinned]; n > 0 {
			t.Fatalf("%d pins are pinned before the restart", n)
		}
		r.stop()
		time.Sleep(time.Second) // startup time, which moves the old positions into the past
		r.start()
		defer r.stop()
		time.Sleep(20 * time.Second)
		if n := r.tracker.Counts()[api.StatusPinned]; n != live {
			t.Fatalf("%d of %d live pins are pinned 20 s after a restart; all pins: %v", n, live, r.tracker.Counts())
		}
	})
}

// A repair that lacked space, or has some blocks, is retried on time beside thousands of absent CIDs.
func TestRepairPassesAbsentContent(t *testing.T) {
	for name, failure := range map[string]struct {
		code   api.Code
		blocks uint64
	}{"no space": {api.CodeNoSpace, 0}, "some blocks": {api.CodeUnavailable, 3}} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				const absent = 2000
				r.fs, r.source.keep = vfs.NewMem(), 2*absent
				r.node.small = func(api.Pin) bool { return true }
				var attempts atomic.Int32
				r.node.fetch = func(ctx context.Context, pin api.Pin, progress func(blocks, bytes uint64)) error {
					if pin.Name != "repair" {
						return silent(ctx, pin, progress)
					}
					if attempts.Add(1) > 1 {
						return nil
					}
					progress(failure.blocks, failure.blocks)
					return api.Errorf(failure.code, "not now")
				}
				for i := range absent {
					r.source.pin(nthCid(i), api.ModeRecursive, "absent", self)
				}
				failOnce(t, r)
				r.start()
				defer r.stop()
				time.Sleep(15 * time.Second)
				r.source.pin(nthCid(absent), api.ModeRecursive, "repair", self)
				time.Sleep(diskFullPause + 15*time.Second)
				if got := r.status(nthCid(absent)); got.Status != api.StatusPinned {
					t.Errorf("after %d attempts the repair is %s", attempts.Load(), got.Status)
				}
			})
		})
	}
}
