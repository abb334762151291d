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
)

// town are members with what each has; one that breaks gives a single block before that.
type town struct {
	has   map[peer.ID][]blocks.Block
	broke map[peer.ID]bool

	mu    sync.Mutex
	asked []peer.ID
}

func (w *town) ask(ctx context.Context, node peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
	return func(yield func(blocks.Block, error) bool) {
		w.mu.Lock()
		w.asked = append(w.asked, node)
		w.mu.Unlock()
		for _, b := range w.has[node] {
			if slices.Contains(wanted, b.Cid()) && !yield(b, nil) || ctx.Err() != nil {
				return
			}
			if w.broke[node] {
				yield(nil, errors.New("broke"))
				return
			}
		}
	}
}

func some(n int) (all []blocks.Block, cids []cid.Cid) {
	for i := range n {
		b := blocks.NewBlock(fmt.Append(nil, i))
		all, cids = append(all, b), append(cids, b.Cid())
	}
	return all, cids
}

func get(t *testing.T, s *Source, wanted []cid.Cid) (n int) {
	t.Helper()
	in, err := s.GetBlocks(t.Context(), wanted)
	if err != nil {
		t.Fatal(err)
	}
	for range in {
		n++
	}
	return n
}

// What one holder lacks, or does not finish, another one sends; what nobody has is left out.
func TestSeveralHolders(t *testing.T) {
	all, cids := some(10)
	w := &town{has: map[peer.ID][]blocks.Block{"a": all[:4], "b": all[2:9], "c": nil}, broke: map[peer.ID]bool{"a": true}}
	s := NewMembers(w.ask).Source([]peer.ID{"c", "a", "b"}, []peer.ID{"a", "b", "c"})
	if got := get(t, s, cids); got != 8 { // 0 of a, and 2 to 8 of b
		t.Errorf("%d blocks came", got)
	}
	w.asked = nil
	if got := get(t, s, cids[2:9]); got != 7 || !slices.Equal(w.asked, []peer.ID{"b"}) {
		t.Errorf("%d blocks came; asked were %q, and not only who had the last ones", got, w.asked)
	}
}

// What no holder has is found with another member, who is asked from then on.
func TestContentElsewhere(t *testing.T) {
	all, cids := some(2)
	w := &town{has: map[peer.ID][]blocks.Block{"z": all}}
	m, others := NewMembers(w.ask), []peer.ID{"x", "y", "z"}
	for range 1000 {
		if get(t, m.Source([]peer.ID{"x"}, others), cids) == 2 {
			break
		}
	}
	for range 10 {
		if got := get(t, m.Source([]peer.ID{"x"}, others), cids); got != 2 {
			t.Fatalf("%d blocks came of who gave them before", got)
		}
	}
}

// Nobody to ask is no source.
func TestNobody(t *testing.T) {
	if NewMembers(nil).Source(nil, []peer.ID{"x"}) != nil || NewMembers((&town{}).ask).Source([]peer.ID{"x"}, nil) != nil {
		t.Error("a source of nobody")
	}
}

// A request that nobody reads any longer ends with its context, and those that wait for it, too.
func TestLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, cids := some(3)
		s := NewMembers((&town{has: map[peer.ID][]blocks.Block{"a": all}}).ask).Source(nil, []peer.ID{"a"})
		ctx, cancel := context.WithCancel(t.Context())
		for range 2 * requestsPerSource {
			if _, err := s.GetBlocks(ctx, cids); err != nil {
				t.Error(err)
			}
		}
		synctest.Wait()
		cancel()
	})
}

// Who hangs or breaks off is left for another one, and not asked again for a while.
func TestAvoided(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, cids := some(3)
		w := &town{has: map[peer.ID][]blocks.Block{"good": all}}
		m := NewMembers(func(ctx context.Context, node peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
			if node == "good" {
				return w.ask(ctx, node, wanted)
			}
			return func(func(blocks.Block, error) bool) { <-ctx.Done() }
		})
		holders := []peer.ID{"hangs", "good"}
		for len(m.avoid) == 0 { // until it was asked first
			if got := get(t, m.Source(holders, holders), cids); got != len(all) {
				t.Fatalf("%d blocks came", got)
			}
		}
		if s := m.Source(holders, holders); len(s.candidates) != 1 {
			t.Errorf("asked are %d", len(s.candidates))
		}
		time.Sleep(2 * failureBackoff)
		if s := m.Source(holders, holders); len(s.candidates) != 2 {
			t.Errorf("later asked are %d", len(s.candidates))
		}
	})
}

// Who is behind a slow link is left to bitswap after a moment; who sends small blocks only, or
// much in a second, is not.
func TestSlowLink(t *testing.T) {
	for _, was := range []struct {
		name   string
		size   int
		every  time.Duration
		blocks int
	}{{"100 Mbit/s", 256 << 10, 20 * time.Millisecond, 51}, {"10 Gbit/s", 256 << 10, 200 * time.Microsecond, 20_000}, {"small blocks", 100, 20 * time.Millisecond, 300}} {
		synctest.Test(t, func(t *testing.T) {
			m := NewMembers(func(_ context.Context, _ peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
				return func(yield func(blocks.Block, error) bool) {
					for _, c := range wanted {
						time.Sleep(was.every)
						b, err := blocks.NewBlockWithCid(make([]byte, was.size), c)
						if !yield(b, err) {
							return
						}
					}
				}
			})
			holders := []peer.ID{"a"}
			_, cids := some(max(was.blocks, 300))
			if got := get(t, m.Source(nil, holders), cids); got > was.blocks || got < was.blocks-2 {
				t.Errorf("%s: %d blocks came", was.name, got)
			}
			if left := m.Source(nil, holders) == nil; left != (was.blocks < len(cids)) {
				t.Errorf("%s: left to bitswap: %v", was.name, left)
			}
		})
	}
}
