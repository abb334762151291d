package daemon

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/ipfs/go-cid"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/capacity"
	"github.com/holdfast-ipfs/holdfast/internal/gc"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// collecting is what a node's collections of garbage ask of the peer. It is made before the parts
// that it asks.
type collecting struct{ d *Daemon }

// turn begins a collection by the clock, unless other peers are at that.
func (c collecting) turn(ctx context.Context, urgent bool) (end func()) {
	return c.d.cluster.Turn(ctx, urgent)
}

// guards keep unpinned content while incomplete pins may link to it (INV-LINKED).
type guards struct {
	gc     *gc.Guard
	unpins *gc.Guard // for an external node, whose GC respects only its own pins; else nil
}

func (d *Daemon) openGuards() {
	deps := gc.GuardDeps{Pinset: d.state, Tracker: d.tracker, Cluster: d.cluster, View: d.monitor.View,
		Collecting: func() bool { return d.cluster.Collecting() > 0 }, Logger: d.logger.With("part", "gc")}
	if d.opts.Config.IPFSNode == "" {
		deps.Node, deps.Completed = d.node, d.completedGCs
	} else {
		d.guards.unpins = gc.NewGuard(deps)
	}
	d.guards.gc = gc.NewGuard(deps)
	d.alertSources = append(d.alertSources, d.guards.gc.Conditions)
}

func (d *Daemon) completedGCs() uint64 {
	stats := d.node.Stats()
	return stats.Collections - stats.CollectionsFailed
}

func (g guards) run(ctx context.Context) error {
	running, ctx := errgroup.WithContext(ctx)
	running.Go(func() error { return g.gc.Run(ctx) })
	if g.unpins != nil {
		running.Go(func() error { return g.unpins.Run(ctx) })
	}
	return running.Wait()
}

// How long a GC waits for the tracker to remove the node's pins. In an external node it retries
// a postponed unpin every ten seconds.
const (
	unpinWait         = 2 * time.Second
	externalUnpinWait = 12 * time.Second
)

// Await is cluster.Deps.Guard. It also gives the tracker a moment to carry out the unpins so far,
// so that a GC right after an unpin frees the space.
func (c collecting) Await(ctx context.Context) (proceed bool, err error) {
	d := c.d
	if proceed, err = d.guards.gc.Await(ctx); !proceed {
		return false, err
	}
	wait := unpinWait
	if d.guards.unpins != nil {
		wait = externalUnpinWait
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	applied := d.state.Applied()
	unpinning := func() bool {
		looked, counts := d.tracker.Looked(), d.tracker.Counts()
		return looked < applied || counts[api.StatusUnpinQueued]+counts[api.StatusUnpinning] > 0
	}
	for unpinning() && backoff.Sleep(ctx, 10*time.Millisecond) {
	}
	return true, err
}

// needed is pintracker.Deps.Needed. If the Guard cannot tell, all stay pinned.
func (c collecting) needed(ctx context.Context, cids []cid.Cid) []bool {
	if c.d.guards.unpins == nil {
		return make([]bool, len(cids))
	}
	needed, err := c.d.guards.unpins.Needed(ctx, cids)
	if err != nil {
		c.d.logger.Debug("unpins are postponed", "part", "gc", "err", err)
		return slices.Repeat([]bool{true}, len(cids))
	}
	return needed
}

// watch is node.Config.Wanted.
func (c collecting) watch() contract.Wanted {
	d := c.d
	return d.guardGC(gc.New(gc.Deps{Self: d.ID(), Pinset: d.state, Tracker: d.tracker, Cluster: d.cluster, Node: d.node, Unpins: d.guards.gc,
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
	return gc.Reached(ctx, c.d.cluster, c.d.tracker, c.d.seams.Wall())
}

// littered has a full disk collected again, though nothing was unpinned.
func (c collecting) littered() {
	if n, collects := c.d.node.(interface{ Littered() }); collects {
		n.Littered()
	}
}

// newDeclines may be called before the tracker and the cluster are there.
func newDeclines(d *Daemon) *capacity.Declines {
	return capacity.New(capacity.Deps{Self: d.ID(), Wall: d.seams.Wall,
		Failed: func() iter.Seq2[api.PinInfo, error] {
			return d.tracker.StatusAll(api.StatusQuery{Filter: api.StatusPinError})
		},
		Status: func(c cid.Cid) (api.PinInfoShort, bool, error) { return d.tracker.Status(c) },
		Retry:  func(c cid.Cid) (bool, error) { return d.tracker.Recover(c) },
		GiveUp: func(c cid.Cid, why string) (bool, error) { return d.tracker.GiveUp(c, why) },
		Free:   d.node.Free, Collections: d.completedGCs, Littered: collecting{d}.littered,
		Decline: func(ctx context.Context, req api.DeclineRequest) error { return d.cluster.Decline(ctx, req) },
		Size:    func(ctx context.Context, id api.Cid) uint64 { return completeSize(ctx, d.cluster, id) },
	}, d.logger)
}

// completeSize returns the size of a pin as reported by a peer that has pinned it, or 0.
func completeSize(ctx context.Context, c *cluster.Cluster, id api.Cid) uint64 {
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
