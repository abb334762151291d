package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ipfs/boxo/datastore/dshelp"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
	"github.com/ipfs/kubo/core/corerepo"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/dag"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
	"github.com/holdfast-ipfs/holdfast/node/internal/gc/mark"
)

const (
	gcLockAttempt = 5 * time.Second // how long one attempt to take the GC lock may block writers
	gcLockTimeout = 2 * time.Minute // how long GC tries to take the lock before it fails
)

// GC removes the blocks that no pin, running fetch, add or MFS entry needs, and calls report, if
// not nil, for each. Writers are blocked for a few seconds per batch of removals. GC fails with
// unavailable if it is held off for two minutes (see HoldOff). Concurrent calls run one at a time.
func (n *Node) GC(ctx context.Context, report func(api.RepoGCKey)) error {
	o, ctx, done, err := n.begin(ctx, "collect garbage")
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

// rootOf returns the GC root for a pin.
func rootOf(c cid.Cid, mode api.PinMode) mark.Root {
	return mark.Root{Cid: gcRootCid(c, mode != api.ModeDirect), Levels: dag.LevelsOf(mode.MaxDepth())}
}

// unbackedRoots adds the cluster's pins that have no Kubo pin of their own; see unbackedPrefix.
func unbackedRoots(ctx context.Context, o *openNode, add func(mark.Root) bool) error {
	return eachUnbacked(ctx, o.core.Repo.Datastore(), func(c cid.Cid, mode api.PinMode) bool {
		root := rootOf(c, mode)
		root.Complete = true
		return add(root)
	})
}

func eachUnbacked(ctx context.Context, store ds.Datastore, add func(cid.Cid, api.PinMode) bool) error {
	lent, err := store.Query(ctx, query.Query{Prefix: unbackedPrefix.String()})
	if err != nil {
		return err
	}
	defer lent.Close()
	for r := range lent.Next() {
		if r.Error != nil {
			return r.Error
		}
		c, err := cidOfKey(r.Key)
		if err != nil {
			return err
		}
		if !add(c, modeOf(r.Value)) {
			return nil
		}
	}
	return nil
}

// mfsRoots adds the MFS root and the repository's marker block.
func mfsRoots(_ context.Context, o *openNode, add func(mark.Root) bool) error {
	defer o.space.AllowCleanup()()
	files, err := corerepo.BestEffortRoots(o.core)
	if err != nil {
		return err
	}
	for _, c := range files {
		add(mark.Root{Cid: c})
	}
	if o.marker.Defined() {
		add(mark.Root{Cid: o.marker})
	}
	return nil
}

// wantedRoots adds the roots of fetches and the pins of Config.Wanted.
func (g *gcRun) wantedRoots(ctx context.Context, _ *openNode, add func(mark.Root) bool) error {
	for _, c := range g.node.list(time.Now()) {
		add(mark.Root{Cid: c, Wanted: true})
	}
	if g.wanted == nil {
		return nil
	}
	err := g.wanted(ctx, func(p api.Pin) bool {
		root := rootOf(p.Cid.Cid, p.Mode)
		root.Wanted = true
		return add(root) && ctx.Err() == nil
	})
	return errors.Join(err, ctx.Err())
}

func cidOfKey(text string) (cid.Cid, error) {
	raw, err := dshelp.BinaryFromDsKey(ds.RawKey("/" + ds.RawKey(text).BaseNamespace()))
	if err != nil {
		return cid.Undef, fmt.Errorf("decode pin record %s: %w", text, err)
	}
	c, err := cid.Cast(raw)
	if err != nil {
		return cid.Undef, fmt.Errorf("decode pin record %s: %w", text, err)
	}
	return c, nil
}

// RepoSize returns the size of the repository in bytes.
func (n *Node) RepoSize(ctx context.Context) (uint64, error) {
	o, ctx, done, err := n.begin(ctx, "read repository size")
	if err != nil {
		return 0, err
	}
	defer done()
	return o.core.Repo.GetStorageUsage(ctx)
}

// RepoStat returns the repository's size, limit and block count. Counting takes about a second per
// million blocks; RepoSize and Free do not count.
func (n *Node) RepoStat(ctx context.Context) (api.RepoStat, error) {
	o, ctx, done, err := n.begin(ctx, "read repository statistics")
	if err != nil {
		return api.RepoStat{}, err
	}
	defer done()
	size, err := o.core.Repo.GetStorageUsage(ctx)
	if err != nil {
		return api.RepoStat{}, fmt.Errorf("read repository size: %w", withCause(ctx, err))
	}
	stat := api.RepoStat{RepoSize: size, StorageMax: n.config.StorageMax}
	if stat.StorageMax == 0 {
		free, err := o.space.Free(ctx)
		if err != nil {
			return api.RepoStat{}, err
		}
		stat.StorageMax = size + free
	}
	for _, err := range o.blocks(ctx) {
		if err != nil {
			return api.RepoStat{}, withCause(ctx, err)
		}
		stat.NumObjects++
	}
	return stat, nil
}

// Free returns how many bytes of blocks may still be written, given the disk's reserve and
// StorageMax. The value is at most a second old. It fails in the same cases as RepoID.
func (n *Node) Free(ctx context.Context) (uint64, error) {
	o, ctx, done, err := n.begin(ctx, "read free space")
	if err != nil {
		return 0, err
	}
	defer done()
	if err := o.dir.check(); err != nil {
		return 0, err
	}
	return o.space.Free(ctx)
}
