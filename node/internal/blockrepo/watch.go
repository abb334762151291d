package blockrepo

import (
	"context"
	"sync"
	"time"

	ds "github.com/ipfs/go-datastore"
)

// readWatch ends a request one of whose blocks cannot be read here. Kubo takes
// any such block for one that it does not have, and asks other nodes for it,
// without an end.
type readWatch struct {
	cancel context.CancelCauseFunc // the request
	wait   time.Duration           // for others to send the block
	has    func(block ds.Key) bool

	mu     sync.Mutex
	timers map[ds.Key]*time.Timer
}

type readWatchKey struct{}

// Watch makes a request's context one that ends, with the reason, when a block
// could be had neither from the disk nor, within some time, from another node. end
// releases what it holds.
func (g *Store) Watch(ctx context.Context, wait time.Duration) (watched context.Context, end func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	w := &readWatch{cancel: cancel, wait: wait, timers: map[ds.Key]*time.Timer{}, has: func(block ds.Key) bool {
		has, err := g.Has(ctx, block)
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

// readFailed is told of a block that could not be read for whoever has this context.
func readFailed(ctx context.Context, block ds.Key, why error, online bool) {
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
