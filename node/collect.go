package node

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/ipfs/boxo/blockstore"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/dag"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
	"github.com/holdfast-ipfs/holdfast/node/internal/gc/gclock"
	"github.com/holdfast-ipfs/holdfast/node/internal/gc/mark"
	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
)

// garbageAtOnce is how many blocks are removed while everybody else waits: seconds of work,
// and 7 MB of memory for their names.
const garbageAtOnce = 1 << 16

// findings are what a collection knows of what must be kept.
type findings struct {
	pinned *mark.Mark
	others *mark.Mark // what may be here in part: files, fetches, and what is wanted
}

// feed lists the roots of one kind.
type feed struct {
	what string
	of   func(context.Context, *opened, func(mark.Root) bool) error
}

func (g *collection) pinned() []feed {
	return []feed{{"list pins", g.pinnedRoots}, {"list pins", lentRoots}}
}

func (g *collection) others() []feed {
	return []feed{{"read MFS root", fileRoots}, {"list what is wanted", g.wantedRoots}}
}

// markedStore is what a marking reads.
type markedStore struct{ *opened }

func (s markedStore) Read(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	return s.read(ctx, c)
}

func (s markedStore) DataAlone(ctx context.Context, c cid.Cid) bool {
	return s.store.DataAlone(ctx, blockrepo.Key(c))
}

