package pintracker

import (
	"context"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
)

// maxBuilding limits the fetches of one namespace that build shards or wait for a build.
const maxBuilding = 4096

// build runs the fetch of a pin whose shards are being built. It ends only after other pins, the shards, have
// been fetched, so it must hold none of their slots and workers.
func (f *fetcher) build(ctx context.Context, o *op, pin api.Pin, holders []peer.AddrInfo, progress func(blocks, bytes uint64)) error {
	waiting, running := f.workers.building.Lease(o.fetch.namespace), f.workers.builders.Lease(o.fetch.namespace)
	defer waiting.Close()
	defer running.Close()
	if waiting.Grow(1) != nil {
		return api.Errorf(api.CodeUnavailable, "too many other pins are waiting for their shards on this peer; this one is retried later")
	}
	f.workers.setBuilding(o.fetch)
	f.wake.wake()
	admitted := false // a build may start again within one fetch
	return f.node.Fetch(ctx, pin, holders, progress, func(ctx context.Context) error {
		for !admitted && running.Grow(1) != nil {
			if o.fetch.progress(0, 0); !backoff.Sleep(ctx, time.Second) {
				return ctx.Err()
			}
		}
		admitted = true
		return nil
	})
}

// setBuilding moves f to stageBuilding.
func (w *workerPool) setBuilding(f *fetch) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.setState(f, stageBuilding, false)
	w.dispatch() // a shallow copy may have had a worker
}

// completeInShards is complete for a pin whose shards have every block. A depth-limited copy may be larger
// than this peer, so it needs only the root here.
func (s *shallowCopies) completeInShards(ctx context.Context, o *op, fetch func(api.Pin) error) error {
	if len(o.rec.Claims.List()) == 0 {
		return nil
	}
	if err := s.completeOne(ctx, o, atDepth(o.pin, api.ModeDirect), o.rec.Claims.Deepest() != "", fetch); err != nil {
		return err
	}
	return s.record(o, func(c *record.Claims) { c.SetInShards(true) })
}

// sizeOf measures a shallow copy that rec lists as complete.
func (s *shallowCopies) sizeOf(ctx context.Context, pin api.Pin, rec record.Record) (size api.Amount, intact bool) {
	if rec.InShards() && pin.Mode != api.ModeDirect && s.measureSharded != nil {
		size, err := s.measureSharded(ctx, pin)
		return size, err == nil
	}
	size, intact, _ = s.measure(ctx, pin, func() {})
	return size, intact
}
