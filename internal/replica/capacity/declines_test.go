package capacity

import (
	"context"
	"iter"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
)

func numbered(t *testing.T, i int) api.Cid {
	hash, err := multihash.Sum([]byte{byte(i)}, multihash.SHA2_256, -1)
	if err != nil {
		t.Fatal(err)
	}
	return api.NewCid(cid.NewCidV1(cid.Raw, hash))
}

// pin is a pin allocated to the fake disk.
type pin struct {
	needs  uint64 // disk space in bytes
	shared uint64 // of those, the bytes shared with other pins
	size   uint64 // as reported by a holder; 0 if unknown
	part   uint64 // bytes fetched, without the shared ones
	status api.PinInfo
}

// disk simulates a peer's disk, tracker and node.
type disk struct {
	size, other, garbage uint64 // other: bytes of unrelated pins
	pins                 []*pin
	littered             bool
	collections          uint64
	external             bool // the node does not report GC runs
	fetched              int  // bytes

	mu     sync.Mutex
	told   []api.Cid
	answer error // the leader's response
}

func newDisk(t *testing.T, size, other, garbage uint64, pins ...*pin) (*disk, *Declines) {
	k := &disk{size: size, other: other, garbage: garbage, pins: pins, answer: api.Errorf(api.CodeNoSpace, "it has much; the others have little")}
	for i, p := range pins {
		p.status.Cid = numbered(t, i)
		p.status.Status = api.StatusPinQueued
	}
	of := func(c cid.Cid) *pin {
		return k.pins[slices.IndexFunc(k.pins, func(p *pin) bool { return p.status.Cid.Cid == c })]
	}
	return k, New(Deps{Self: "self", Wall: time.Now,
		Failed: func() iter.Seq2[api.PinInfo, error] {
			return func(yield func(api.PinInfo, error) bool) {
				for _, p := range k.pins {
					if p.status.Status == api.StatusPinError && !yield(p.status, nil) {
						return
					}
				}
			}
		},
		Status: func(c cid.Cid) (api.PinInfoShort, bool, error) { return of(c).status.PinInfoShort, true, nil },
		Retry: func(c cid.Cid) (bool, error) {
			of(c).status.Status = api.StatusPinQueued
			return true, nil
		},
		GiveUp: func(c cid.Cid, why string) (bool, error) {
			of(c).status.Error, of(c).status.NextAttempt = why, nil
			return true, nil
		},
		Free: func(context.Context) (uint64, error) { return k.free(), nil },
		GCRuns: func() uint64 {
			if k.external {
				return 0
			}
			return k.collections
		},
		NoteGarbage: func() { k.littered = true },
		Decline: func(_ context.Context, req api.DeclineRequest) error {
			k.mu.Lock()
			defer k.mu.Unlock()
			k.told = append(k.told, req.Cid)
			return k.answer
		},
		Size: func(_ context.Context, c api.Cid) uint64 { return of(c.Cid).size },
	}, slog.New(slog.DiscardHandler))
}

func (k *disk) free() uint64 {
	taken := k.other + k.garbage
	for _, p := range k.pins {
		taken += p.part
	}
	return k.size - taken
}

// run advances time. Due pins are fetched concurrently, and a full disk runs GC if there may be garbage.
func (k *disk) run(t *testing.T, d *Declines, minutes int) {
	for minute := range minutes {
		var due []*pin
		for _, p := range k.pins {
			if p.status.Status == api.StatusPinQueued || p.status.NextAttempt != nil && time.Now().After(*p.status.NextAttempt) {
				due = append(due, p)
			}
		}
		for len(due) > 0 {
			due = slices.DeleteFunc(due, func(p *pin) bool {
				switch {
				case p.part+p.shared >= p.needs:
					p.status.PinInfoShort = api.PinInfoShort{Status: api.StatusPinned}
				case k.free() == 0:
					soon := time.Now().Add(3 * time.Minute)
					p.status.PinInfoShort = api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeNoSpace, Bytes: p.part + p.shared, Timestamp: time.Now(), NextAttempt: &soon}
					d.Note(p.status)
				default:
					p.part++
					k.fetched++
					return false
				}
				return true
			})
		}
		time.Sleep(time.Minute)
		if minute%2 == 1 && k.free() == 0 && (k.littered || k.garbage > 0 || k.collections == 0) {
			k.collections, k.littered, k.garbage = k.collections+1, false, 0
			for _, p := range k.pins {
				if p.status.Status == api.StatusPinError && p.status.NextAttempt == nil {
					p.part = 0
				}
			}
		}
		for len(d.queue) > 0 {
			d.handle(t.Context(), <-d.queue)
		}
		d.check(t.Context())
	}
}

