package replace

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"iter"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
)

// pinset is a cluster of one peer, in memory.
type pinset struct {
	mu        sync.Mutex
	pins      map[api.Cid]api.Pin
	complete  map[api.Cid]int // complete copies
	unproven  api.Cid         // its holders fail storage proofs
	markFails bool            // marking a pin fails
	unpinErr  error           // the error of Unpin
	onStatus  func()          // called during a status query
}

func (p *pinset) change(do func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	do()
}

func (p *pinset) has(c api.Cid) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, ok := p.pins[c]
	return ok
}

func (p *pinset) ReadAt(context.Context, api.ReadPoint) (uint64, error) { return 1, nil }

func (p *pinset) Allocation(_ context.Context, c api.Cid) (api.Pin, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	pin, ok := p.pins[c]
	if !ok {
		return pin, api.Errorf(api.CodeNotFound, "not pinned")
	}
	return pin, nil
}

func (p *pinset) Allocations(_ context.Context, filter api.PinFilter) iter.Seq2[api.Pin, error] {
	return func(yield func(api.Pin, error) bool) {
		p.mu.Lock()
		pins := slices.Collect(maps.Values(p.pins))
		p.mu.Unlock()
		for _, pin := range pins {
			if filter.Selects(pin) && !yield(pin, nil) {
				return
			}
		}
	}
}

func (p *pinset) Status(_ context.Context, c api.Cid, _ bool) (api.GlobalPinInfo, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.onStatus != nil {
		p.onStatus()
	}
	info := p.pins[c].GlobalInfo()
	for i, id := range p.pins[c].Allocations {
		status := api.StatusPinning
		if i < p.complete[c] {
			status = api.StatusPinned
		}
		short := api.PinInfoShort{Status: status}
		if now := time.Now(); c == p.unproven {
			short.UnprovenSince = &now
		}
		info.PeerMap[id.String()] = short
	}
	return info, nil
}

func (p *pinset) Pin(_ context.Context, r api.PinRequest) (api.PinResult, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	pin := p.pins[r.Cid]
	if p.markFails || r.Revision != pin.Revision {
		return api.PinResult{}, api.Errorf(api.CodeConflict, "changed meanwhile")
	}
	pin.PinOptions, pin.Revision, pin.Timestamp = r.Options, pin.Revision+100, time.Now()
	p.pins[r.Cid] = pin
	return api.PinResult{Pin: pin}, nil
}

