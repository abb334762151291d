package scrub

import (
	"context"
	"log/slog"
	"strconv"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// holed is a peer with one pin that lacks some blocks. A block that a check finds missing is
// fetched shortly after.
type holed struct {
	*peer
	scrubber *Scrubber
	missing  map[int]bool // by position
	found    int
	spoils   bool // the disk loses refetched blocks again
	fetches  int
	nodeErr  error // returned by the node for a while after each fetch
	failing  atomic.Bool
}

func (h *holed) Kept(ctx context.Context, cids []cid.Cid) ([]bool, error) {
	if h.failing.Load() {
		return nil, h.nodeErr
	}
	return h.peer.Kept(ctx, cids)
}

func (h *holed) Check(ctx context.Context, _ api.Pin, from uint64, pace func(context.Context, int, uint64) error) (cid.Cid, error) {
	for i := int(from); i < h.blocks; i++ {
		if h.missing[i] {
			h.found = i
			return nthCid(i), nil
		}
		if err := pace(ctx, 1, h.blockBytes); err != nil {
			return cid.Undef, err
		}
		h.mu.Lock()
		h.reads["blocks"]++
		h.mu.Unlock()
	}
	return cid.Undef, nil
}

func (h *holed) MarkLost(key string, _ int64, _ error) (bool, error) {
	h.fetches++
	time.AfterFunc(time.Second, func() {
		if !h.spoils {
			delete(h.missing, h.found)
		}
		if h.nodeErr != nil {
			h.failing.Store(true)
			time.AfterFunc(5*time.Second, func() { h.failing.Store(false) })
		}
		h.scrubber.Repaired(key)
	})
	return true, nil
}

// A pin with several missing blocks is complete after one scrub, and no block is read twice.
// Rechecks end on a disk that loses every write. A temporary node error is retried.
func TestSeveralHoles(t *testing.T) {
	const blocks, holes = 3000, 100
	for _, test := range []struct {
		name   string
		spoils bool
		cannot error
	}{{"mended", false, nil}, {"lost again", true, nil}, {"node is away", false, errGone}, {"node cannot tell", false, syscall.EMFILE}} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := &holed{peer: newPeer(1), missing: map[int]bool{}, spoils: test.spoils, nodeErr: test.cannot}
				h.blocks = blocks
				for i := range holes {
					h.missing[i*blocks/holes] = true
				}
				h.scrubber = New(Config{Bytes: backgroundByteRate}, h, h, slog.New(slog.DiscardHandler))
				ctx, cancel := context.WithCancel(t.Context())
				done := make(chan error, 1)
				go func() { done <- h.scrubber.Run(ctx) }()
				control(t, h.scrubber, api.ScrubRequest{Start: true})
				time.Sleep(time.Hour)
				cancel()
				if err := <-done; err != nil {
					t.Error(err)
				}
				if test.spoils {
					if h.fetches > maxHoleRepeats {
						t.Errorf("it was fetched %d times", h.fetches)
					}
				} else if len(h.missing) > 0 || h.reads["blocks"] != blocks {
					t.Errorf("%d holes of %d are left, and %d of %d blocks were read", len(h.missing), holes, h.reads["blocks"], blocks)
				}
			})
		})
	}
}

// No pin is refetched forever, even if more are corrupt than the table holds. Unrepaired entries
// expire after a day.
func TestHolesOfManyPins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h holes
		for n := range maxBackground {
			h.add(strconv.Itoa(n), 7)
		}
		h.add("another", 7)
		if _, useful := h.resumeAt("another"); useful {
			t.Error("a pin that finds no room is looked at again and again")
		}
		if from, useful := h.resumeAt("1"); from != 7 || !useful {
			t.Errorf("one that has a place is looked at from %d on: %v", from, useful)
		}
		time.Sleep(25 * time.Hour)
		h.add("another", 7)
		if from, useful := h.resumeAt("another"); from != 7 || !useful {
			t.Errorf("a day later it is looked at from %d on: %v", from, useful)
		}
		if len(h.at) != 1 {
			t.Errorf("%d are remembered", len(h.at))
		}
	})
}
