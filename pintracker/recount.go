package pintracker

import (
	"context"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

// recounter measures, once, each claimed pin whose size an earlier release recorded. Those releases counted a
// raw block for every link to it. It has its own queue, so that it does not delay the sizes of new claims.
type recounter struct {
	reconciler     *reconciler
	node           Node
	bytesPerSecond int
	queue          chan api.Cid
}

// request queues the pins in infos that need a recount. If the queue is full, a later status request does it.
func (c *recounter) request(infos []api.PinInfo) {
	for i := range infos {
		if infos[i].Recounting {
			select {
			case c.queue <- infos[i].Cid:
			default:
			}
		}
	}
}

// run measures the queued pins until ctx is cancelled.
func (c *recounter) run(ctx context.Context) error {
	for {
		select {
		case id := <-c.queue:
			if err := c.recount(ctx, id); err != nil {
				return err
			}
		case <-ctx.Done():
			return nil
		}
	}
}

func (c *recounter) recount(ctx context.Context, id api.Cid) error {
	r, key := c.reconciler, id.KeyString()
	before, _, err := r.store.Get(key)
	if err != nil || !before.NeedsRecount() {
		return err
	}
	size, intact := c.measure(ctx, atDepth(api.Pin{Cid: id}, before.Mode))
	if !intact {
		r.onRepeated(key) // the scrubber finds and logs the cause
		return nil
	}
	return r.update(func(b *store.Batch) error {
		rec, _, err := r.store.Get(key)
		if err != nil || !rec.NeedsRecount() { // it was fetched again or unpinned meanwhile
			return err
		}
		next := rec
		if next.Distinct = true; size.Blocks > 0 { // an external cluster reports no size
			next.Blocks, next.Bytes = size.Blocks, size.Bytes
			next.Claims.Complete(rec.Mode, size.Blocks, size.Bytes)
		}
		return b.Put(key, &rec, &next)
	})
}

// measure reads the local blocks of pin at a limited rate.
func (c *recounter) measure(ctx context.Context, pin api.Pin) (size api.Amount, intact bool) {
	missing, err := c.node.Check(ctx, pin, 0, func(ctx context.Context, blocks int, bytes uint64) error {
		size = size.Plus(api.Amount{Blocks: uint64(blocks), Bytes: bytes})
		backoff.Sleep(ctx, time.Duration(float64(bytes)/float64(c.bytesPerSecond)*float64(time.Second)))
		return ctx.Err()
	})
	return size, err == nil && !missing.Defined()
}
