package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/ipfs/boxo/blockstore"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
	"github.com/holdfast-ipfs/holdfast/node/internal/gc/gclock"
	"github.com/holdfast-ipfs/holdfast/node/internal/gc/mark"
	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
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
	if err := n.recovery.ReleaseGC(time.Now(), func(before time.Time) error { return n.checkRestored(ctx, o, before) }); err != nil {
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
	defer n.config.AfterGC()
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
	wanted contract.Wanted // lists the pins allocated to this peer, pinned yet or not; may be nil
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
	return o.corrupt.RecordUnreadable(ctx, c.CollectGarbage(ctx))
}

// gcBatchSize is how many blocks GC removes while holding the GC lock. A batch takes a few seconds,
// and its CIDs take 7 MB.
const gcBatchSize = 1 << 16

// gcMarks holds the blocks that GC's mark phase found to be in use.
type gcMarks struct {
	pinned  *mark.Set
	partial *mark.Set // extends pinned with DAGs that may be incomplete: MFS, fetches and Config.Wanted
}

type markStore struct{ *openNode }

func (s markStore) Read(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	return s.read(ctx, c)
}

func (s markStore) IsLeaf(ctx context.Context, c cid.Cid) bool {
	return s.store.IsLeaf(ctx, blockrepo.Key(c))
}

// partialStore is the store for DAGs that may be incomplete. A block that never arrived is merely missing.
// One that was lost is an error, because the blocks below it may be here and nowhere else.
type partialStore struct{ markStore }

func (s partialStore) Read(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	block, err := s.read(ctx, c)
	if !blockrepo.IsMissing(err) {
		return block, err
	}
	disks := s.store.Disks()
	if lost, failed := disks.IsLost(blockrepo.Key(c)); failed != nil || !lost {
		return nil, cmp.Or(failed, err)
	}
	if absent := disks.Absent(); len(absent) > 0 {
		return nil, errDisksAbsent(absent)
	}
	return nil, api.Errorf(api.CodeUnavailable, "it was lost with a disk or a pack file, and MFS or an unfinished pin needs it; "+
		"if no peer has it, restore or add the content again, or remove the pin ('cluster-ctl status --filter pin_error') or the MFS entry")
}

// fetchingStore is a partialStore that asks connected nodes for a corrupt or lost block. No tracker replaces
// a block of MFS on a peer that does not hold the tree's pin. It is not used under the GC lock, because it waits.
type fetchingStore struct {
	partialStore
	blocks blockReader
}

func (s fetchingStore) Read(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	block, err := s.partialStore.Read(ctx, c)
	if api.CodeOf(err) != api.CodeUnavailable || len(s.core.PeerHost.Network().Peers()) == 0 {
		return block, err
	}
	data, failed := s.blocks.Block(ctx, c)
	if failed != nil {
		return nil, err
	}
	return blocks.NewBlockWithCid(data, c)
}

func errDisksAbsent(paths []string) error {
	return api.Errorf(api.CodeUnavailable, "MFS or an unfinished pin lacks blocks that may be on a disk that is out of use (%s); "+
		"mount it or, if it is gone, give it up with 'cluster-ctl disks retire --force'", strings.Join(paths, ", "))
}

