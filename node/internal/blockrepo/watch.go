package blockrepo

import (
	"context"
	"sync"
	"time"

	ds "github.com/ipfs/go-datastore"
)

// readWatch cancels a request that needs an unreadable block. Kubo treats such a block as absent
// and would wait for it from other nodes forever.
type readWatch struct {
	cancel context.CancelCauseFunc // cancels the request
	wait   time.Duration           // how long to wait for another node to send the block
	has    func(block ds.Key) bool

	mu     sync.Mutex
	timers map[ds.Key]*time.Timer
}

type readWatchKey struct{}

// Watch returns a context that is cancelled, with the read error as its cause, if a block cannot be
// read from disk and no other node supplies it within wait. Call end to release it.
func (s *Store) Watch(ctx context.Context, wait time.Duration) (watched context.Context, end func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	w := &readWatch{cancel: cancel, wait: wait, timers: map[ds.Key]*time.Timer{}, has: func(block ds.Key) bool {
		has, err := s.Has(ctx, block)
		return err == nil && has
	}}
	return context.WithValue(ctx, readWatchKey{}, w), func() {
		cancel(nil)
		w.mu.Lock()
		defer w.mu.Unlock()
		for _, t := range w.timers {
			t.Stop()
		}
	}
}

// notifyReadWatch reports an unreadable block to the readWatch in ctx, if any.
func notifyReadWatch(ctx context.Context, block ds.Key, why error, online bool) {
	w, ok := ctx.Value(readWatchKey{}).(*readWatch)
	if !ok {
		return
	}
	if !online {
		w.cancel(why)
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.timers[block] == nil && ctx.Err() == nil {
		w.timers[block] = time.AfterFunc(w.wait, func() {
			if !w.has(block) {
				w.cancel(why)
			}
		})
	}
}
