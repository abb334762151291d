package gclock

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/storage/bloom"
)

// RecentWrites remembers the blocks written by adds until their pins have had time to arrive. GC
// skips them, so it need not wait for a moment without adds, which never comes on a busy peer. The
// blocks are kept in Bloom filters, at 2 to 4 bytes each, for up to twice the duration of the
// longest add.
type RecentWrites struct {
	linger time.Duration

	mu     sync.Mutex
	active int       // running adds
	ended  time.Time // when the last add ended
	// An add writes during the generation it started in or the next one. The older generation is
	// dropped once all adds that started in it have expired.
	older, newer *generation
}

type generation struct {
	adds   int // started in this generation, and running or lingering
	blocks bloom.Set
	roots  []cid.Cid
}

// NewRecentWrites returns a set that remembers an add's blocks until linger after it ends.
func NewRecentWrites(linger time.Duration) *RecentWrites {
	return &RecentWrites{linger: linger, older: &generation{}, newer: &generation{}}
}

// Begin registers an add, whose blocks are remembered until linger after end is called. end is idempotent.
func (w *RecentWrites) Begin() (end func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.rotate()
	in := w.newer
	in.adds++
	w.active++
	return sync.OnceFunc(func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.active--
		w.ended = time.Now()
		time.AfterFunc(w.linger, func() {
			w.mu.Lock()
			defer w.mu.Unlock()
			in.adds--
			w.rotate()
		})
	})
}

// AwaitExpiry waits until the blocks of finished adds have expired, so that content that is added,
// unpinned and collected in quick succession is removed. It returns at once while an add is
// running, and waits at most a second longer than linger.
func (w *RecentWrites) AwaitExpiry(ctx context.Context) error {
	for latest := time.Now().Add(w.linger + time.Second); time.Now().Before(latest); {
		w.mu.Lock()
		remaining, done := time.Until(w.ended.Add(w.linger)), w.active > 0 || w.older.adds+w.newer.adds == 0
		w.mu.Unlock()
		if done {
			return ctx.Err()
		}
		if err := Sleep(ctx, max(min(remaining, time.Until(latest)), time.Millisecond)); err != nil {
			return err
		}
	}
	return nil
}

// rotate starts a new generation once all adds of the older one have expired.
func (w *RecentWrites) rotate() {
	if w.older.adds == 0 {
		w.older, w.newer = w.newer, &generation{}
	}
	if w.older.adds == 0 {
		w.older = &generation{}
	}
}

// Add remembers blocks that are about to be written, by multihash.
func (w *RecentWrites) Add(hashes ...string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.older.adds+w.newer.adds == 0 {
		return
	}
	if !w.newer.blocks.IsComplete() {
		w.newer.blocks.Begin(0)
		w.newer.blocks.Complete()
	}
	for _, hash := range hashes {
		w.newer.blocks.Add(hash)
	}
}

// AddRoot remembers a DAG whose local blocks an add uses without writing them.
func (w *RecentWrites) AddRoot(root cid.Cid) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.older.adds+w.newer.adds > 0 {
		w.newer.roots = append(w.newer.roots, root)
	}
}

// Roots returns the remembered DAGs.
func (w *RecentWrites) Roots() []cid.Cid {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Concat(w.older.roots, w.newer.roots)
}

// Has reports whether an add may have written the block recently. There are no false negatives.
func (w *RecentWrites) Has(hash string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range []*generation{w.older, w.newer} {
		if p.blocks.IsComplete() && p.blocks.May(hash) {
			return true
		}
	}
	return false
}