func (k *disk) pinned() (out []bool) {
	for _, p := range k.pins {
		out = append(out, p.status.Status == api.StatusPinned)
	}
	return out
}

// A pin that runs out of space keeps its blocks until after a GC. If that does not help it is
// abandoned, and it is retried when there is enough space.
func TestAbandonAndRetry(t *testing.T) {
	for name, test := range map[string]struct {
		pins           []*pin
		other, garbage uint64
		hour, later    []bool // what is pinned after an hour, and after the unrelated pins are gone
	}{
		"garbage was in its way":                 {pins: []*pin{{needs: 70}}, other: 20, garbage: 20, hour: []bool{true}, later: []bool{true}},
		"it fits when another pin is gone":       {pins: []*pin{{needs: 70}}, other: 40, hour: []bool{false}, later: []bool{true}},
		"it fits nowhere":                        {pins: []*pin{{needs: 200}}, other: 40, hour: []bool{false}, later: []bool{false}},
		"its size is known, and takes more":      {pins: []*pin{{needs: 104, size: 90}}, hour: []bool{false}, later: []bool{false}},
		"two fit one at a time":                  {pins: []*pin{{needs: 60, size: 58}, {needs: 60, size: 58}}, hour: []bool{true, false}, later: []bool{true, false}},
		"small ones wait for a large one":        {pins: []*pin{{needs: 200}, {needs: 10}, {needs: 10}}, hour: []bool{false, true, true}, later: []bool{false, true, true}},
		"others have most of its blocks by then": {pins: []*pin{{needs: 80, shared: 60}}, other: 90, hour: []bool{false}, later: []bool{true}},
	} {
		t.Run(name, func(t *testing.T) {
			for _, external := range []bool{false, true} {
				synctest.Test(t, func(t *testing.T) {
					var pins []*pin
					for _, p := range test.pins {
						fresh := *p
						pins = append(pins, &fresh)
					}
					k, d := newDisk(t, 100, test.other, test.garbage, pins...)
					k.external = external
					k.run(t, d, 120)
					if got := k.pinned(); !external && !same(got, test.hour) {
						t.Errorf("after two hours these are pinned: %v, want %v", got, test.hour)
					}
					for _, p := range pins {
						if p.status.Status != api.StatusPinned && (p.part != 0 || !strings.Contains(p.status.Error, "no peer has enough free space for the pin: it has much; the others have little")) {
							t.Errorf("%d bytes of it are kept, and it says %q", p.part, p.status.Error)
						}
					}
					k.other = 0
					k.run(t, d, 3*24*60)
					if got := k.pinned(); !same(got, test.later) {
						t.Errorf("with all room these are pinned: %v, want %v", got, test.later)
					}
					if k.fetched > 600 {
						t.Errorf("%d bytes were fetched in three days, onto a disk of 100", k.fetched)
					}
				})
			}
		})
	}
}

// same compares only the number pinned, because the order of equal pins does not matter.
func same(a, b []bool) bool {
	count := func(all []bool) (n int) {
		for _, one := range all {
			if one {
				n++
			}
		}
		return n
	}
	return count(a) == count(b)
}