func (p *pinset) Unpin(_ context.Context, r api.UnpinRequest) (api.PinResult, error) {
	if r.After != nil { // the cluster is held below api.FallbackSince
		return api.PinResult{}, api.Errorf(api.CodeUnsupported, "the command version is too low")
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if r.Revision != 0 && r.Revision != p.pins[r.Cid].Revision {
		return api.PinResult{}, api.Errorf(api.CodeConflict, "changed meanwhile")
	}
	if p.unpinErr == nil {
		delete(p.pins, r.Cid)
	}
	return api.PinResult{}, p.unpinErr
}

func numbered(t *testing.T, n byte) api.Cid {
	t.Helper()
	sum, err := multihash.Sum([]byte{n}, multihash.SHA2_256, -1)
	if err != nil {
		t.Fatal(err)
	}
	return api.NewCid(cid.NewCidV1(cid.Raw, sum))
}

// pinned returns an old pin with two holders.
func pinned(c api.Cid, revision uint64) api.Pin {
	return api.Pin{Cid: c, Timestamp: time.Now().Add(-time.Hour), Revision: revision, Allocations: []peer.ID{"one", "two"},
		PinOptions: api.PinOptions{ReplicationFactorMin: 1, ReplicationFactorMax: 2}}
}

// The old pin is removed when the new one has enough copies, also after a restart. It stays if it
// is requested again or the new one is unpinned.
func TestOldPinGoes(t *testing.T) {
	old, next := numbered(t, 1), numbered(t, 2)
	for _, test := range []struct {
		name      string
		meanwhile func(*pinset)
		goes      bool
	}{
		{"nothing else happens", func(*pinset) {}, true},
		{"repair moves it", func(p *pinset) { pin := p.pins[old]; pin.Revision = 9; p.pins[old] = pin }, true},
		{"it is asked for again", func(p *pinset) { pin := p.pins[old]; pin.Timestamp = time.Now(); p.pins[old] = pin }, false},
		{"a bulk write wants it as it was", func(p *pinset) {
			pin := p.pins[old]
			pin.Revision, pin.Metadata = 9, nil
			p.pins[old] = pin
		}, false},
		{"it is imported with another name and its old time", func(p *pinset) {
			pin := p.pins[old]
			pin.Revision, pin.Name = 9, "other"
			p.pins[old] = pin
		}, false},
		{"it is asked for again while the peers are asked", func(p *pinset) {
			p.onStatus = func() {
				p.onStatus = nil
				pin := p.pins[old]
				pin.Revision, pin.Timestamp = 9, time.Now()
				p.pins[old] = pin
			}
		}, false},
		{"repair moves it while the peers are asked", func(p *pinset) {
			p.onStatus = func() { p.onStatus = nil; pin := p.pins[old]; pin.Revision = 9; p.pins[old] = pin }
		}, true},
		{"the new one is taken back", func(p *pinset) { delete(p.pins, next) }, false},
		{"it is protected", func(p *pinset) { p.unpinErr = api.Errorf(api.CodeProtected, "no") }, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "replacing.json")
			synctest.Test(t, func(t *testing.T) {
				logger := slog.New(slog.DiscardHandler)
				p := &pinset{complete: map[api.Cid]int{old: 2}, pins: map[api.Cid]api.Pin{old: pinned(old, 3), next: pinned(next, 4)}}
				run := func(l *Updates, during func()) {
					ctx, stop := context.WithCancel(t.Context())
					var ended sync.WaitGroup
					ended.Go(func() {
						if err := l.Run(ctx); err != nil {
							t.Error(err)
						}
					})
					during()
					stop()
					ended.Wait()
				}
				l := Open(path, p, logger)
				run(l, func() {
					if why := l.Finish(t.Context(), l.Begin(t.Context(), p.pins[old], next), next, time.Second); why == "" {
						t.Error("it is said to be gone")
					}
					for copies := range 2 { // one copy satisfies the new pin, but is too few to replace the old one
						p.change(func() { p.complete[next] = copies })
						time.Sleep(time.Minute)
						if !p.has(old) {
							t.Errorf("it is gone while the new one has %d copies", copies)
						}
					}
				})
				p.change(func() { test.meanwhile(p); p.complete[next] = 2 })
				l = Open(path, p, logger)
				run(l, func() { time.Sleep(time.Minute) })
				if p.has(old) == test.goes {
					t.Errorf("the old pin is there: %t", !test.goes)
				}
				if left := l.all(); len(left) > 0 {
					t.Errorf("still waiting: %v", left)
				}
			})
		})
	}
}

// A third version replaces the second before that is complete, through the same peer or another.
// The first is also removed when the third is complete, which may be at once.
func TestReplacedTwice(t *testing.T) {
	first, second, third := numbered(t, 1), numbered(t, 2), numbered(t, 3)
	for _, test := range []struct {
		peers int
		fast  bool
	}{{1, false}, {1, true}, {2, false}, {2, true}} {
		synctest.Test(t, func(t *testing.T) {
			p := &pinset{pins: map[api.Cid]api.Pin{first: pinned(first, 1), second: pinned(second, 2), third: pinned(third, 3)}, complete: map[api.Cid]int{first: 2}}
			ctx, cancel := context.WithCancel(t.Context())
			var running sync.WaitGroup
			lists := make([]*Updates, test.peers)
			for i := range lists {
				lists[i] = Open("", p, slog.New(slog.DiscardHandler))
				running.Go(func() { _ = lists[i].Run(ctx) })
			}
			replace := func(by *Updates, old, next api.Cid) (stays string) {
				pin, err := p.Allocation(ctx, old)
				if err != nil {
					t.Fatal(err)
				}
				return by.Finish(ctx, by.Begin(ctx, pin, next), next, time.Second)
			}
			if replace(lists[0], first, second) == "" {
				t.Error("the first one went before the second was whole")
			}
			if test.fast {
				p.change(func() { p.complete[third] = 2 })
			}
			if stays := replace(lists[test.peers-1], second, third); test.fast != (stays == "") {
				t.Errorf("the second one: %q", stays)
			}
			if !test.fast {
				time.Sleep(time.Minute)
				if !p.has(first) {
					t.Error("the only whole version is gone")
				}
				p.change(func() { p.complete[third] = 2 })
			}
			time.Sleep(time.Minute)
			if p.has(first) || p.has(second) || !p.has(third) {
				t.Errorf("%+v: in the end there are %v", test, p.pins)
			}
			cancel()
			running.Wait()
		})
	}
}

