package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
	"github.com/holdfast-ipfs/holdfast/node/internal/gc/gclock"
	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
)

// A writer waits for gcLockAttempt, gcMarkTime and half of gcMarkTime for removals: 850 ms.
const (
	gcLockAttempt     = 250 * time.Millisecond // how long one attempt to take the GC lock may block writers
	gcLongLockAttempt = 5 * time.Second        // the same if writers never pause; see gclock.Lock.ExcludeBriefly
	gcLockTimeout     = 2 * time.Minute        // how long GC tries to take the lock before it fails

	// gcMarkTime is how long GC marks new roots under the lock, before it releases that and catches up.
	gcMarkTime = 400 * time.Millisecond
	// That time doubles after gcMarkAttempts failures in a row, as with a slow leader. Above gcMaxMarkTime GC fails.
	gcMarkAttempts = 4
	gcMaxMarkTime  = 30 * time.Second

	// gcUpdateInterval is the age at which the marks are updated without the lock, so that the changes stay few.
	gcUpdateInterval = 10 * time.Second
)

// gcBatchSize is how many unmarked blocks GC gathers before it removes them. They take 7 MB.
const gcBatchSize = 1 << 16

// gcRun is the state of one GC call.
type gcRun struct {
	node   *Node
	open   *openNode
	report func(api.RepoGCKey)
	marks  *gcMarks
	kept   keptBlocks

	removed, total int           // blocks
	markTime       time.Duration // gcMarkTime, or a multiple
	held           time.Duration // how long the run has held the lock in all
	pauseUntil     time.Time     // before which it does not take the lock again
	caughtUp       time.Time     // when catchUp last ended
	fellBack       bool          // to gcLongLockAttempt
}

// unmarkedBlock is a block that GC removes unless a new root leads to it.
type unmarkedBlock struct {
	cid  cid.Cid
	size int
	lost bool // recorded as corrupt, and not stored
}

// sweep marks, and removes the unmarked blocks in batches. It removes nothing unless marking succeeded.
func (g *gcRun) sweep(ctx context.Context) error {
	if err := g.open.store.Disks().FindOnlyCopies(ctx); err != nil { // first, because marking stops at a lost block
		return err
	}
	if err := g.marks.markAll(ctx); err != nil {
		return g.marks.explain(ctx, err)
	}
	marked := time.Now()
	if err := g.node.leases.AwaitExpiry(ctx); err != nil {
		return err
	}
	g.node.gc.leaseWait.Add(int64(time.Since(marked)))
	var batch []unmarkedBlock
	for block, err := range g.unmarked(ctx) {
		if batch = append(batch, block); err == nil && len(batch) >= g.node.gc.batchSize {
			batch, err = nil, g.removeBatch(ctx, batch)
		}
		if err != nil {
			return err
		}
	}
	return cmp.Or(g.removeBatch(ctx, batch), ctx.Err())
}

// unmarked yields the unmarked blocks, and then the unmarked corrupt ones, which the store does not list if
// they are lost. The caller must stop at an error.
func (g *gcRun) unmarked(ctx context.Context) iter.Seq2[unmarkedBlock, error] {
	const between = 1024 // blocks between two looks at the clock
	return func(yield func(unmarkedBlock, error) bool) {
		offer := func(block unmarkedBlock) bool {
			if pinned, err := g.marks.pinned.Has(block.cid); pinned || err != nil {
				return err == nil || yield(block, err)
			}
			if !block.lost {
				block.size, _ = g.open.store.Datastore.GetSize(ctx, blockrepo.Key(block.cid)) // may fail for a corrupt block
			}
			marked, err := g.isMarkedLately(block)
			return err == nil && marked || yield(block, err)
		}
		for c, err := range g.open.blocks(ctx) {
			if g.total++; err == nil && g.total%between == 0 && g.behind() && time.Since(g.caughtUp) >= gcUpdateInterval {
				if err := g.catchUp(ctx); err != nil { // the next marking continues it, and must succeed before any removal
					g.node.logger.Debug("GC postponed the marking of new pins", "err", err)
				}
			}
			if err != nil {
				yield(unmarkedBlock{}, err)
				return
			}
			if !offer(unmarkedBlock{cid: c}) {
				return
			}
		}
		for _, c := range g.open.corrupt.List() {
			if !offer(unmarkedBlock{cid: c, lost: true}) {
				return
			}
		}
	}
}