// mark adds everything reachable from the roots of sources to m.
func (g *gcRun) mark(ctx context.Context, m *mark.Set, sources []rootSource) error {
	for _, roots := range sources {
		err := m.Run(ctx, func(add func(mark.Root) bool) error {
			if err := roots.list(ctx, g.open, add); err != nil {
				return fmt.Errorf("%s: %w", roots.what, err)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// markAll runs the mark phase concurrently with writers. A concurrent unpin can make a block appear
// to be missing, so a missing block is an error only on the second attempt.
func (g *gcRun) markAll(ctx context.Context) (f gcMarks, err error) {
	if g.node.config.Wanted != nil {
		g.wanted = g.node.config.Wanted()
	}
	for range 2 {
		g.pins = g.open.store.ListPins()
		f.pinned = mark.New(markStore{g.open}, nil)
		f.partial = mark.New(fetchingStore{partialStore{markStore{g.open}}, g.node.blockReader}, f.pinned)
		var missing *mark.MissingBlockError
		if err = g.mark(ctx, f.pinned, g.pinnedSources()); err == nil {
			return f, g.markError(ctx, g.mark(ctx, f.partial, g.partialSources()))
		} else if !errors.As(err, &missing) {
			break
		}
	}
	return f, g.markError(ctx, err)
}

// markPartialAgain extends the marks of the DAGs that may be incomplete. It fails if one lacks a block
// while a disk is absent and not indexed, because that block may be there and link to blocks on the other disks.
func (g *gcRun) markPartialAgain(ctx context.Context, partial *mark.Set) (*mark.Set, error) {
	disks := g.open.store.Disks()
	losses, absent := disks.Losses(), disks.Unindexed()
	kept := mark.New(partialStore{markStore{g.open}}, partial)
	switch err := g.mark(ctx, kept, append([]rootSource{{"list recent adds", g.addedRoots}}, g.partialSources()...)); {
	case err != nil || !kept.Incomplete():
		return kept, err
	case len(absent) > 0:
		return nil, errDisksAbsent(absent)
	case disks.Losses() != losses:
		return nil, errDiskLost
	}
	return kept, nil
}

// markError wraps an error of the mark phase. If a block is missing, it records the block for
// repair, which works even on a full disk. GC cannot proceed until then.
func (g *gcRun) markError(ctx context.Context, err error) error {
	var missing *mark.MissingBlockError
	if errors.As(err, &missing) {
		err = errors.Join(err, g.open.corrupt.RecordMissing(ctx, blockrepo.Key(missing.Cid)))
	}
	if err != nil {
		return fmt.Errorf("stopped because the blocks in use cannot be determined: %w", err)
	}
	return nil
}

// sweep marks, removes the unmarked blocks, and returns how many it removed out of how many. It
// removes them in batches under the GC lock, and after each batch lets writers run for as long as
// the batch took. It removes nothing unless marking succeeded.
func (g *gcRun) sweep(ctx context.Context) (removed, total int, err error) {
	if err := g.open.store.Disks().FindOnlyCopies(ctx); err != nil { // first, because marking stops at a lost block
		return 0, 0, err
	}
	found, err := g.markAll(ctx)
	defer g.pins.Close()
	if err == nil {
		err = g.node.recentWrites.AwaitExpiry(ctx)
	}
	if err != nil {
		return 0, 0, err
	}
	var garbage []cid.Cid
	for c, err := range g.open.blocks(ctx) {
		if err != nil {
			return removed, total, err
		}
		total++
		if found.partial.Has(c) {
			continue
		}
		if garbage = append(garbage, c); len(garbage) < g.node.gc.batchSize {
			continue
		}
		begun := time.Now()
		n, err := g.removeBatch(ctx, found, garbage)
		removed, garbage = removed+n, nil
		if err = errors.Join(err, gclock.Sleep(ctx, time.Since(begun))); err != nil {
			return removed, total, err
		}
	}
	if len(garbage) == 0 && len(g.open.corrupt.List()) == 0 {
		return removed, total, ctx.Err()
	}
	n, err := g.removeBatch(ctx, found, garbage)
	return removed + n, total, err
}

// removeBatch takes the GC lock, marks the roots added since markAll, and removes the blocks in
// garbage that are still unmarked.
func (g *gcRun) removeBatch(ctx context.Context, found gcMarks, garbage []cid.Cid) (removed int, err error) {
	var results []api.RepoGCKey
	defer func() { // after unlocking, because report may be slow
		for _, key := range results {
			g.report(key)
		}
	}()
	o := g.open
	reopen, err := g.node.gcLock.Exclude(ctx, gcLockAttempt, gcLockTimeout)
	if err != nil {
		return 0, err
	}
	defer reopen()
	// MFS and Kubo's commands use Kubo's lock, not gcLock.
	defer o.core.Blockstore.GCLock(ctx).Unlock(ctx)
	// Check recent writes before listing the pins: a block expires from recentWrites only after its pin
	// has arrived.
	garbage = slices.DeleteFunc(garbage, func(c cid.Cid) bool { return g.node.recentWrites.Has(dag.Key(c)) })
	if err := g.mark(ctx, found.pinned, g.pinnedSources()); err != nil { // pins added since the last listing
		return 0, g.markError(ctx, err)
	}
	kept, err := g.markPartialAgain(ctx, found.partial)
	if err != nil {
		return 0, g.markError(ctx, err)
	}
	for _, c := range garbage {
		if kept.Has(c) {
			continue
		}
		if ctx.Err() != nil {
			break
		}
		size, _ := o.store.Datastore.GetSize(ctx, blockrepo.Key(c)) // may fail for a corrupt block
		if failed := o.remove(ctx, c); failed != nil {
			err = fmt.Errorf("remove block %s: %w", c, failed)
			results = append(results, api.RepoGCKey{Key: api.NewCid(c), Error: failed.Error()})
			continue
		}
		removed++
		g.node.counters.addRemoved(size)
		results = append(results, api.RepoGCKey{Key: api.NewCid(c), Size: uint64(max(size, 0))})
	}
	for _, c := range o.corrupt.List() { // also drop unneeded corrupt blocks; lost ones are not in the store's listing
		if !kept.Has(c) && !g.node.recentWrites.Has(dag.Key(c)) {
			err = errors.Join(err, o.store.Delete(ctx, blockrepo.Key(c)))
		}
	}
	return removed, errors.Join(err, ctx.Err())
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