// If the old pin cannot be marked, any change of it counts as a new request.
func TestUnmarkedPinStays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old, next := numbered(t, 1), numbered(t, 2)
		p := &pinset{markFails: true, complete: map[api.Cid]int{next: 2}, pins: map[api.Cid]api.Pin{old: pinned(old, 3), next: pinned(next, 4)}}
		l := Open("", p, slog.New(slog.DiscardHandler))
		was := l.Begin(t.Context(), p.pins[old], next)
		again := was
		again.Revision = 5
		p.pins[old] = again
		if why := l.Finish(t.Context(), was, next, time.Minute); why == "" || !p.has(old) || len(l.all()) > 0 {
			t.Errorf("%q; there: %t; waiting: %v", why, p.has(old), l.all())
		}
	})
}

// Cancelling a replacement restores the old pin.
func TestCancel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old, next := numbered(t, 1), numbered(t, 2)
		p := &pinset{pins: map[api.Cid]api.Pin{old: pinned(old, 3), next: pinned(next, 4)}}
		l := Open("", p, slog.New(slog.DiscardHandler))
		marked := l.Begin(t.Context(), p.pins[old], next)
		if marked.Metadata[api.MetaReplacedBy] != next.String() {
			t.Errorf("marked with %v", marked.Metadata)
		}
		if l.Cancel(t.Context(), marked); len(p.pins[old].Metadata) > 0 {
			t.Errorf("left: %v", p.pins[old].Metadata)
		}
	})
}

// A corrupt file causes no unpins.
func TestCorruptFile(t *testing.T) {
	for _, text := range []string{"", "null", `{"x":`, `{"x":{"next":"y"}}`} {
		path := filepath.Join(t.TempDir(), "replacing.json")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		l := Open(path, &pinset{}, slog.New(slog.DiscardHandler))
		if len(l.all()) > 0 {
			t.Errorf("%q: %v", text, l.all())
		}
		if err := l.enqueue(numbered(t, 1), replacement{Next: numbered(t, 2)}); err != nil {
			t.Error(err)
		}
	}
}

func TestUnprovenPinReplacesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old, next := numbered(t, 1), numbered(t, 2)
		p := &pinset{unproven: next, complete: map[api.Cid]int{old: 2, next: 2}, pins: map[api.Cid]api.Pin{old: pinned(old, 3), next: pinned(next, 4)}}
		l := Open("", p, slog.New(slog.DiscardHandler))
		if why := l.Finish(t.Context(), l.Begin(t.Context(), p.pins[old], next), next, time.Minute); why == "" || !p.has(old) {
			t.Error("the healthy pin is gone")
		}
	})
}

// Releases that were built with Go 1.26 hashed an escape in place of invalid UTF-8.
func TestStoredHashOfInvalidUTF8(t *testing.T) {
	pin := api.Pin{Name: "caf\xe9"}
	data, err := json.Marshal(api.Pin{Name: "caf?"})
	if err != nil {
		t.Fatal(err)
	}
	sum := sha256.Sum256(bytes.Replace(data, []byte("?"), []byte(`\ufffd`), 1))
	for _, hash := range []string{hex.EncodeToString(sum[:]), requestHash(pin)} {
		r := replacement{RequestHash: hash}
		if r.requestedAgain(pin) || !r.requestedAgain(api.Pin{Name: "other"}) {
			t.Errorf("the hash %s does not identify the pin", hash)
		}
	}
}
