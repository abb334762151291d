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
	gcPatience = 5 * time.Second // how long one attempt to take the GC lock may block writers
	gcLimit    = 2 * time.Minute // how long GC tries to take the lock before it fails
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
	case n.collector.turn <- struct{}{}:
		defer func() { <-n.collector.turn }()
	case <-ctx.Done():
		return fmt.Errorf("collect garbage: %w", ended(ctx, ctx.Err()))
	}
	begun := time.Now()
	removed, total, err := (&collection{node: n, opened: o, report: report}).sweep(ctx)
	if err == nil {
		many := removed*20 > total || o.owes.Load()
		if err = o.compact(ctx, many); many {
			o.owes.Store(err != nil)
		}
	} else if removed > 0 {
		o.owes.Store(true)
	}
	o.space.Forget()
	n.counters.collected(time.Since(begun), err)
	n.collector.ended(err)
	if err != nil {
		return fmt.Errorf("collect garbage: %w", ended(ctx, err))
	}
	return nil
}

// gcRun is the state of one GC call.
type collection struct {
	node   *Node
	opened *opened
	report func(api.RepoGCKey)
	pins   *blockrepo.PinList
	wanted contract.Wanted // from Config.Wanted; may be nil
}

// compact reclaims the disk space of removed blocks. many is true if a large share was removed; the
// Pebble store compacts its packs even otherwise. blockrepo.Store hides this ability from Kubo,
// which would compact while holding its lock.
func (o *opened) compact(ctx context.Context, many bool) error {
	c, ok := o.store.Datastore.(ds.GCDatastore)
	if !ok || !many && !o.store.OneLog() {
		return nil
	}
	if many {
		ctx = blockrepo.AfterMany(ctx)
	}
	return o.damage.Unreadable(ctx, c.CollectGarbage(ctx))
}

// rootOf returns the GC root for a pin.
func rootOf(c cid.Cid, mode api.PinMode) mark.Root {
	return mark.Root{Cid: keepRoot(c, mode != api.ModeDirect), Levels: dag.LevelsOf(mode.MaxDepth())}
}

// unbackedRoots adds the cluster's pins that have no Kubo pin of their own; see unbackedPrefix.
func lentRoots(ctx context.Context, o *opened, add func(mark.Root) bool) error {
	return eachLent(ctx, o.core.Repo.Datastore(), func(c cid.Cid, mode api.PinMode) bool {
		root := rootOf(c, mode)
		root.Whole = true
		return add(root)
	})
}

func eachLent(ctx context.Context, store ds.Datastore, add func(cid.Cid, api.PinMode) bool) error {
	lent, err := store.Query(ctx, query.Query{Prefix: lentPrefix.String()})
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
func fileRoots(_ context.Context, o *opened, add func(mark.Root) bool) error {
	defer o.space.Clear()()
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
func (g *collection) wantedRoots(ctx context.Context, _ *opened, add func(mark.Root) bool) error {
	for _, c := range g.node.protected(time.Now()) {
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
		return api.RepoStat{}, fmt.Errorf("read repository size: %w", ended(ctx, err))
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
			return api.RepoStat{}, ended(ctx, err)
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
	if err := o.ground.check(); err != nil {
		return 0, err
	}
	return o.space.Free(ctx)
}
