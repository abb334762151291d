package blocktransfer

import (
	"context"
	"iter"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
)

// zoned returns a client in whose zone are the peers named near…, and for which root is allocated to holders.
func zoned(w *fakePeers, root blocks.Block, holders ...peer.ID) Peers {
	p := w.client()
	p.Health = new(sickness.Table)
	p.Health.UseTags(map[string]string{"zone": "near"}, nil)
	p.Health.Update(func(yield func(*api.PeerView) bool) {
		for id := range w.has {
			yield(&api.PeerView{Report: api.PeerReport{Peer: id, Tags: map[string]string{"zone": string(id[:4])}}})
		}
	})
	p.Holders = func(c api.Cid) []peer.ID {
		if c.Equals(root.Cid()) {
			return holders
		}
		return nil
	}
	return p
}

func TestSearchAsksFewPeers(t *testing.T) {
	a := block("a")
	for _, test := range []struct {
		name               string
		holders, has, want []peer.ID
	}{
		{"the nearby holder", []peer.ID{"away1", "near1"}, []peer.ID{"away1", "near1"}, []peer.ID{"near1"}},
		{"the only holder", []peer.ID{"away1"}, []peer.ID{"away1"}, []peer.ID{"away1"}},
		{"a holder is still fetching", []peer.ID{"away1", "near1"}, []peer.ID{"away1"}, []peer.ID{"away1", "near1"}},
		{"not pinned, nearby", nil, []peer.ID{"away1", "near2"}, []peer.ID{"near1", "near2"}},
		{"not on a holder", []peer.ID{"away1"}, []peer.ID{"away2"}, []peer.ID{"away1", "away2", "near1", "near2"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := &fakePeers{has: map[peer.ID][]blocks.Block{"near1": {}, "near2": {}, "away1": {}, "away2": {}}}
			for _, id := range test.has {
				w.has[id] = []blocks.Block{a}
			}
			got, err := read(t, zoned(w, a, test.holders...).NewSession(), a)
			if asked := slices.Sorted(maps.Keys(w.asked)); err != nil || len(got) != 1 || !slices.Equal(asked, test.want) {
				t.Errorf("%s: got %q, %v, from %q", test.name, got, err, asked)
			}
		})
	}
}

// When the source fails, the read continues at another holder of its root.
func TestSessionMovesToAnotherHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root, child := block("root"), block("child")
		w := &fakePeers{has: map[peer.ID][]blocks.Block{"near1": {root, child}, "near2": {}, "away1": {root, child}, "away2": {}}}
		reading := zoned(w, root, "near1", "away1").NewSession()
		if _, err := read(t, reading, root); err != nil {
			t.Fatal(err)
		}
		w.has["near1"] = nil
		if got, err := read(t, reading, child); err != nil || len(got) != 1 || !maps.Equal(w.asked, map[peer.ID]int{"near1": 2, "away1": 1}) {
			t.Errorf("got %q, %v, from %v", got, err, w.asked)
		}
	})
}

func TestSearchPassesASilentHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := block("a")
		w := &fakePeers{has: map[peer.ID][]blocks.Block{"near1": {a}, "away1": {a}}}
		p := zoned(w, a, "near1", "away1")
		fetch := p.Fetch
		p.Fetch = func(ctx context.Context, from peer.ID, wanted []api.Cid) iter.Seq2[api.Block, error] {
			if from == "near1" {
				<-ctx.Done()
			}
			return fetch(ctx, from, wanted)
		}
		began := time.Now()
		if _, err := read(t, p.NewSession(), a); err != nil || time.Since(began) != groupTimeout {
			t.Errorf("%v after %s", err, time.Since(began))
		}
	})
}

func TestSessionReturnsToAnEarlierSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := block("a"), block("b")
		w := &fakePeers{has: map[peer.ID][]blocks.Block{"one": {a}, "two": {b}, "other": {}}}
		reading := w.client().NewSession()
		for i, next := range []blocks.Block{a, b, a, b} {
			clear(w.asked)
			if _, err := read(t, reading, next); err != nil || i >= 2 && len(w.asked) != 2 {
				t.Errorf("read %d: %v, asked %v", i, err, w.asked)
			}
		}
	})
}

func TestFromHolders(t *testing.T) {
	a := block("a")
	w := &fakePeers{has: map[peer.ID][]blocks.Block{"empty": {}, "holder": {a}, "other": {a}}}
	if _, err := w.client().FromHolders(t.Context(), a.Cid(), []peer.ID{"empty", "holder"}); err != nil {
		t.Error(err)
	}
	if _, err := w.client().FromHolders(t.Context(), a.Cid(), []peer.ID{"empty"}); err == nil {
		t.Error("a peer that is not a holder was asked")
	}
}

// A read that has passed the near holder returns to it once that is well, and waits ever less often for one that is not.
func TestSessionReturnsToTheNearHolder(t *testing.T) {
	const step, steps = 100 * time.Millisecond, 600
	for name, test := range map[string]struct {
		unwell    time.Duration
		lacks     bool // otherwise it is silent
		far, near int  // the most requests while the near holder is well, and while it is not
	}{
		"one pause":      {unwell: groupTimeout, far: 5, near: 1},
		"still fetching": {unwell: 3 * time.Second, lacks: true, far: 10, near: 3},
		"stays silent":   {unwell: time.Hour, near: 9},
	} {
		synctest.Test(t, func(t *testing.T) {
			a, began := block("a"), time.Now()
			w := &fakePeers{has: map[peer.ID][]blocks.Block{"near1": {a}, "away1": {a}}}
			p := zoned(w, a, "near1", "away1")
			fetch, far, near := p.Fetch, 0, 0
			p.Fetch = func(ctx context.Context, from peer.ID, wanted []api.Cid) iter.Seq2[api.Block, error] {
				switch well := time.Since(began) >= test.unwell; {
				case from == "away1" && well && time.Since(began) > groupTimeout:
					far++
				case from == "near1" && !well:
					if near, wanted = near+1, nil; !test.lacks {
						<-ctx.Done()
					}
				}
				return fetch(ctx, from, wanted)
			}
			reading := p.NewSession()
			for range steps {
				if _, err := read(t, reading, a); err != nil {
					t.Fatal(err)
				}
				time.Sleep(step)
			}
			if far > test.far || near > test.near {
				t.Errorf("%s: %d requests to the far holder while the near one was well, and %d to that while it was not", name, far, near)
			}
		})
	}
}

func TestSessionStaysWithAnEquallyNearHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := block("a")
		w := &fakePeers{has: map[peer.ID][]blocks.Block{"away1": {a}, "away2": {a}, "near1": {}}}
		reading := zoned(w, a, "away1", "away2", "near2").NewSession() // near2 is down
		for range 20 {
			if _, err := read(t, reading, a); err != nil || len(w.asked) != 1 {
				t.Fatalf("%v, asked %v", err, w.asked)
			}
			time.Sleep(time.Minute)
		}
	})
}
