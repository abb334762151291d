package peerread

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/exchange"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	dssync "github.com/ipfs/go-datastore/sync"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// world is a node whose members have held, once the time is past back, and whose bitswap finds outside.
type world struct {
	exchange.Interface
	held, outside map[cid.Cid]blocks.Block
	back          time.Time
	damaged       cid.Cid
	asked         atomic.Int64 // requests to the members
	service       blockservice.BlockService
}

func newWorld() *world {
	w := &world{held: map[cid.Cid]blocks.Block{}, outside: map[cid.Cid]blocks.Block{}}
	members := Members{NewSession: func() contract.Reading { return w.read }, Damaged: func(c cid.Cid) bool { return c == w.damaged }}
	w.service = members.Service(blockservice.New(blockstore.NewBlockstore(dssync.MutexWrap(ds.NewMapDatastore())), w))
	return w
}

func put(into map[cid.Cid]blocks.Block, text string) cid.Cid {
	b := blocks.NewBlock([]byte(text))
	into[b.Cid()] = b
	return b.Cid()
}

func (w *world) read(_ context.Context, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
	w.asked.Add(1)
	return func(yield func(blocks.Block, error) bool) {
		for _, id := range wanted {
			if w.held[id] == nil || time.Now().Before(w.back) {
				yield(nil, api.ErrUnavailable)
				return
			}
			if !yield(w.held[id], nil) {
				return
			}
		}
	}
}

func (w *world) GetBlocks(ctx context.Context, wanted []cid.Cid) (<-chan blocks.Block, error) {
	out := make(chan blocks.Block, len(wanted))
	for _, id := range wanted {
		if b := w.outside[id]; b != nil {
			out <- b
		}
	}
	context.AfterFunc(ctx, func() { close(out) })
	return out, nil
}

func (w *world) NotifyNewBlocks(context.Context, ...blocks.Block) error { return nil }

func (w *world) stores(t *testing.T, id cid.Cid) bool {
	has, err := w.service.Blockstore().Has(t.Context(), id)
	return has && err == nil
}

func TestWhatIsStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		held, outside := put(w.held, "held"), put(w.outside, "outside")
		w.damaged = put(w.held, "damaged")
		ctx, got := WithoutStoring(t.Context(), w.read), 0
		for range blockservice.NewSession(ctx, w.service).GetBlocks(ctx, []cid.Cid{held, w.damaged, outside}) {
			got++
		}
		if got != 3 || w.stores(t, held) || !w.stores(t, w.damaged) || !w.stores(t, outside) {
			t.Errorf("%d blocks; stored: held %t, damaged %t, outside %t", got, w.stores(t, held), w.stores(t, w.damaged), w.stores(t, outside))
		}
		if _, err := w.service.GetBlock(t.Context(), held); err != nil || !w.stores(t, held) {
			t.Errorf("another context did not store the block: %v", err)
		}
	})
}

func TestMembersAreNotAskedForEveryBlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		ctx, directory := WithoutStoring(t.Context(), w.read), put(w.held, "directory")
		for i := range 100 {
			for _, id := range []cid.Cid{directory, put(w.outside, fmt.Sprint(i))} {
				if _, err := w.service.GetBlock(ctx, id); err != nil {
					t.Fatal(err)
				}
			}
		}
		if w.asked.Load() != 2 {
			t.Errorf("%d requests, want one for the directory and one for the first outside block", w.asked.Load())
		}
	})
}

// A read waits for a holder that bitswap does not reach, until its context ends.
func TestHolderReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		id := put(w.held, "held")
		w.back = time.Now().Add(time.Minute)
		ctx := WithoutStoring(t.Context(), w.read)
		short, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		if _, err := w.service.GetBlock(short, id); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("while the holder is away: %v", err)
		}
		if _, err := w.service.GetBlock(ctx, id); err != nil || time.Since(w.back) > maxBackoff || w.asked.Load() > 10 || w.stores(t, id) {
			t.Errorf("%v, %s after the holder's return, with %d requests", err, time.Since(w.back), w.asked.Load())
		}
	})
}

// delayed returns the members as a source whose every answer takes a while.
func (w *world) delayed(by time.Duration) contract.Reading {
	return func(ctx context.Context, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
		return func(yield func(blocks.Block, error) bool) {
			select {
			case <-time.After(by):
				w.read(ctx, wanted)(yield)
			case <-ctx.Done():
				yield(nil, ctx.Err())
			}
		}
	}
}

// A search among the members fails only when the call to a silent one times out.
func TestSilentMemberDoesNotHoldUpBitswap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		ctx, began := WithoutStoring(t.Context(), w.delayed(5*time.Second)), time.Now()
		for i := range 10 {
			if _, err := w.service.GetBlock(ctx, put(w.outside, fmt.Sprint(i))); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("outside content took %s", took)
		}
	})
}

// Once a member has supplied a block, bitswap does not compete with it, however slow it is.
func TestSlowHolderKeepsTheRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		root, leaf := put(w.held, "root"), put(w.held, "leaf")
		put(w.outside, "leaf")
		ctx := WithoutStoring(t.Context(), w.delayed(time.Minute))
		for _, id := range []cid.Cid{root, leaf} {
			if _, err := w.service.GetBlock(ctx, id); err != nil || w.stores(t, id) {
				t.Errorf("error %v, stored %t", err, w.stores(t, id))
			}
		}
	})
}

func TestReadOfLostShardsEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, lost := newWorld(), api.Errorf(api.CodeUnavailable, "lost").Because(api.ReasonIncomplete)
		ctx := WithoutStoring(t.Context(), func(context.Context, []cid.Cid) iter.Seq2[blocks.Block, error] {
			return func(yield func(blocks.Block, error) bool) { yield(nil, lost) }
		})
		if _, err := w.service.GetBlock(ctx, put(w.outside, "outside")); err != nil || Lost(ctx) != nil {
			t.Errorf("a block that bitswap has: %v, %v", err, Lost(ctx))
		}
		began := time.Now()
		if _, err := w.service.GetBlock(ctx, put(w.held, "lost")); !errors.Is(err, lost) || Lost(ctx) == nil || time.Since(began) > minBackoff+lostGrace {
			t.Errorf("after %s: %v, %v", time.Since(began), err, Lost(ctx))
		}
	})
}
