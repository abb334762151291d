package peerfetch

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	pinBlocks = 100
	blockTime = 100 * time.Millisecond // of a usual origin
	pinTime   = pinBlocks * blockTime
)

// fakeHolder fetches the blocks of one pin in order, as a node does.
type fakeHolder struct {
	start    time.Duration // when its fetch begins
	latency  time.Duration // of each direction of its calls
	rate     uint64
	cutOff   bool          // it cannot reach the origin
	endAfter time.Duration // when its fetch fails; 0: never
	killed   bool          // calls fail after that
	frozen   bool          // calls hang after that
	older    bool          // it neither asks nor answers

	group     *fakeGroup
	downloads *Downloads
	has       atomic.Int64
	ended     atomic.Bool
	took      time.Duration
}

type fakeGroup struct {
	holders   map[peer.ID]*fakeHolder
	content   []blocks.Block
	blockTime time.Duration
	sent      atomic.Int64 // by the origin
}

func (h *fakeHolder) ask(ctx context.Context, id peer.ID, query api.FetchQuery) (api.FetchState, error) {
	time.Sleep(h.latency)
	defer time.Sleep(h.latency)
	other := h.group.holders[id]
	switch {
	case h.older || other.older || other.killed && other.ended.Load():
		return api.FetchState{}, errors.New("refused")
	case other.frozen && other.ended.Load():
		<-ctx.Done()
		return api.FetchState{}, ctx.Err()
	}
	state, running := other.downloads.State(query)
	if !running && other.has.Load() == pinBlocks {
		state.Stage = api.FetchComplete
	}
	return state, nil
}

func (h *fakeHolder) Prefetch(ctx context.Context, from peer.ID, _ []api.Cid, stop <-chan struct{}) error {
	_, err := h.Finish(ctx, from, stop)
	return err
}

func (h *fakeHolder) Finish(_ context.Context, from peer.ID, stop <-chan struct{}) (bool, error) {
	time.Sleep(2 * h.latency)
	if other := h.group.holders[from]; other.frozen && other.ended.Load() {
		<-stop
	} else {
		h.has.Store(max(h.has.Load(), other.has.Load()))
	}
	return h.has.Load() == pinBlocks, nil
}

// bitswap gets blocks from the origin or, if that is out of reach, from a holder that is ahead.
func (h *fakeHolder) bitswap(ctx context.Context, d *Download) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() { d.AwaitBetter(ctx); cancel() }()
	for h.has.Load() < pinBlocks && backoff.Sleep(ctx, h.group.blockTime) {
		next, available := h.has.Load(), !h.cutOff
		if available {
			h.group.sent.Add(1)
		}
		for _, other := range h.group.holders {
			available = available || other.has.Load() > next
		}
		if available {
			h.has.Add(1)
			d.Stored(h.group.content[next:next+1], !h.cutOff)
		}
	}
}

// runHolders returns the number of blocks that the origin sent. The holders' IDs are in their order.
func runHolders(t *testing.T, blockTime time.Duration, holders ...*fakeHolder) int64 {
	g, began := &fakeGroup{holders: map[peer.ID]*fakeHolder{}, blockTime: blockTime}, time.Now()
	g.content, _ = makeBlocks(pinBlocks)
	var ids []peer.ID
	for i, h := range holders {
		ids = append(ids, peer.ID(fmt.Sprint(100+i)))
		g.holders[ids[i]], h.group, h.downloads = h, g, NewDownloads(NewMembers(new(fakeMembers).ask, nil, nil), h.ask, h.rate)
	}
	var fetches sync.WaitGroup
	for id, h := range g.holders {
		fetches.Go(func() {
			time.Sleep(h.start)
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			if h.endAfter > 0 {
				time.AfterFunc(h.endAfter, func() { h.ended.Store(true); cancel() })
			}
			d := h.downloads.Begin(api.NewCid(g.content[0].Cid()), api.ModeRecursive, id, ids, true)
			defer d.End()
			for h.has.Load() < pinBlocks && d.Copy(ctx, h) == nil {
				h.bitswap(ctx, d)
			}
			h.took = time.Since(began) - h.start
		})
	}
	fetches.Wait()
	return g.sent.Load()
}

