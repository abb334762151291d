package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/core/corerepo"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
	"github.com/holdfast-ipfs/holdfast/node/internal/gc/mark"
)

// named puts what before the errors of feed.
func named(what string, feed mark.Feed) mark.Feed {
	return func(add func(mark.Root) bool) error {
		if err := feed(add); err != nil {
			return fmt.Errorf("%s: %w", what, err)
		}
		return nil
	}
}

// pinRoots returns the pins that list has not listed yet.
func pinRoots(ctx context.Context, list *blockrepo.PinList) mark.Feed {
	return named("list pins", func(add func(mark.Root) bool) error {
		return list.Next(ctx, func(pin blockrepo.ListedPin) bool {
			root := mark.Root{Cid: pin.Cid}
			if pin.Unbacked {
				root = rootOf(pin.Cid, modeOf(pin.Record))
			} else if !pin.Recursive {
				root = rootOf(pin.Cid, api.ModeDirect)
			}
			root.Complete = true
			return add(root)
		})
	})
}

// partialRoots returns the roots of the DAGs that may be incomplete, strictest first.
func (m *gcMarks) partialRoots(ctx context.Context) []mark.Feed {
	return []mark.Feed{
		named("read MFS root", m.open.mfsRoots),
		named("list the pins allocated to this peer", func(add func(mark.Root) bool) error { return m.wantedRoots(ctx, add) }),
	}
}

// mfsRoots adds as GC roots the MFS root and the block that holds the repository ID (see
// openRepoID).
func (o *openNode) mfsRoots(add func(mark.Root) bool) error {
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
func (m *gcMarks) wantedRoots(ctx context.Context, add func(mark.Root) bool) error {
	for _, c := range m.node.fetchRoots.list(time.Now()) {
		add(mark.Root{Cid: c, Wanted: true})
	}
	if m.wanted == nil {
		return nil
	}
	err := m.wanted(ctx, func(p api.Pin) bool {
		return add(wantedRoot(p)) && ctx.Err() == nil
	})
	return errors.Join(err, ctx.Err())
}

// keepOnArrival implements nodeseam.Local.KeepOnArrival (INV-SOURCE).
func (n *Node) keepOnArrival(ctx context.Context, block cid.Cid, pin api.Pin) error {
	m := n.gc.marks
	m.partial.Defer(wantedRoot(pin), block)
	size, err := m.open.blockSize(ctx, block)
	if err == nil && size >= 0 { // it came after the caller looked; a read counts as an arrival
		_, err = m.open.readIfLocal(ctx, block)
	}
	return err
}

func wantedRoot(p api.Pin) mark.Root {
	root := rootOf(p.Cid.Cid, p.Mode)
	root.Wanted = true
	return root
}

// addedRoots adds as GC roots the DAGs of KeepDAG. They are listed before wantedRoots, since one expires only
// after its pin has arrived, and not in the first marking, which would keep those that expire during the run.
func (m *gcMarks) addedRoots(add func(mark.Root) bool) error {
	for _, c := range m.node.leases.Roots() {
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
