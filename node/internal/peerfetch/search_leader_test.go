package peerfetch

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
)

func numberedMembers(n int) (all []peer.ID) {
	for i := range n {
		all = append(all, peer.ID(fmt.Sprint(i)))
	}
	return all
}

// leader returns a leader that asks all.
func (w *fakeMembers) leader(all []peer.ID) LeaderFunc {
	m := NewMembers(w.delayed(cid.Undef), nil, nil)
	return func(ctx context.Context, wanted []cid.Cid, delay time.Duration) (peer.ID, bool) {
		found := m.Search(ctx, all, wanted, delay)
		return found.From, found.Denied
	}
}

// Every peer searches for two absent blocks a second, for 20 s.
func TestRequestsPerMemberDoNotGrowWithThePeers(t *testing.T) {
	for _, peers := range []int{10, 40, 100} {
		synctest.Test(t, func(t *testing.T) {
			_, cids := makeBlocks(40 * peers)
			w, all := &fakeMembers{}, numberedMembers(peers)
			leader := w.leader(all)
			var searches sync.WaitGroup
			for own := range slices.Chunk(cids, 40) {
				searcher := NewSearcher(NewMembers(w.delayed(cid.Undef), nil, nil), leader)
				for i := range own {
					searches.Go(func() {
						time.Sleep(time.Duration(i) * time.Second / 2)
						if found := searcher.Search(t.Context(), all, own[i:i+1], maxBatchDelay); !found.Denied {
							t.Errorf("%d peers: found %+v", peers, found)
						}
					})
				}
			}
			searches.Wait()
			if each := len(w.asked) / peers; each > 30 {
				t.Errorf("each of %d members got %d requests", peers, each)
			}
		})
	}
}

// Whatever the leader answers, a search finds what a member has, and is denied only if every member has answered.
func TestSearchesThroughTheLeader(t *testing.T) {
	stored, cids := makeBlocks(6)
	for name, c := range map[string]struct {
		leader LeaderFunc // nil: one that works
		frozen bool       // a member is
		within time.Duration
	}{
		"healthy":       {within: 6 * time.Second},
		"frozen member": {frozen: true, within: 10 * time.Second},
		"no leader":     {leader: func(context.Context, []cid.Cid, time.Duration) (peer.ID, bool) { return "", false }, within: 6 * time.Second},
		"wrong holder":  {leader: func(context.Context, []cid.Cid, time.Duration) (peer.ID, bool) { return "0", false }, within: 6 * time.Second},
		"frozen leader": {leader: func(ctx context.Context, _ []cid.Cid, _ time.Duration) (peer.ID, bool) {
			<-ctx.Done()
			return "", false
		}, within: 10 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			w, all := &fakeMembers{has: map[peer.ID][]blocks.Block{"3": stored[:2], "7": stored[2:3]}}, numberedMembers(10)
			if c.frozen {
				all = append(all, "frozen")
			}
			if c.leader == nil {
				c.leader = w.leader(all)
			}
			searcher, began := NewSearcher(NewMembers(w.delayed(cid.Undef), nil, nil), c.leader), time.Now()
			var searches sync.WaitGroup
			for i, from := range []peer.ID{"3", "3", "7", "", "", ""} {
				searches.Go(func() {
					want := Finding{Denied: !c.frozen}
					if from != "" {
						want = Finding{Block: stored[i], From: from}
					}
					found := searcher.Search(t.Context(), all, cids[i:i+1], maxBatchDelay)
					if took := time.Since(began); found != want || from != "" && took > c.within {
						t.Errorf("%s: search %d found %+v after %s, want %+v within %s", name, i, found, took, want, c.within)
					}
				})
			}
			searches.Wait()
			time.Sleep(time.Minute) // the leader's requests end
		})
	}
}

func TestSmallClustersAndLargeSearchesAskNoLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, cids := makeBlocks(2)
		searcher := NewSearcher(NewMembers(new(fakeMembers).ask, nil, nil), func(context.Context, []cid.Cid, time.Duration) (peer.ID, bool) {
			t.Error("the leader was asked")
			return "", false
		})
		searcher.Search(t.Context(), numberedMembers(maxBurst), cids[:1], maxBatchDelay)
		searcher.Search(t.Context(), numberedMembers(maxBurst+1), cids, maxBatchDelay)
	})
}

// After one timeout, a member that hangs costs a search no more than it would without the leader.
func TestLeaderIsSkippedAfterATimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, cids := makeBlocks(1)
		w, all, calls := &fakeMembers{}, append(numberedMembers(10), "frozen"), 0
		leader := w.leader(all)
		searcher := NewSearcher(NewMembers(w.delayed(cid.Undef), nil, nil), func(ctx context.Context, wanted []cid.Cid, delay time.Duration) (peer.ID, bool) {
			calls++
			return leader(ctx, wanted, delay)
		})
		for i, want := range []int{1, 1, 1, 2} { // a search of the members takes over 11 s
			if searcher.Search(t.Context(), all, cids, maxBatchDelay); calls != want {
				t.Errorf("%d searches asked the leader %d times, want %d", i+1, calls, want)
			}
		}
	})
}

// Source gateways wait for their searches.
func TestUrgentSearchPassesOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, cids := makeBlocks(2)
		w, all := &fakeMembers{}, numberedMembers(40)
		searcher := NewSearcher(NewMembers(w.delayed(cid.Undef), nil, nil), w.leader(all))
		var other sync.WaitGroup
		defer other.Wait()
		other.Go(func() { searcher.Search(t.Context(), all, cids[:1], maxBatchDelay) })
		synctest.Wait()
		began := time.Now()
		if found := searcher.Search(t.Context(), all, cids[1:], BitswapHeadStart); !found.Denied || time.Since(began) > 3*BitswapHeadStart {
			t.Errorf("found %+v after %s", found, time.Since(began))
		}
	})
}
