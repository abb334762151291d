package gc

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// How long a GC waits for the tracker to remove the node's pins. With an external node, the
// tracker retries a postponed unpin every ten seconds.
const (
	unpinWait         = 2 * time.Second
	externalUnpinWait = 12 * time.Second
)

// UnpinTracker is a Tracker that also reports the log index up to which it has seen the pinset's
// changes (Looked), and its number of pins in each status (Counts).
type UnpinTracker interface {
	Tracker
	Looked() uint64
	Counts() map[api.TrackerStatus]uint64
}

// CoordinatorDeps are the dependencies of a Coordinator.
type CoordinatorDeps struct {
	GuardDeps
	Self        peer.ID
	Progress    UnpinTracker
	External    bool                        // the node's GC keeps only the node's own pins
	MayDelete   func(context.Context) error // fails if the pinset may have diverged
	OnKept      func()                      // called when content is kept that can become garbage without a local unpin
	NeverStored func(cid.Cid) (bool, error) // see trackerseam.Peer
	Wall        func() time.Time
	Watch       Watch // see Deps
}

// Coordinator tells a peer's node, tracker and cluster API when GC may run and what it must keep.
// These are built first and depend on it, so its methods may be bound, but not called, before Init.
type Coordinator struct {
	deps   CoordinatorDeps
	guard  *Guard
	unpins *Guard // postpones unpins on an external node; else nil
	// stripes postpones the leader's removal of stripes, and polls only when it is asked. It has no Node, because
	// a pin of a single block may need a stripe to decode that block.
	stripes *Guard
}

// Init prepares the Coordinator for use. It must be called before any other method.
func (c *Coordinator) Init(deps CoordinatorDeps) {
	deps.self = deps.Self
	c.deps = deps
	if deps.External {
		deps.Node, deps.Completed = nil, nil
		c.unpins = NewGuard(deps.GuardDeps)
		c.unpins.deps.Saved.Path += "-unpins"
	}
	c.guard = NewGuard(deps.GuardDeps)
	deps.Node, deps.Saved, deps.forAllPeers = nil, HorizonFile{}, true
	c.stripes = NewGuard(deps.GuardDeps)
	c.stripes.absence = c.guard.absence
}

// Run keeps track of which unpinned content incomplete pins may still need, until ctx is done.
func (c *Coordinator) Run(ctx context.Context) error {
	running, ctx := errgroup.WithContext(ctx)
	running.Go(func() error { return worker.Essential("gc-guard", c.guard.Run).Run(ctx) })
	if c.unpins != nil {
		running.Go(func() error { return worker.Essential("unpin-guard", c.unpins.Run).Run(ctx) })
	}
	return running.Wait()
}

// Conditions returns an alert if GC has been deferred for more than an hour.
func (c *Coordinator) Conditions() []api.Condition { return c.guard.Conditions() }

// Await must precede a GC, and reports whether it may run; see Guard.Await. It then waits briefly
// for queued unpins, so that the GC frees their space.
func (c *Coordinator) Await(ctx context.Context) (proceed bool, err error) {
	if proceed, err = c.guard.Await(ctx); !proceed {
		if errors.As(err, new(alerts.Cause)) { // a pin also stays pending if its holders have another pinset
			err = cmp.Or(c.deps.MayDelete(ctx), err)
		}
		return false, err
	}
	wait := unpinWait
	if c.deps.External {
		wait = externalUnpinWait
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	applied := c.deps.Pinset.Applied()
	unpinning := func() bool {
		seen, counts := c.deps.Progress.Looked(), c.deps.Progress.Counts()
		return seen < applied || counts[api.StatusUnpinQueued]+counts[api.StatusUnpinning] > 0
	}
	for unpinning() && backoff.Sleep(ctx, 10*time.Millisecond) {
	}
	return true, err
}

// Needed reports which unpinned CIDs must stay pinned on an external IPFS node because an
// incomplete pin may link to them; on error, all of them. For the embedded node, none must.
func (c *Coordinator) Needed(ctx context.Context, cids []cid.Cid) []bool {
	if c.unpins == nil {
		return make([]bool, len(cids))
	}
	needed, err := c.unpins.Needed(ctx, cids)
	if err != nil {
		c.deps.Logger.Debug("unpins are postponed", "err", err)
		return slices.Repeat([]bool{true}, len(cids))
	}
	return needed
}

// StripeHorizon polls the pending pins, and returns a log index such that none of them can depend on stripes
// whose pin was removed at or before it.
func (c *Coordinator) StripeHorizon(ctx context.Context) (uint64, error) {
	if _, err := c.stripes.refresh(ctx, latest); err != nil {
		return 0, err
	}
	return c.stripes.horizon(), nil
}

// YieldingStripes returns a function that reports whether the stripes of a removed pin yield to a full disk. It
// holds for the pins that were removed before the last StripeHorizon.
func (c *Coordinator) YieldingStripes(ctx context.Context) func(root api.Cid) bool {
	var own map[cid.Cid]bool
	known := false
	if c.stripes.short(ctx) {
		_ = c.stripes.update(func(in *incomplete) { own, known = in.ownChanges() }) // after an error nothing yields
	}
	return func(root api.Cid) bool { return known && !own[root.Cid] }
}

// GCHorizon returns the log index up to which this peer's GC no longer keeps unpinned content.
func (c *Coordinator) GCHorizon() uint64 { return c.guard.horizon() }

// Roots returns the function that lists what one GC run must keep (see Roots.Each). The function
// fails, which cancels the run before it deletes anything, if this peer's pinset may differ from
// the cluster's.
func (c *Coordinator) Roots() contract.Wanted {
	d := c.deps
	roots := NewRoots(Deps{
		Self:    d.Self,
		Pinset:  d.Pinset,
		Tracker: d.Tracker,
		Cluster: d.Cluster,
		Node:    d.Node,
		Unpins:  c.guard,
		Watch:   d.Watch,
		OnKept:  d.OnKept,
		Logger:  d.Logger,
	})
	return func(ctx context.Context, keep func(api.Pin) bool) error {
		if err := roots.Each(ctx, keep); err != nil {
			return err
		}
		return d.MayDelete(ctx)
	}
}

// CheckExternal returns nil if an external IPFS node may run its GC now: this peer's pinset is
// current and undisputed, and no pin has been waiting long for its first fetch.
func (c *Coordinator) CheckExternal(ctx context.Context) error {
	if err := c.deps.MayDelete(ctx); err != nil {
		return err
	}
	return CheckCaughtUp(ctx, c.deps.Cluster, c.deps.Tracker, c.deps.Wall())
}
