package confirm

import (
	"context"
	"slices"
	"strconv"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/reuse"
)

// holder has every pin, in the same state.
type holder struct {
	status           api.TrackerStatus
	readTime         time.Duration
	corrupt          bool
	readErr          error
	reads, recovered atomic.Int32
}

func (h *holder) Get(c cid.Cid) (api.Pin, bool, error) { return api.Pin{Cid: api.NewCid(c)}, true, nil }

func (h *holder) Status(cid.Cid) (api.PinInfoShort, bool, error) {
	return api.PinInfoShort{Status: h.status}, true, nil
}

func (h *holder) Recover(cid.Cid) (bool, error) {
	h.recovered.Add(1)
	return true, nil
}

func (h *holder) Check(ctx context.Context, pin api.Pin, _ uint64, pace func(context.Context, int, uint64) error) (cid.Cid, error) {
	h.reads.Add(1)
	for range h.readTime / readSlice {
		time.Sleep(readSlice)
		if err := pace(ctx, 1, 1); err != nil {
			return cid.Undef, err
		}
	}
	if h.corrupt {
		return pin.Cid.Cid, nil
	}
	return cid.Undef, h.readErr
}

// start returns a function that asks the holder about its n-th pin.
func (h *holder) start(t *testing.T) func(n int, revision uint64) bool {
	hasher, ended := NewHasher(h, h, h), make(chan error)
	go func() { ended <- hasher.Run(t.Context()) }()
	t.Cleanup(func() { <-ended })
	return func(n int, revision uint64) bool {
		intact, err := hasher.Confirm(t.Context(), reuse.PinRevision{Cid: api.NewCid(blocks.NewBlock([]byte(strconv.Itoa(n))).Cid()), Revision: revision})
		if err != nil {
			t.Fatal(err)
		}
		return intact
	}
}

// INV-INTACT
func TestOnlyAnIntactCopyIsConfirmed(t *testing.T) {
	for name, h := range map[string]*holder{
		"intact":     {status: api.StatusPinned},
		"corrupt":    {status: api.StatusPinned, corrupt: true},
		"unreadable": {status: api.StatusPinned, readErr: syscall.EMFILE},
		"fetching":   {status: api.StatusPinning},
	} {
		synctest.Test(t, func(t *testing.T) {
			if got := h.start(t)(0, 1); got != (name == "intact") || h.corrupt != (h.recovered.Load() == 1) {
				t.Errorf("%s: confirmed %t after %d repairs", name, got, h.recovered.Load())
			}
		})
	}
}

func TestLargePinIsReadOncePerRevision(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &holder{status: api.StatusPinned, readTime: time.Minute}
		confirm := h.start(t)
		for revision := range uint64(2) {
			began := time.Now()
			if first, second := confirm(0, revision), confirm(0, revision); first || second || time.Since(began) != answerWait {
				t.Fatalf("during the read: %t and %t after %s", first, second, time.Since(began))
			}
			time.Sleep(2 * h.readTime)
			if !confirm(0, revision) || !confirm(0, 0) || h.reads.Load() != int32(revision+1) {
				t.Fatalf("revision %d is not confirmed after one read; there were %d", revision, h.reads.Load())
			}
		}
	})
}

func TestFullQueueDelaysNoRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &holder{status: api.StatusPinned, readTime: time.Hour}
		confirm := h.start(t)
		for n := range readers + maxQueued {
			confirm(n, 1)
		}
		if began := time.Now(); confirm(-1, 1) || time.Since(began) > 0 || h.reads.Load() != readers {
			t.Errorf("the request took %s, beside %d reads", time.Since(began), h.reads.Load())
		}
	})
}

func TestMinimum(t *testing.T) {
	for _, test := range []struct {
		answers string // of the holders: yes, no, error, down, and an old release that has pinned it or is fetching it
		minimum int
		want    bool
		asked   int32
	}{
		{"yyy", 2, true, 3}, {"nyy", 2, true, 3}, {"yne", 2, false, 3}, {"ny", 2, false, 1},
		{"py", 2, true, 2}, {"nf", 1, false, 2}, {"yd", 2, false, 0}, {"dy", 1, true, 1}, {"y", 3, true, 1},
		{"yned", 1, true, 3},
	} {
		pin, up, asked := api.Pin{PinOptions: api.PinOptions{ReplicationFactorMin: test.minimum}}, []peer.ID{"no holder"}, new(atomic.Int32)
		for i, answer := range test.answers {
			if pin.Allocations = append(pin.Allocations, peer.ID(strconv.Itoa(i))); answer != 'd' {
				up = append(up, pin.Allocations[i])
			}
		}
		answerOf := func(id peer.ID) byte { return test.answers[slices.Index(pin.Allocations, id)] }
		old := api.Errorf(api.CodeUnsupported, "no such method")
		remote := Remote{
			Confirm: func(_ context.Context, id peer.ID, _ reuse.PinRevision) (bool, error) {
				asked.Add(1)
				return answerOf(id) == 'y', map[byte]error{'e': api.ErrUnavailable, 'p': old, 'f': old}[answerOf(id)]
			},
			Status: func(_ context.Context, id peer.ID, _ api.Cid) (info api.PinInfo, _ error) {
				if info.Status = api.StatusPinned; answerOf(id) == 'f' {
					info.Status = api.StatusPinning
				}
				return info, nil
			},
		}
		got := remote.Minimum(t.Context(), pin, up)
		if got != test.want || asked.Load() != test.asked {
			t.Errorf("%+v: %t after %d calls", test, got, asked.Load())
		}
	}
}
