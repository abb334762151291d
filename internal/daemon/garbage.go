package daemon

import (
	"context"
	"iter"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/admission"
	"github.com/holdfast-ipfs/holdfast/internal/wanted"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// collecting is what a node's collections of garbage ask of the peer. It is made before the parts
// that it asks.
type collecting struct{ d *Daemon }

// turn begins a collection by the clock, unless other peers are at that.
func (c collecting) turn(ctx context.Context, urgent bool) (end func()) {
	return c.d.cluster.Turn(ctx, urgent)
}

// watch is node.Config.Wanted.
func (c collecting) watch() contract.Wanted {
	d := c.d
	return d.guardGC(wanted.New(wanted.Deps{Self: d.ID(), Pinset: d.state, Tracker: d.tracker, Cluster: d.cluster, Node: d.node,
		Later: c.littered, Logger: d.logger.With("part", "node")}).Each)
}

// wanted lists all anew each time.
func (c collecting) wanted(ctx context.Context, keep func(api.Pin) bool) error {
	return c.watch()(ctx, keep)
}

// current is remote.Config.Current.
func (c collecting) current(ctx context.Context) error {
	if err := c.d.checker.MayDelete(ctx); err != nil {
		return err
	}
	return wanted.Reached(ctx, c.d.cluster, c.d.tracker, c.d.seams.Wall())
}

// littered has a full disk collected again, though nothing was unpinned.
func (c collecting) littered() {
	if n, collects := c.d.node.(interface{ Littered() }); collects {
		n.Littered()
	}
}

// newDeclines may be called before the tracker and the cluster are there.
func newDeclines(d *Daemon) *admission.Declines {
	return admission.New(admission.Deps{Self: d.ID(), Wall: d.seams.Wall,
		Failed: func() iter.Seq2[api.PinInfo, error] {
			return d.tracker.StatusAll(api.StatusQuery{Filter: api.StatusPinError})
		},
		Status: func(c cid.Cid) (api.PinInfoShort, bool, error) { return d.tracker.Status(c) },
		Retry:  func(c cid.Cid) (bool, error) { return d.tracker.Recover(c) },
		GiveUp: func(c cid.Cid, why string) (bool, error) { return d.tracker.GiveUp(c, why) },
		Free:   d.node.Free, Collections: func() uint64 { s := d.node.Stats(); return s.Collections - s.CollectionsFailed }, Littered: collecting{d}.littered,
		Decline: func(ctx context.Context, req api.DeclineRequest) error { return d.cluster.Decline(ctx, req) },
		Size:    func(ctx context.Context, id api.Cid) uint64 { return wholeSize(ctx, d.cluster, id) },
	}, d.logger)
}

// wholeSize is how many bytes a pin has by those who have all of it; 0: nobody says.
func wholeSize(ctx context.Context, c *cluster.Cluster, id api.Cid) uint64 {
	info, err := c.Status(ctx, id, false)
	if err != nil {
		return 0
	}
	for _, short := range info.PeerMap {
		if short.Status == api.StatusPinned {
			return short.Bytes
		}
	}
	return 0
}
