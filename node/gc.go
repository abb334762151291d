package node

import (
	"context"
	"fmt"
	"time"

	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// GC removes the blocks that no pin, running fetch, add or MFS entry needs, and calls report, if
// not nil, for each. Writers are blocked for less than a second at a time. GC fails with
// unavailable if it is held off for two minutes (see HoldOff). Concurrent calls run one at a time.
func (n *Node) GC(ctx context.Context, report func(api.RepoGCKey)) error {
	return n.collect(ctx, report, nil)
}

// collect is GC. It resumes an interrupted marking unless one of its pins has been removed since. If onStale
// is not nil, it resumes even then, calls onStale, and leaves the blocks of those pins to the next run.
func (n *Node) collect(ctx context.Context, report func(api.RepoGCKey), onStale func()) error {
	o, ctx, done, err := n.ops.begin(ctx, "collect garbage")
	if err != nil {
		return err
	}
	defer done()
	if err := o.missingRoot.await(ctx); err != nil {
		return fmt.Errorf("collect garbage: %w", err)
	}
	if err := o.store.Disks().CheckFiles(ctx); err != nil { // it indexes unknown packs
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
	if err := n.releaseGC(ctx, o); err != nil {
		return fmt.Errorf("collect garbage: %w", err)
	}
	defer n.config.AfterGC()
	begun := time.Now()
	run := &gcRun{node: n, open: o, report: report, marks: newGCMarks(n, o, onStale), markTime: gcMarkTime}
	n.gc.marks = run.marks
	defer func() { n.gc.marks = nil }()
	before, _ := ds.DiskUsage(ctx, o.store.Datastore) // without it, nothing counts as freed
	err = run.sweep(ctx)
	run.marks.close(err == nil)
	if err == nil {
		many := run.removed*20 > run.total || o.needsCompaction.Load()
		if err = o.compact(ctx, many); many {
			o.needsCompaction.Store(err != nil)
		}
	} else if run.removed > 0 {
		o.needsCompaction.Store(true)
	}
	o.space.Invalidate()
	n.counters.addGCRun(time.Since(begun), err)
	after, failed := ds.DiskUsage(ctx, o.store.Datastore)
	if failed != nil {
		after = before
	}
	n.gc.recordRun(api.GCOutcome{Freed: before - min(before, after), Kept: run.kept.list()}, err)
	if len(run.kept.leased) > 0 {
		n.gc.noteKept()
	}
	if err != nil {
		return fmt.Errorf("collect garbage: %w", withCause(ctx, err))
	}
	return nil
}

// compact reclaims the disk space of removed blocks. many means that a large share was removed;
// otherwise only the Pebble store's pack files are compacted. blockrepo.Store hides CollectGarbage
// from Kubo, which would call it while holding its GC lock.
func (o *openNode) compact(ctx context.Context, many bool) error {
	c, ok := o.store.Datastore.(ds.GCDatastore)
	if !ok || !many && !o.store.SharedLog() {
		return nil
	}
	if many {
		ctx = blockrepo.WithFullCompaction(ctx)
	}
	if o.store.Short(ctx) {
		return o.corrupt.RecordUnreadable(ctx, o.store.FreeSpace(ctx))
	}
	return o.corrupt.RecordNewUnreadable(ctx, c.CollectGarbage(ctx))
}
