package confirm

import (
	"context"
	"fmt"
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/reuse"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

const (
	// readers is how many pins are read at once. With two, a very large pin does not delay all others.
	readers   = 2
	maxQueued = 256
	// maxResults is how many intact pins are remembered for the peers that ask again.
	maxResults = 1 << 14
	// answerWait is how long the request that queues a pin waits for its result.
	answerWait = time.Second
	// readSlice is how long a reader works on a pin before it pauses for as long.
	readSlice = 250 * time.Millisecond
)

// Pinset is this peer's copy of the pinset.
type Pinset interface {
	Get(cid.Cid) (api.Pin, bool, error)
}

// Tracker is this peer's pintracker.Tracker.
type Tracker interface {
	Status(cid.Cid) (api.PinInfoShort, bool, error)
	Recover(cid.Cid) (bool, error)
}

// Node is this peer's IPFS node; see pintracker.Repository.
type Node interface {
	Check(ctx context.Context, pin api.Pin, from uint64, pace func(context.Context, int, uint64) error) (missing cid.Cid, err error)
}

// Hasher hashes this peer's copies at the request of other peers.
type Hasher struct {
	pinset  Pinset
	tracker Tracker
	node    Node
	queue   chan job
	intact  *lru.Cache[api.Cid, uint64] // the revision for which each pin was hashed

	mu   sync.Mutex
	busy map[api.Cid]bool // queued or being read
}

type job struct {
	reuse.PinRevision
	stored api.Pin
	done   chan struct{}
}

// NewHasher returns a Hasher. Run starts it.
func NewHasher(pinset Pinset, tracker Tracker, node Node) *Hasher {
	intact, _ := lru.New[api.Cid, uint64](maxResults) // fails only for a size below 1
	return &Hasher{pinset: pinset, tracker: tracker, node: node, queue: make(chan job, maxQueued), intact: intact, busy: map[api.Cid]bool{}}
}

// Confirm reports whether this peer keeps a pin and has found it intact since the revision of the request. If it has
// not read the pin yet it starts to, and continues after the call has returned.
func (h *Hasher) Confirm(ctx context.Context, r reuse.PinRevision) (bool, error) {
	pin, exists, err := h.pinset.Get(r.Cid.Cid)
	if err != nil || !exists {
		return false, err
	}
	status, _, err := h.tracker.Status(r.Cid.Cid)
	if err != nil || !pin.KeptBy(status) {
		return false, err
	}
	stored := pin.Stored()
	if status.Status != api.StatusPinned { // the content is too large, so only shallow copies are kept
		if len(status.Shallow) == 0 {
			return true, nil
		}
		stored.Mode = deepest(status.Shallow)
	}
	if j := (job{r, stored, make(chan struct{})}); h.enqueue(j) {
		select {
		case <-j.done:
		case <-time.After(answerWait):
		case <-ctx.Done():
		}
	}
	return h.isIntact(r), nil
}

func deepest(copies []api.ShallowCopy) api.PinMode {
	mode := api.ModeDirect
	for _, c := range copies {
		if c.Mode.Covers(mode) {
			mode = c.Mode
		}
	}
	return mode
}

func (h *Hasher) isIntact(r reuse.PinRevision) bool {
	revision, found := h.intact.Get(r.Cid)
	return found && revision >= r.Revision
}

// enqueue reports false if the job is not needed, or there is no room for it.
func (h *Hasher) enqueue(j job) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.busy[j.Cid] || h.isIntact(j.PinRevision) {
		return false
	}
	select {
	case h.queue <- j:
		h.busy[j.Cid] = true
		return true
	default:
		return false
	}
}

// Run reads the requested pins until ctx is done, and then returns nil.
func (h *Hasher) Run(ctx context.Context) error {
	var running sync.WaitGroup
	for range readers {
		running.Go(func() {
			for {
				select {
				case j := <-h.queue:
					worker.Report(ctx, h.hash(ctx, j))
				case <-ctx.Done():
					return
				}
			}
		})
	}
	running.Wait()
	return nil
}

// hash reads a pin. If that is incomplete, the tracker repairs it, at the latest from the peer that has asked.
func (h *Hasher) hash(ctx context.Context, j job) error {
	defer func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		delete(h.busy, j.Cid)
		close(j.done)
	}()
	resumed := time.Now()
	missing, err := h.node.Check(ctx, j.stored, 0, func(ctx context.Context, _ int, _ uint64) error {
		if time.Since(resumed) >= readSlice {
			backoff.Sleep(ctx, readSlice)
			resumed = time.Now()
		}
		return ctx.Err()
	})
	switch {
	case missing.Defined(), api.CodeOf(err) == api.CodeInvalid:
		_, err = h.tracker.Recover(j.Cid.Cid)
	case err == nil:
		h.intact.Add(j.Cid, j.Revision)
	}
	if err != nil {
		return fmt.Errorf("verify %s, which another peer waits to drop: %w", j.Cid, err)
	}
	return nil
}
