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
	gcPatience = 5 * time.Second // keeps adds waiting at most so long at a time
	gcLimit    = 2 * time.Minute // then the collection is given up
)

// GC removes the blocks that no pin, no running fetch, no add and nothing in
// MFS needs, and tells report (which may be nil) of each. Writers wait for seconds at a time
// while it removes some. It gives up with unavailable when something holds it off for two
// minutes (see HoldOff). One runs at a time, and the next one waits for it.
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

// collection is one call of GC.
type collection struct {
	node   *Node
	opened *opened
	report func(api.RepoGCKey)
	pins   *blockrepo.PinList
	wanted contract.Wanted // see Config.Wanted; nil: nothing is
}

// compact frees the space of removed blocks, where the store does not at once. Our own
// does some of that also after few. Kubo's collection would do so while it keeps
// everybody out, hence it gets no store that can.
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

// rootOf is where a marking begins for a pin.
func rootOf(c cid.Cid, mode api.PinMode) mark.Root {
	return mark.Root{Cid: keepRoot(c, mode != api.ModeDirect), Levels: dag.LevelsOf(mode.MaxDepth())}
}

// lentRoots are pins of ours that rest on one of the user's, which may be gone, and those that
// Kubo cannot have.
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

// fileRoots are MFS, and the block that bears the repository's name.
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

// wantedRoots are what is being fetched, and what the peer is asked to keep.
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
		return cid.Undef, fmt.Errorf("record %s of a pin: %w", text, err)
	}
	c, err := cid.Cast(raw)
	if err != nil {
		return cid.Undef, fmt.Errorf("record %s of a pin: %w", text, err)
	}
	return c, nil
}

// RepoSize is how many bytes the repository takes.
func (n *Node) RepoSize(ctx context.Context) (uint64, error) {
	o, ctx, done, err := n.begin(ctx, "ask for size of repository")
	if err != nil {
		return 0, err
	}
	defer done()
	return o.core.Repo.GetStorageUsage(ctx)
}

// RepoStat is the size of the repository. It counts every block, which takes
// a second per million; RepoSize and Free do not.
func (n *Node) RepoStat(ctx context.Context) (api.RepoStat, error) {
	o, ctx, done, err := n.begin(ctx, "repository statistics")
	if err != nil {
		return api.RepoStat{}, err
	}
	defer done()
	size, err := o.core.Repo.GetStorageUsage(ctx)
	if err != nil {
		return api.RepoStat{}, fmt.Errorf("size of repository: %w", ended(ctx, err))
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

// Free is how many bytes of blocks may still be written: what the disk has
// above the reserve, at most what is missing to StorageMax. It is at most a
// second old. Errors: as RepoID.
func (n *Node) Free(ctx context.Context) (uint64, error) {
	o, ctx, done, err := n.begin(ctx, "ask for free space")
	if err != nil {
		return 0, err
	}
	defer done()
	if err := o.ground.check(); err != nil {
		return 0, err
	}
	return o.space.Free(ctx)
}
