package leading

import (
	"context"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/tenantfault"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
	"github.com/holdfast-ipfs/holdfast/internal/util/walltime"
)

const (
	// resolveTimeout and maxUnfinished limit the search for pins without a copy.
	resolveTimeout = time.Second
	maxUnfinished  = 256
	// newPinAge is the age below which a pin cannot be the cause of a stuck alert.
	newPinAge = time.Minute
)

// Resolved reports whether the cause of one of the leader's alerts is known to be gone. The absence
// of the alert does not show that: a new leader has not counted yet, and a pin does not count as
// stuck while a restarted or new holder makes its first attempt. False means active or unknown.
func (c *Duties) Resolved(ctx context.Context, alert string) bool {
	if !c.allHoldersUp() {
		return false
	}
	switch alert {
	case api.AlertLastCopy:
		return true
	case api.AlertReplicas:
		short, err := c.repair.CountUnderReplicated()
		return err == nil && short == 0
	case api.AlertStuck:
		return c.oldPinsHaveCopies(ctx)
	}
	return false
}

// allHoldersUp reports whether every member is up and has examined its pins, and no pin is allocated
// to a removed peer.
func (c *Duties) allHoldersUp() bool {
	members := c.deps.Peers.Members()
	for id, pins := range c.deps.State.Stats().Peers {
		if pins > 0 && !slices.Contains(members, id) {
			return false
		}
	}
	return !slices.ContainsFunc(members, func(id peer.ID) bool {
		view, known := c.deps.Peers.View(id)
		report := view.Report
		return !known || view.State != api.PeerUp || report.Wall.IsZero() || // a new leader clears Wall until the next report
			report.Stopping || report.NodeError != "" || report.Looked != nil && *report.Looked == 0
	})
}

// oldPinsHaveCopies reports whether each unfinished pin is new or complete on some peer. It returns
// false if a peer does not answer or has too many unfinished pins to check.
func (c *Duties) oldPinsHaveCopies(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	unfinished, all := c.deps.Watcher.Unfinished(ctx, maxUnfinished)
	return all && !slices.ContainsFunc(unfinished, c.lacksCopy)
}

// lacksCopy reports whether an old pin has no complete copy, unless only a tenant can change that.
func (c *Duties) lacksCopy(u watch.Update) bool {
	return !u.Gone && walltime.Elapsed(u.Pin.LastRequested(), c.deps.Wall(), newPinAge) && !u.Copies().HasCopy() && !tenantfault.Pin(c.deps.State, u.Status)
}