// run marks from some roots.
func (g *collection) run(ctx context.Context, m *mark.Mark, feeds []feed) error {
	for _, roots := range feeds {
		err := m.Run(ctx, func(add func(mark.Root) bool) error {
			if err := roots.of(ctx, g.opened, add); err != nil {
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

// find marks what must be kept, while everybody works on. A pin that goes meanwhile may
// leave a hole, so that one is believed when it is found twice.
func (g *collection) find(ctx context.Context) (f findings, err error) {
	if g.node.config.Wanted != nil {
		g.wanted = g.node.config.Wanted()
	}
	for range 2 {
		g.pins = g.opened.store.ListPins()
		f.pinned = mark.New(markedStore{g.opened}, nil)
		f.others = mark.New(markedStore{g.opened}, f.pinned)
		var hole *mark.HoleError
		if err = g.run(ctx, f.pinned, g.pinned()); err == nil {
			return f, g.told(ctx, g.run(ctx, f.others, g.others()))
		} else if !errors.As(err, &hole) {
			break
		}
	}
	return f, g.told(ctx, err)
}

// told records a hole that a marking has ended at. It is fetched again like any other
// damage, and also on a full disk: until it was, nothing can be collected.
func (g *collection) told(ctx context.Context, err error) error {
	var hole *mark.HoleError
	if errors.As(err, &hole) {
		err = errors.Join(err, g.opened.damage.Hole(ctx, blockrepo.Key(hole.Cid)))
	}
	if err != nil {
		return fmt.Errorf("nothing more is removed, as it is not known what must be kept: %w", err)
	}
	return nil
}

// pinnedRoots are those of Kubo's pins that were not marked yet.
func (g *collection) pinnedRoots(ctx context.Context, _ *opened, add func(mark.Root) bool) error {
	return g.pins.Next(ctx, func(c cid.Cid, recursive bool) bool {
		if !recursive {
			c = cid.NewCidV1(cid.Raw, c.Hash())
		}
		return add(mark.Root{Cid: c, Whole: true})
	})
}

// sweep removes what nothing keeps, and tells how many blocks of how many. Others wait only
// while it removes what it has found, a part at a time, and as long again they do not. Nothing
// is removed unless all that must be kept is known for sure.
func (g *collection) sweep(ctx context.Context) (removed, total int, err error) {
	found, err := g.find(ctx)
	defer g.pins.Close()
	if err == nil {
		err = g.node.written.Settle(ctx)
	}
	if err != nil {
		return 0, 0, err
	}
	var garbage []cid.Cid
	for c, err := range g.opened.blocks(ctx) {
		if err != nil {
			return removed, total, err
		}
		total++
		if found.others.Keeps(c) {
			continue
		}
		if garbage = append(garbage, c); len(garbage) < g.node.collector.atOnce {
			continue
		}
		begun := time.Now()
		n, err := g.clear(ctx, found, garbage)
		removed, garbage = removed+n, nil
		if err = errors.Join(err, gclock.Sleep(ctx, time.Since(begun))); err != nil {
			return removed, total, err
		}
	}
	if len(garbage) == 0 && len(g.opened.damage.List()) == 0 {
		return removed, total, ctx.Err()
	}
	n, err := g.clear(ctx, found, garbage)
	return removed + n, total, err
}

// clear removes those of some blocks that nothing keeps by now, while everybody else waits.
func (g *collection) clear(ctx context.Context, found findings, garbage []cid.Cid) (removed int, err error) {
	var gone []api.RepoGCKey
	defer func() { // who is told may take his time
		for _, key := range gone {
			g.report(key)
		}
	}()
	o := g.opened
	reopen, err := g.node.gate.Exclude(ctx, gcPatience, gcLimit)
	if err != nil {
		return 0, err
	}
	defer reopen()
	// Those who do not know the gate: MFS, and Kubo's own commands.
	defer o.core.Blockstore.GCLock(ctx).Unlock(ctx)
	// What an add has written is forgotten when its pin must have arrived, so this comes before
	// the pins are listed.
	garbage = slices.DeleteFunc(garbage, func(c cid.Cid) bool { return g.node.written.Has(dag.Key(c)) })
	if err := g.run(ctx, found.pinned, g.pinned()); err != nil { // those that were made meanwhile
		return 0, g.told(ctx, err)
	}
	kept := mark.New(markedStore{o}, found.others)
	if err := g.run(ctx, kept, g.others()); err != nil {
		return 0, g.told(ctx, err)
	}
	for _, c := range garbage {
		if kept.Keeps(c) {
			continue
		}
		if ctx.Err() != nil {
			break
		}
		size, _ := o.store.Datastore.GetSize(ctx, blockrepo.Key(c)) // a damaged one may have none
		if failed := o.remove(ctx, c); failed != nil {
			err = fmt.Errorf("remove block %s: %w", c, failed)
			gone = append(gone, api.RepoGCKey{Key: api.NewCid(c), Error: failed.Error()})
			continue
		}
		removed++
		g.node.counters.removed(size)
		gone = append(gone, api.RepoGCKey{Key: api.NewCid(c), Size: uint64(max(size, 0))})
	}
	for _, c := range o.damage.List() { // what is not even listed
		if !kept.Keeps(c) && !g.node.written.Has(dag.Key(c)) {
			err = errors.Join(err, o.store.Delete(ctx, blockrepo.Key(c)))
		}
	}
	return removed, errors.Join(err, ctx.Err())
}

// blocks lists what is in the store, under the raw codec. An error ends the list,
// which Kubo's own does not tell of.
func (o *opened) blocks(ctx context.Context) iter.Seq2[cid.Cid, error] {
	return func(yield func(cid.Cid, error) bool) {
		found, err := o.store.Query(ctx, query.Query{Prefix: blockstore.BlockPrefix.String(), KeysOnly: true})
		if err != nil {
			yield(cid.Undef, fmt.Errorf("list blocks: %w", err))
			return
		}
		defer found.Close()
		for r, more := found.NextSync(); more; r, more = found.NextSync() {
			if err := errors.Join(r.Error, ctx.Err()); err != nil {
				yield(cid.Undef, fmt.Errorf("list blocks: %w", err))
				return
			}
			if c, ok := pack.CidOf(ds.RawKey(r.Key)); ok && !yield(c, nil) {
				return
			}
		}
	}
}

// remove deletes a block, also one that counts as missing already.
func (o *opened) remove(ctx context.Context, c cid.Cid) error {
	err := o.core.Blockstore.DeleteBlock(ctx, c)
	if err == nil && o.damage.Known(blockrepo.Key(c)) != nil {
		err = o.store.Delete(ctx, blockrepo.Key(c))
	}
	return err
}
