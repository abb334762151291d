package peerfetch

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// delayed answers after a round trip. The member "frozen" never answers, and a request that names bad fails.
func (w *fakeMembers) delayed(bad cid.Cid) RequestFunc {
	return func(ctx context.Context, node peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
		if backoff.Sleep(ctx, time.Millisecond); node == "frozen" {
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
		searches.Go(func() { found[i] = m.Search(ctx, all, cids[i:i+1], maxBatchDelay) })
	}
	searches.Wait()
	return found
}

func TestSearchesShareRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, cids := makeBlocks(1000)
		w, all := &fakeMembers{}, []peer.ID{"a", "b", "c"}
		for i, found := range searchEach(t.Context(), NewMembers(w.delayed(cid.Undef), nil, nil), all, cids) {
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
			for i, found := range searchEach(t.Context(), NewMembers(w.delayed(c.bad), nil, nil), c.all, cids) {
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
				m := NewMembers((&fakeMembers{has: map[peer.ID][]blocks.Block{"b": stored[2:]}}).delayed(cid.Undef), nil, nil)
				ctx, cancel := context.WithTimeout(t.Context(), patience)
				defer cancel()
				var searches sync.WaitGroup
				defer searches.Wait()
				searches.Go(func() { m.Search(t.Context(), []peer.ID{"frozen"}, cids[:1], maxBatchDelay) })
				synctest.Wait()
				searches.Go(func() { m.Search(ctx, others, cids[1:2], maxBatchDelay) })
				synctest.Wait()
				began := time.Now()
				if found := m.Search(t.Context(), []peer.ID{"a", "b"}, cids[2:], maxBatchDelay); found.From != "b" || time.Since(began) > time.Second {
					t.Errorf("beside a search of %q for %s: found %+v after %s", others, patience, found, time.Since(began))
				}
			})
		}
	}
}

// Steady searches cost a healthy member few requests, whatever happens to other members and searches.
func TestSearchRequestsAreBounded(t *testing.T) {
	stored, cids := makeBlocks(500)
	for name, c := range map[string]struct {
		other  peer.ID
		cancel bool
	}{
		"missing content":    {other: "empty"},
		"frozen member":      {other: "frozen"},
		"member with blocks": {other: "holder"},
		"cancelled searches": {other: "empty", cancel: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			w, all := &fakeMembers{has: map[peer.ID][]blocks.Block{"holder": stored[:250]}}, []peer.ID{c.other}
			for i := range 39 {
				all = append(all, peer.ID(fmt.Sprint(i)))
			}
			m := NewMembers(w.delayed(cid.Undef), nil, nil)
			var searches sync.WaitGroup
			for i := range cids {
				searches.Go(func() {
					ctx, cancel := context.WithCancel(t.Context())
					defer cancel()
					want := Finding{Denied: c.other != "frozen"}
					if c.cancel && i%2 == 0 {
						want = Finding{}
						time.AfterFunc(time.Microsecond, cancel)
					} else if c.other == "holder" && i < 250 {
						want = Finding{Block: stored[i], From: "holder"}
					}
					if found := m.Search(ctx, all, cids[i:i+1], maxBatchDelay); found != want {
						t.Errorf("%s: search %d found %+v, want %+v", name, i, found, want)
					}
				})
				time.Sleep(20 * time.Millisecond)
			}
			searches.Wait()
			synctest.Wait()
			if asked := slices.DeleteFunc(w.asked, func(id peer.ID) bool { return id != "0" }); len(asked) > 10 {
				t.Errorf("%s: %d searches in 10 s made %d requests to one member", name, len(cids), len(asked))
			}
		})
	}
}

// A search needs one block, so the member is not left to send the others.
func TestSearchReadsFewBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stored, cids := makeBlocks(500)
		ask, sent := (&fakeMembers{has: map[peer.ID][]blocks.Block{"a": stored}}).delayed(cid.Undef), 0
		m := NewMembers(func(ctx context.Context, id peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
			return func(yield func(blocks.Block, error) bool) {
				for b, err := range ask(ctx, id, wanted) {
					if sent++; !yield(b, err) {
						return
					}
				}
			}
		}, nil, nil)
		var searches sync.WaitGroup
		for wanted := range slices.Chunk(cids, 100) {
			searches.Go(func() {
				if found := m.Search(t.Context(), []peer.ID{"a"}, wanted, maxBatchDelay); found.Block == nil || found.Block.Cid() != wanted[0] {
					t.Errorf("the search for %s found %+v", wanted[0], found)
				}
			})
		}
		if searches.Wait(); sent > 10 {
			t.Errorf("5 searches read %d blocks", sent)
		}
	})
}

// Steady searches for absent content cost a node as many requests among 40 peers as among 4.
func TestSearchRateIgnoresClusterSize(t *testing.T) {
	_, cids := makeBlocks(600)
	for _, size := range []int{3, 39} {
		synctest.Test(t, func(t *testing.T) {
			w, all := &fakeMembers{}, []peer.ID{}
			for i := range size {
				all = append(all, peer.ID(fmt.Sprint(i)))
			}
			m := NewMembers(w.delayed(cid.Undef), nil, nil)
			var searches sync.WaitGroup
			for i := range cids {
				searches.Go(func() {
					if found := m.Search(t.Context(), all, cids[i:i+1], time.Minute); !found.Denied {
						t.Errorf("search %d among %d members: %+v", i, size, found)
					}
				})
				time.Sleep(100 * time.Millisecond)
			}
			searches.Wait()
			synctest.Wait()
			if len(w.asked) > 560 {
				t.Errorf("a minute of searches among %d members made %d requests", size, len(w.asked))
			}
		})
	}
}

func TestSearchOfManyMembersIsSpread(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stored, cids := makeBlocks(3)
		w, all := &fakeMembers{has: map[peer.ID][]blocks.Block{"17": stored[2:]}}, []peer.ID{}
		for i := range 39 {
			all = append(all, peer.ID(fmt.Sprint(i)))
		}
		m, began := NewMembers(w.delayed(cid.Undef), nil, nil), time.Now()
		if found := m.Search(t.Context(), all, cids[:1], time.Minute); !found.Denied || time.Since(began) < time.Second || time.Since(began) > maxBatchDelay {
			t.Errorf("found %+v after %s", found, time.Since(began))
		}

		// A search with a short delay does not wait for one with a long delay.
		var patient sync.WaitGroup
		defer patient.Wait()
		patient.Go(func() { m.Search(t.Context(), all, cids[1:2], time.Minute) })
		synctest.Wait()
		began = time.Now()
		if found := m.Search(t.Context(), all, cids[2:], BitswapHeadStart); found.From != "17" || time.Since(began) > 2*BitswapHeadStart {
			t.Errorf("found %+v after %s", found, time.Since(began))
		}
	})
}
