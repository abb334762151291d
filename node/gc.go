package node

import (
	"context"
	"fmt"
	"time"

	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

const (
	gcLockAttempt = 5 * time.Second // how long one attempt to take the GC lock may block writers
	gcLockTimeout = 2 * time.Minute // how long GC tries to take the lock before it fails
)

// GC removes the blocks that no pin, running fetch, add or MFS entry needs, and calls report, if
// not nil, for each. Writers are blocked for a few seconds per batch of removals. GC fails with
// unavailable if it is held off for two minutes (see HoldOff). Concurrent calls run one at a time.
func (n *Node) GC(ctx context.Context, report func(api.RepoGCKey)) error {
	o, ctx, done, err := n.ops.begin(ctx, "collect garbage")
	if err != nil {
		return err
	}
	defer done()
	if err := o.missingRoot.await(ctx); err != nil {
		return fmt.Errorf("collect garbage: %w", err)
	}
	if report == nil {
		report = func(api.RepoGCKey) {}
	}
	select {
	case n.gc.running <- struct{}{}:
		defer func() { <-n.gc.running }()
	case <-ctx.Done():
		return fmt.Errorf("collect garbage: %w", withCause(ctx, ctx.Err()))
	}
	begun := time.Now()
	removed, total, err := (&gcRun{node: n, open: o, report: report}).sweep(ctx)
	if err == nil {
		many := removed*20 > total || o.needsCompaction.Load()
		if err = o.compact(ctx, many); many {
			o.needsCompaction.Store(err != nil)
		}
	} else if removed > 0 {
		o.needsCompaction.Store(true)
	}
	o.space.Invalidate()
	n.counters.addGCRun(time.Since(begun), err)
	n.gc.recordRun(err)
	if err != nil {
		return fmt.Errorf("collect garbage: %w", withCause(ctx, err))
	}
	return nil
}

// gcRun is the state of one GC call.
type gcRun struct {
	node   *Node
	open   *openNode
	report func(api.RepoGCKey)
	pins   *blockrepo.PinList
	wanted contract.Wanted // from Config.Wanted; may be nil
}

// compact reclaims the disk space of removed blocks. many is true if a large share was removed; the
// Pebble store compacts its packs even otherwise. blockrepo.Store hides this ability from Kubo,
// which would compact while holding its lock.
func (o *openNode) compact(ctx context.Context, many bool) error {
	c, ok := o.store.Datastore.(ds.GCDatastore)
	if !ok || !many && !o.store.SharedLog() {
		return nil
	}
	if many {
		ctx = blockrepo.WithFullCompaction(ctx)
	}
	return o.corrupt.RecordUnreadable(ctx, c.CollectGarbage(ctx))
}
