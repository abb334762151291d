package gc

import (
	"context"
	"slices"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// How long a GC waits for the tracker to remove the node's pins. With an external node, the
// tracker retries a postponed unpin every ten seconds.
const (
	unpinWait         = 2 * time.Second
	externalUnpinWait = 12 * time.Second
)

// UnpinTracker is a Tracker that also reports its progress through the pinset.
type UnpinTracker interface {
	Tracker
	Looked() uint64
	Counts() map[api.TrackerStatus]uint64
}

// CoordinatorDeps are the dependencies of a Coordinator.
type CoordinatorDeps struct {
	GuardDeps
	Self      peer.ID
	Progress  UnpinTracker
	External  bool                        // the node's GC keeps only the node's own pins
	MayDelete func(context.Context) error // fails if the pinset may have diverged
	OnKept    func()                      // see Deps.OnKept
	Wall      func() time.Time
}

// Coordinator answers the GC questions of a peer's node, tracker and cluster API. These are
// built first and depend on it, so its methods may be bound, but not called, before Init.
type Coordinator struct {
	deps   CoordinatorDeps
	guard  *Guard
	unpins *Guard // postpones unpins on an external node; else nil
}

// Init sets the dependencies.
func (c *Coordinator) Init(deps CoordinatorDeps) {
	c.deps = deps
	if deps.External {
		deps.Node, deps.Completed = nil, nil
		c.unpins = NewGuard(deps.GuardDeps)
	}
	c.guard = NewGuard(deps.GuardDeps)
}

// Run runs the guards until ctx is done.
func (c *Coordinator) Run(ctx context.Context) error {
	running, ctx := errgroup.WithContext(ctx)
	running.Go(func() error { return c.guard.Run(ctx) })
	if c.unpins != nil {
		running.Go(func() error { return c.unpins.Run(ctx) })
	}
	return running.Wait()
}

// Conditions is Guard.Conditions.
func (c *Coordinator) Conditions() []api.Condition { return c.guard.Conditions() }

// Await is Guard.Await, plus a brief wait for queued unpins, so that the GC frees their space.
func (c *Coordinator) Await(ctx context.Context) (proceed bool, err error) {
	if proceed, err = c.guard.Await(ctx); !proceed {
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

// Needed reports which unpinned CIDs must stay pinned on the node for now; on error, all of them.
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

// Roots returns Roots.Each for one GC run. The function fails, which cancels the run before it
// deletes anything, if the pinset may have diverged.
func (c *Coordinator) Roots() contract.Wanted {
	d := c.deps
	roots := NewRoots(Deps{
		Self:    d.Self,
		Pinset:  d.Pinset,
		Tracker: d.Tracker,
		Cluster: d.Cluster,
		Node:    d.Node,
		Unpins:  c.guard,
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

// CheckExternal returns nil if an external node may run its GC now.
func (c *Coordinator) CheckExternal(ctx context.Context) error {
	if err := c.deps.MayDelete(ctx); err != nil {
		return err
	}
	return CheckCaughtUp(ctx, c.deps.Cluster, c.deps.Tracker, c.deps.Wall())
}