// After a restart, abandoned pins are retried as soon as there is more free space.
func TestRetryAfterRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, d := newDisk(t, 100, 90, 0, &pin{needs: 95, shared: 80})
		k.run(t, d, 120)
		_, ticker := newDisk(t, 0, 0, 0)
		ticker.deps, ticker.space.deps = d.deps, d.deps
		k.run(t, ticker, 120)
		if k.pinned()[0] {
			t.Fatal("it is pinned without room")
		}
		k.other = 80
		k.run(t, ticker, 120)
		if !k.pinned()[0] {
			t.Errorf("it is not taken up: %+v", k.pins[0].status)
		}
	})
}

// The leader does not verify declines, so a pin that has completed since it failed is not declined.
func TestCompletedPinIsNotDeclined(t *testing.T) {
	k, d := newDisk(t, 100, 0, 0, &pin{})
	large := k.pins[0].status
	large.Status, large.ErrorCode = api.StatusPinError, api.CodeTooLarge
	k.pins[0].status.Status = api.StatusPinned
	if err := d.decline(t.Context(), large); err != nil || len(k.told) > 0 {
		t.Errorf("told of %v, %v", k.told, err)
	}
	k.pins[0].status = large
	if err := d.decline(t.Context(), large); err == nil || len(k.told) != 1 {
		t.Errorf("told of %v, %v", k.told, err)
	}
}

// Abandoned pins are declined repeatedly, in limited batches, until they move: there may have been
// no leader or no space.
func TestDeclinesAreRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var pins []*pin
		for range 150 {
			pins = append(pins, &pin{})
		}
		k, d := newDisk(t, 100, 0, 0, pins...)
		for _, p := range pins {
			p.status.PinInfoShort = api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeTooLarge, Bytes: 1000}
		}
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() { ended <- d.Run(ctx) }()
		hear := func(minutes time.Duration, want int) {
			t.Helper()
			k.mu.Lock()
			k.told = nil
			k.mu.Unlock()
			time.Sleep(minutes * time.Minute)
			synctest.Wait()
			k.mu.Lock()
			defer k.mu.Unlock()
			seen := map[string]bool{}
			for _, c := range k.told {
				seen[c.KeyString()] = true
			}
			if len(k.told) != want || len(seen) != min(want, len(pins)) {
				t.Errorf("in %d minutes the leader heard %d times of %d pins, want %d", minutes, len(k.told), len(seen), want)
			}
		}
		time.Sleep(time.Second)
		hear(1, maxFailedDeclines)
		hear(4, 150-maxFailedDeclines)
		answer := func(err error) {
			k.mu.Lock()
			defer k.mu.Unlock()
			k.answer = err
		}
		answer(api.Errorf(api.CodeNoLeader, "an election"))
		hear(3, 3)
		answer(nil)
		hear(1, 147)
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

// A pin that exceeds the peer's capacity keeps its error, and is retried only once the disk has grown.
func TestPinBeyondCapacity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &pin{needs: 1200}
		k, d := newDisk(t, 1000, 0, 0, p)
		p.status.PinInfoShort = api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeNoSpace, Limit: api.LimitOfPeer, Error: "use shards", Bytes: 1}
		if k.run(t, d, 60); k.fetched > 0 || p.status.Error != "use shards" || len(k.told) == 0 {
			t.Errorf("%d bytes were fetched, and the leader was told %d times: %+v", k.fetched, len(k.told), p.status)
		}
		k.size = 2000
		if k.run(t, d, 3); !k.pinned()[0] {
			t.Errorf("on a larger disk: %+v", p.status)
		}
	})
}

// A pin that was refused while another program's file took the space is retried when that file is gone.
func TestPinRefusedDuringPassingShortage(t *testing.T) {
	for name, minutes := range map[string]int{"before the first check": 0, "later": 10} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := &pin{needs: 950}
				k, d := newDisk(t, 1000, 100, 0, p)
				p.status.PinInfoShort = api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeNoSpace, Limit: api.LimitOfPeer, Bytes: 1}
				if minutes == 0 { // otherwise the queue was full
					d.handle(t.Context(), p.status)
				}
				k.run(t, d, minutes)
				k.other = 0
				if k.run(t, d, 3); !k.pinned()[0] {
					t.Errorf("with the space back: %+v", p.status)
				}
			})
		})
	}
}