// emptyDirectoryBytes is the size of the first MFS root, which every repository has.
const emptyDirectoryBytes = 4

// isMarkedLately reports whether a later pin or a DAG that may be incomplete has a block, and counts the latter as kept.
// It rarely reads the disk.
func (g *gcRun) isMarkedLately(b unmarkedBlock) (bool, error) {
	if added, err := g.marks.added.Has(b.cid); added || err != nil {
		return added, err
	}
	partial, err := g.marks.partial.Has(b.cid)
	if partial && b.size > emptyDirectoryBytes && b.cid != g.open.marker {
		g.kept.addUnfinished(b.size)
	}
	return partial, err
}

func (g *gcRun) behind() bool { return time.Since(g.marks.updated) >= gcUpdateInterval }

// catchUp marks new roots concurrently with writers.
func (g *gcRun) catchUp(ctx context.Context) error {
	err := g.marks.update(ctx, false)
	g.caughtUp = time.Now()
	return g.marks.explain(ctx, err)
}

var errMarkTime = api.Errorf(api.CodeUnavailable, "the pins change faster than they can be marked; try again later")

// removeBatch removes those blocks that no new root leads to, and takes the GC lock as often as that needs.
func (g *gcRun) removeBatch(ctx context.Context, batch []unmarkedBlock) error {
	for failures := 0; len(batch) > 0; {
		err := gclock.Sleep(ctx, time.Until(g.pauseUntil))
		// Marks move to the disk only without the lock, so a long series of removals must catch up too.
		if err == nil && (failures > 0 || g.behind() || g.marks.added.MemoryFull() || g.marks.partial.MemoryFull()) {
			err = g.catchUp(ctx)
		}
		if err != nil {
			return err
		}
		var current bool
		if batch, current, err = g.removeSome(ctx, batch); err != nil {
			return err
		}
		if failures++; current {
			failures = 0
		} else if failures%gcMarkAttempts == 0 {
			if g.markTime *= 2; g.markTime > gcMaxMarkTime {
				return errMarkTime
			}
		}
	}
	return nil
}

// removeSome takes the lock once, and returns the rest of batch. current is false if marking took too long.
func (g *gcRun) removeSome(ctx context.Context, batch []unmarkedBlock) (rest []unmarkedBlock, current bool, err error) {
	var results []api.RepoGCKey
	defer func() { // after unlocking, because report may be slow
		for _, key := range results {
			g.report(key)
		}
	}()
	unlock, err := g.lock(ctx)
	if err != nil {
		return nil, false, err
	}
	defer unlock()
	if g.open.store.Disks().Unreported() {
		return nil, false, errOlderDatabase
	}
	locked := time.Now()
	// Check the leases before listing the pins: a lease expires only after its pin has arrived.
	rest = slices.DeleteFunc(batch, func(b unmarkedBlock) bool {
		owner, held := g.node.leases.Holder(dag.Key(b.cid))
		if held {
			g.kept.addLeased(owner, b.size)
		}
		return held
	})
	if current, err = g.markLocked(ctx); current {
		rest, results, err = g.removeUntil(ctx, rest, locked.Add(g.markTime*3/2))
	}
	return rest, current, err
}

