package node

import (
	"context"
	"errors"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-datastore/query"
	"github.com/ipfs/kubo/core/corerepo"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/node/internal/gc/mark"
)

// rootSource lists one kind of GC roots.
type rootSource struct {
	what string
	list func(context.Context, *openNode, func(mark.Root) bool) error
}

func (g *gcRun) pinnedSources() []rootSource {
	return []rootSource{{"list pins", g.kuboPinRoots}, {"list pins", unbackedRoots}}
}

func (g *gcRun) partialSources() []rootSource {
	return []rootSource{{"read MFS root", mfsRoots}, {"list the pins allocated to this peer", g.wantedRoots}}
}

// kuboPinRoots passes to add the Kubo pins that this GC run has not listed yet.
func (g *gcRun) kuboPinRoots(ctx context.Context, _ *openNode, add func(mark.Root) bool) error {
	return g.pins.Next(ctx, func(c cid.Cid, recursive bool) bool {
		if !recursive {
			c = cid.NewCidV1(cid.Raw, c.Hash())
		}
		return add(mark.Root{Cid: c, Complete: true})
	})
}

// unbackedRoots adds the cluster's pins that have no Kubo pin of their own; see unbackedPrefix.
func unbackedRoots(ctx context.Context, o *openNode, add func(mark.Root) bool) error {
	return eachRecord(ctx, o.store, query.Query{Prefix: unbackedPrefix.String()}, func(c cid.Cid, record []byte) bool {
		root := rootOf(c, modeOf(record))
		root.Complete = true
		return add(root)
	})
}

// mfsRoots adds as GC roots the MFS root and the block that holds the repository ID (see
// openRepoID).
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

// wantedRoots adds as GC roots the running and recent fetches, and the pins listed by
// Config.Wanted.
func (g *gcRun) wantedRoots(ctx context.Context, _ *openNode, add func(mark.Root) bool) error {
	for _, c := range g.node.fetchRoots.list(time.Now()) {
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

// addedRoots adds as GC roots the DAGs of KeepDAG. They are listed before wantedRoots, since one expires only
// after its pin has arrived, and not in the first marking, which would keep those that expire during the run.
func (g *gcRun) addedRoots(_ context.Context, _ *openNode, add func(mark.Root) bool) error {
	for _, c := range g.node.recentWrites.Roots() {
		add(mark.Root{Cid: c, Wanted: true})
	}
	return nil
}

func rootOf(c cid.Cid, mode api.PinMode) mark.Root {
	return mark.Root{Cid: gcRootCid(c, mode != api.ModeDirect), Levels: dag.LevelsOf(mode.MaxDepth())}
}

// gcRootCid returns the CID from which GC marks a pin. For a direct pin, or a codec that GC cannot
// decode, that is the raw CID, which has no links.
func gcRootCid(c cid.Cid, recursive bool) cid.Cid {
	if recursive && dag.CheckCodec(c) == nil {
		return c
	}
	return cid.NewCidV1(cid.Raw, c.Hash())
}
