package peerfetch

import (
	"context"
	"errors"
	"iter"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
)

// delayed answers after a round trip. The member "frozen" never answers, and a request that names bad fails.
func (w *fakeMembers) delayed(bad cid.Cid) RequestFunc {
	return func(ctx context.Context, node peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
		if time.Sleep(time.Millisecond); node == "frozen" {
			<-ctx.Done()
		}
		if slices.Contains(wanted, bad) || len(wanted) > 512 {
			return func(yield func(blocks.Block, error) bool) { yield(nil, errors.New("bad request")) }
		}
		return w.ask(ctx, node, wanted)
	}
}

// searchEach searches for each CID concurrently.
func searchEach(ctx context.Context, m *Members, all []peer.ID, cids []cid.Cid) []Finding {
	found := make([]Finding, len(cids))
	var searches sync.WaitGroup
	for i := range cids {
		searches.Go(func() { found[i] = m.Search(ctx, all, cids[i:i+1]) })
	}
	searches.Wait()
	return found
}

func TestSearchesShareRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, cids := makeBlocks(1000)
		w, all := &fakeMembers{}, []peer.ID{"a", "b", "c"}
		for i, found := range searchEach(t.Context(), NewMembers(w.delayed(cid.Undef), nil), all, cids) {
			if !found.Denied {
				t.Fatalf("search %d: %+v", i, found)
			}
		}
		if len(w.asked) > 3*len(all) {
			t.Errorf("%d searches made %d requests", len(cids), len(w.asked))
		}
	})
}

func TestSearchesKeepTheirOwnResults(t *testing.T) {
	stored, cids := makeBlocks(10)
	for name, c := range map[string]struct {
		all []peer.ID
		bad cid.Cid
	}{
		"healthy":       {all: []peer.ID{"a", "b"}},
		"one bad CID":   {all: []peer.ID{"a", "b"}, bad: cids[9]},
		"frozen member": {all: []peer.ID{"a", "b", "frozen"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := &fakeMembers{has: map[peer.ID][]blocks.Block{"b": stored[:3]}}
			for i, found := range searchEach(t.Context(), NewMembers(w.delayed(c.bad), nil), c.all, cids) {
				want := Finding{Denied: cids[i] != c.bad && !slices.Contains(c.all, "frozen")}
				if i < 3 {
					want = Finding{Block: stored[i], From: "b"}
				}
				if found != want {
					t.Errorf("%s: search %d found %+v, want %+v", name, i, found, want)
				}
			}
		})
	}
}

// A search does not depend on another one that hangs, is cancelled, or asks fewer members.
func TestSearchAmongOthers(t *testing.T) {
	for _, others := range [][]peer.ID{{"a"}, {"a", "b"}} {
		for _, patience := range []time.Duration{time.Microsecond, time.Minute} {
			synctest.Test(t, func(t *testing.T) {
				stored, cids := makeBlocks(3)
				m := NewMembers((&fakeMembers{has: map[peer.ID][]blocks.Block{"b": stored[2:]}}).delayed(cid.Undef), nil)
				ctx, cancel := context.WithTimeout(t.Context(), patience)
				defer cancel()
				var searches sync.WaitGroup
				defer searches.Wait()
				searches.Go(func() { m.Search(t.Context(), []peer.ID{"frozen"}, cids[:1]) })
				synctest.Wait()
				searches.Go(func() { m.Search(ctx, others, cids[1:2]) })
				synctest.Wait()
				began := time.Now()
				if found := m.Search(t.Context(), []peer.ID{"a", "b"}, cids[2:]); found.From != "b" || time.Since(began) > time.Second {
					t.Errorf("beside a search of %q for %s: found %+v after %s", others, patience, found, time.Since(began))
				}
			})
		}
	}
}
