package gclock

import (
	"context"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/storage/bloom"
)

// Written remembers the blocks that adds have written, until the pins that keep them can
// have arrived. A collection leaves these alone, so it need not wait for a moment in which
// nobody adds: on a busy peer there is none. Each takes 2 to 4 bytes, for up to twice as
// long as the longest add. A few other blocks are taken for written as well, by chance.
type Written struct {
	linger time.Duration

	mu     sync.Mutex
	active int       // adds that have not ended
	ended  time.Time // when the last one did
	// An add that has begun in a period has written in that or the next one. The older one
	// ends when all adds have ended that began in it.
	older, newer *period
}

type period struct {
	adds   int // that began in it and have not ended, or a moment ago
	blocks bloom.Set
}

// NewWritten remembers what an add has written for linger longer than that goes on.
func NewWritten(linger time.Duration) *Written {
	return &Written{linger: linger, older: &period{}, newer: &period{}}
}

// Begin begins an add. It may be ended more than once.
func (w *Written) Begin() (end func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.turn()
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
			w.turn()
		})
	})
}

// Settle waits, while nobody adds, until what the last adds have written is forgotten: who
// unpins something right after it was added, and collects garbage, finds it gone.
// Where adds come all the time it gives up after as long as one is remembered.
func (w *Written) Settle(ctx context.Context) error {
	for latest := time.Now().Add(w.linger + time.Second); time.Now().Before(latest); {
		w.mu.Lock()
		rest, done := time.Until(w.ended.Add(w.linger)), w.active > 0 || w.older.adds+w.newer.adds == 0
		w.mu.Unlock()
		if done {
			return ctx.Err()
		}
		if err := Sleep(ctx, max(min(rest, time.Until(latest)), time.Millisecond)); err != nil {
			return err
		}
	}
	return nil
}

// turn begins a new period when nothing that began in the older one goes on.
func (w *Written) turn() {
	if w.older.adds == 0 {
		w.older, w.newer = w.newer, &period{}
	}
	if w.older.adds == 0 {
		w.older = &period{}
	}
}

// Note remembers blocks that are about to be written, by their multihashes.
func (w *Written) Note(hashes ...string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.older.adds+w.newer.adds == 0 {
		return
	}
	if !w.newer.blocks.Whole() {
		w.newer.blocks.Begin(0)
		w.newer.blocks.Complete()
	}
	for _, hash := range hashes {
		w.newer.blocks.Add(hash)
	}
}

// Has says whether an add may have written a block lately; false is certain.
func (w *Written) Has(hash string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range []*period{w.older, w.newer} {
		if p.blocks.Whole() && p.blocks.May(hash) {
			return true
		}
	}
	return false
}