func TestSharedDownload(t *testing.T) {
	const later, second = 50 * time.Millisecond, time.Second
	for name, c := range map[string]struct {
		holders   []*fakeHolder
		blockTime time.Duration
		sent      int64         // at most
		delay     time.Duration // the most that a fetch may take longer than one download
	}{
		"together":          {[]*fakeHolder{{}, {}, {}}, blockTime, 100, second / 4},
		"small pin":         {[]*fakeHolder{{}, {}}, 100 * time.Microsecond, 100, 10 * time.Millisecond},
		"groups":            {[]*fakeHolder{{}, {}, {}, {}, {}, {}, {}}, blockTime, 200, second / 4},
		"queued":            {[]*fakeHolder{{start: pinTime / 2}, {start: 2 * pinTime}, {}}, blockTime, 100, 0},
		"older":             {[]*fakeHolder{{older: true}, {}, {}}, blockTime, 200, second / 4},
		"full":              {[]*fakeHolder{{endAfter: pinTime / 2}, {start: later}, {start: later}}, blockTime, 100, second / 2},
		"killed":            {[]*fakeHolder{{endAfter: pinTime / 2, killed: true}, {start: later}, {start: later}}, blockTime, 102, second},
		"frozen":            {[]*fakeHolder{{endAfter: pinTime / 2, frozen: true}, {start: later}, {start: later}}, blockTime, 102, 3 * second},
		"frozen in a copy":  {[]*fakeHolder{{endAfter: 450 * time.Millisecond, frozen: true}, {start: later, latency: blockTime}}, blockTime, 104, 5 * second},
		"one delegate":      {[]*fakeHolder{{cutOff: true}, {start: later, cutOff: true}, {start: later, cutOff: true}, {start: later}}, blockTime, 100, 4 * second},
		"slow origin":       {[]*fakeHolder{{}, {}, {}}, 2 * second, 100, second},
		"very slow origin":  {[]*fakeHolder{{}, {}, {}}, 10 * second, 104, 4 * second},
		"lower rate limit":  {[]*fakeHolder{{rate: 1}, {start: later}}, blockTime, 110, second / 4},
		"equal rate limits": {[]*fakeHolder{{rate: 1}, {rate: 1}}, blockTime, 100, second / 4},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if sent := runHolders(t, c.blockTime, c.holders...); sent > c.sent {
					t.Errorf("the origin sent %d blocks, want at most %d", sent, c.sent)
				}
				for i, h := range c.holders {
					if h.endAfter == 0 && (h.has.Load() != pinBlocks || h.took > pinBlocks*c.blockTime+c.delay) {
						t.Errorf("holder %d has %d blocks after %s", i, h.has.Load(), h.took)
					}
					if name == "lower rate limit" && i == 1 && h.took != pinTime {
						t.Errorf("the holder without a limit waited for the other, and took %s", h.took)
					}
				}
			})
		})
	}
}

// Whatever the order of their calls, holders that begin together choose one downloader.
func TestOneDownloader(t *testing.T) {
	for seed := range uint64(100) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			holders := make([]*fakeHolder, 2+random.IntN(groupSize-1))
			for i := range holders {
				holders[i] = &fakeHolder{start: time.Duration(random.IntN(20e6)), latency: time.Duration(random.IntN(20e6))}
			}
			if sent := runHolders(t, 5*time.Millisecond, holders...); sent != pinBlocks {
				t.Errorf("seed %d: the origin sent %d blocks", seed, sent)
			}
		})
	}
}

func TestStateMayWaitBehindBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, cids := makeBlocks(1)
		m := NewMembers(new(fakeMembers).ask, nil, nil)
		late := func(ctx context.Context, id peer.ID, _ api.FetchQuery) (api.FetchState, error) {
			for range 6 {
				time.Sleep(stateTimeout / 2)
				m.recordBlock(id, m.linkTo(id), 1)
			}
			return api.FetchState{}, ctx.Err()
		}
		d := NewDownloads(m, late, 0).Begin(api.NewCid(cids[0]), api.ModeRecursive, "self", nil, false)
		if _, answered := d.askOne(t.Context(), "other", 0, 0); !answered || m.avoids("other") {
			t.Error("a holder that sends blocks counts as failed")
		}
	})
}

func TestListOfStoredBlocks(t *testing.T) {
	all, cids := makeBlocks(3 * listedBlocks)
	d := NewDownloads(nil, nil, 0).Begin(api.NewCid(cids[0]), api.ModeRecursive, "self", nil, false)
	d.enter(api.FetchStarting)
	for batch := range slices.Chunk(all, 64) {
		d.Stored(batch, true)
	}
	end := uint64(len(all))
	for offset, want := range map[uint64][2]uint64{0: {listedBlocks, listedBlocks + 10}, end - 3: {end - 3, end}, end: {end, end},
		end + 1: {listedBlocks, listedBlocks + 10}} {
		got, next := d.list(offset, 10)
		if next != want[1] || !slices.EqualFunc(got, all[want[0]:want[1]], func(c api.Cid, b blocks.Block) bool { return c.Cid == b.Cid() }) {
			t.Errorf("from %d: %d blocks up to %d, want %v", offset, len(got), next, want)
		}
	}
}
