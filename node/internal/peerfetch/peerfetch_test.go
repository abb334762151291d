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

	"github.com/holdfast-ipfs/holdfast/internal/sickness"
)

// fakeMembers are members with their blocks. A failing one sends a single block first.
type fakeMembers struct {
	has   map[peer.ID][]blocks.Block
	broke map[peer.ID]bool

	mu    sync.Mutex
	asked []peer.ID
}

func (w *fakeMembers) ask(ctx context.Context, node peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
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

func makeBlocks(n int) (all []blocks.Block, cids []cid.Cid) {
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

// Blocks that one holder lacks or fails to send come from another. Unavailable blocks are omitted.
func TestSeveralHolders(t *testing.T) {
	all, cids := makeBlocks(10)
	w := &fakeMembers{has: map[peer.ID][]blocks.Block{"a": all[:4], "b": all[2:9], "c": nil}, broke: map[peer.ID]bool{"a": true}}
	s := NewMembers(w.ask, nil, nil).Source("", []peer.ID{"c", "a", "b"}, []peer.ID{"a", "b", "c"}, false)
	if got := get(t, s, cids); got != 8 { // 0 of a, and 2 to 8 of b
		t.Errorf("%d blocks came", got)
	}
	w.asked = nil
	if got := get(t, s, cids[2:9]); got != 7 || !slices.Equal(w.asked, []peer.ID{"b"}) {
		t.Errorf("%d blocks came; asked were %q, and not only who had the last ones", got, w.asked)
	}
}

// Content that no holder has is found on another member, which is then preferred.
func TestContentElsewhere(t *testing.T) {
	all, cids := makeBlocks(2)
	w := &fakeMembers{has: map[peer.ID][]blocks.Block{"z": all}}
	m, others := NewMembers(w.ask, nil, nil), []peer.ID{"x", "y", "z"}
	for range 1000 {
		if get(t, m.Source("", []peer.ID{"x"}, others, false), cids) == 2 {
			break
		}
	}
	for range 10 {
		if got := get(t, m.Source("", []peer.ID{"x"}, others, false), cids); got != 2 {
			t.Fatalf("%d blocks came of who gave them before", got)
		}
	}
}

// There is no source without usable members.
func TestNoMembers(t *testing.T) {
	if NewMembers(nil, nil, nil).Source("", nil, []peer.ID{"x"}, false) != nil || NewMembers((&fakeMembers{}).ask, nil, nil).Source("", []peer.ID{"x"}, nil, false) != nil {
		t.Error("a source of nobody")
	}
}

// An abandoned request ends with its context, as do those queued behind it.
func TestAbandonedRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, cids := makeBlocks(3)
		s := NewMembers((&fakeMembers{has: map[peer.ID][]blocks.Block{"a": all}}).ask, nil, nil).Source("", nil, []peer.ID{"a"}, false)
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

// A member that hangs or fails is skipped, and avoided for a while.
func TestAvoided(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, cids := makeBlocks(3)
		w := &fakeMembers{has: map[peer.ID][]blocks.Block{"good": all}}
		m := NewMembers(func(ctx context.Context, node peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
			if node == "good" {
				return w.ask(ctx, node, wanted)
			}
			return func(func(blocks.Block, error) bool) { <-ctx.Done() }
		}, nil, nil)
		holders := []peer.ID{"hangs", "good"}
		for !m.avoids("hangs") { // until that member is tried first
			if got := get(t, m.Source("", holders, holders, false), cids); got != len(all) {
				t.Fatalf("%d blocks came", got)
			}
		}
		if s := m.Source("", holders, holders, false); len(s.candidates) != 1 {
			t.Errorf("asked are %d", len(s.candidates))
		}
		time.Sleep(sickness.Blocks.Cooldown())
		if s := m.Source("", holders, holders, false); len(s.candidates) != 2 {
			t.Errorf("later asked are %d", len(s.candidates))
		}
	})
}

// A member on a slow link is left to bitswap, unless it sends only small blocks.
func TestSlowLink(t *testing.T) {
	for _, was := range []struct {
		name   string
		size   int
		every  time.Duration
		blocks int
	}{{"100 Mbit/s", 256 << 10, 20 * time.Millisecond, 51}, {"10 Gbit/s", 256 << 10, 200 * time.Microsecond, 20_000}, {"small blocks", 100, 20 * time.Millisecond, 300}} {
		data := make([]byte, was.size)
		synctest.Test(t, func(t *testing.T) {
			m := NewMembers(func(_ context.Context, _ peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
				return func(yield func(blocks.Block, error) bool) {
					for _, c := range wanted {
						time.Sleep(was.every)
						b, err := blocks.NewBlockWithCid(data, c)
						if !yield(b, err) {
							return
						}
					}
				}
			}, nil, nil)
			holders := []peer.ID{"a"}
			_, cids := makeBlocks(max(was.blocks, 300))
			if got := get(t, m.Source("", nil, holders, false), cids); got > was.blocks || got < was.blocks-2 {
				t.Errorf("%s: %d blocks came", was.name, got)
			}
			if left := m.Source("", nil, holders, false) == nil; left != (was.blocks < len(cids)) {
				t.Errorf("%s: left to bitswap: %v", was.name, left)
			}
		})
	}
}

// A nearby holder is the only one asked while it has the blocks, even if it is slow.
func TestNearbyHolderIsPreferred(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, cids := makeBlocks(100)
		data, holders := make([]byte, largeBlockSize), []peer.ID{"far1", "far2", "far3", "far4", "near"}
		var all []blocks.Block
		for _, c := range cids {
			b, _ := blocks.NewBlockWithCid(data, c)
			all = append(all, b)
		}
		w := &fakeMembers{has: map[peer.ID][]blocks.Block{"far1": all, "far2": all, "far3": all, "far4": all, "near": all}}
		m := NewMembers(func(ctx context.Context, node peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
			time.Sleep(2 * rateWindow)
			return w.ask(ctx, node, wanted)
		}, func() []peer.ID { return []peer.ID{"near"} }, nil)
		for range 10 {
			if got := get(t, m.Source("", holders, holders, false), cids); got != len(cids) {
				t.Fatalf("%d blocks came", got)
			}
		}
		if asked := slices.Compact(w.asked); !slices.Equal(asked, []peer.ID{"near"}) {
			t.Errorf("asked %q", asked)
		}
		w.has["near"] = nil
		if got := get(t, m.Source("", holders, holders, true), cids); got != len(cids) {
			t.Errorf("%d blocks came from the other holders", got)
		}
	})
}