// lock blocks writers. In a long run they then have as much time as they waited; a short one pauses less.
func (g *gcRun) lock(ctx context.Context) (unlock func(), err error) {
	asked := time.Now()
	reopen, err := g.node.gcLock.ExcludeBriefly(ctx, &g.fellBack, gcLockAttempt, gcLongLockAttempt, gcLockTimeout)
	if err != nil {
		return nil, err
	}
	begun := time.Now()
	if g.fellBack { // new writers have waited during the attempt too
		begun = begun.Add(-min(begun.Sub(asked), gcLongLockAttempt))
	}
	kubo := g.open.core.Blockstore.GCLock(ctx) // MFS and Kubo's commands use Kubo's lock, not gcLock
	return func() {
		kubo.Unlock(ctx)
		reopen()
		took := time.Since(begun)
		g.held += took
		g.pauseUntil = time.Now().Add(min(took, g.held/8))
	}, nil
}

// markLocked marks the latest roots, and reports whether it finished within markTime.
func (g *gcRun) markLocked(ctx context.Context) (current bool, err error) {
	begun := time.Now()
	limited, cancel := context.WithTimeout(ctx, g.markTime)
	defer cancel()
	err = g.marks.update(limited, true)
	took := time.Since(begun)
	if err != nil && took >= g.markTime { // any other error recurs in catchUp
		return false, ctx.Err()
	}
	if took < g.markTime/4 {
		g.markTime = max(2*took, gcMarkTime)
	}
	err = g.marks.explain(ctx, cmp.Or(err, g.marks.unsure))
	return err == nil, err
}

// removeUntil removes blocks that are still unmarked, and returns those for which there was no time. It
// handles at least one. The caller holds the lock.
func (g *gcRun) removeUntil(ctx context.Context, batch []unmarkedBlock, end time.Time) (rest []unmarkedBlock, results []api.RepoGCKey, err error) {
	for i, b := range batch {
		if i > 0 && time.Now().After(end) {
			return batch[i:], results, err
		}
		marked, failed := g.isMarkedLately(b)
		switch failed = cmp.Or(failed, ctx.Err()); {
		case failed != nil:
			return nil, results, errors.Join(err, failed)
		case marked:
		case b.lost:
			if key := blockrepo.Key(b.cid); g.open.corrupt.Check(key) != nil {
				err = errors.Join(err, g.open.store.Delete(ctx, key))
			}
		default:
			if failed := g.open.remove(ctx, b.cid); failed != nil {
				err = fmt.Errorf("remove block %s: %w", b.cid, failed)
				results = append(results, api.RepoGCKey{Key: api.NewCid(b.cid), Error: failed.Error()})
				continue
			}
			g.removed++
			g.node.counters.addRemoved(b.size)
			results = append(results, api.RepoGCKey{Key: api.NewCid(b.cid), Size: uint64(max(b.size, 0))})
		}
	}
	return nil, results, err
}

// blocks yields the CIDs of all stored blocks, with the raw codec. Unlike Kubo's listing, it
// reports an error that ends the list early.
func (o *openNode) blocks(ctx context.Context) iter.Seq2[cid.Cid, error] {
	return func(yield func(cid.Cid, error) bool) {
		for r, err := range blockrepo.Scan(ctx, o.store, query.Query{Prefix: blockstore.BlockPrefix.String(), KeysOnly: true}) {
			if err := errors.Join(err, ctx.Err()); err != nil {
				yield(cid.Undef, fmt.Errorf("list blocks: %w", err))
				return
			}
			if c, ok := pack.CidOf(ds.RawKey(r.Key)); ok && !yield(c, nil) {
				return
			}
		}
	}
}

// remove deletes a block, even one that Kubo cannot see because it is recorded as corrupt.
func (o *openNode) remove(ctx context.Context, c cid.Cid) error {
	err := o.core.Blockstore.DeleteBlock(ctx, c)
	if err == nil && o.corrupt.Check(blockrepo.Key(c)) != nil {
		err = o.store.Delete(ctx, blockrepo.Key(c))
	}
	return err
}
