package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

const (
	// restoredPoll is the least time between two checks of the pins after the database has gone back.
	restoredPoll = 10 * time.Second
	// unlistedRetry replaces it after errUnlisted.
	unlistedRetry = time.Second
	// maxAwaitedPins limits the list of pins that GC waits for.
	maxAwaitedPins = 10_000
)

// errOlderDatabase ends a GC run during which a disk has returned with packs that are newer than the database.
var errOlderDatabase = api.Errorf(api.CodeUnavailable, "the block database is older than the packs of a disk that has just returned; see the alert damage")

// errUnlisted means that the listing of this peer's pins failed before its first pin, as it does without a leader.
var errUnlisted = errors.New("it must list the pins first")

// releaseGC returns nil if the database is not known to have lost anything that a pin still needs. The
// caller holds gc.running.
func (n *Node) releaseGC(ctx context.Context, o *openNode) error {
	if err := n.recovery.ReportOlder(o.store.Disks()); err != nil {
		return err
	}
	return n.recovery.ReleaseGC(n.now(), func(before time.Time) error { return n.checkRestored(ctx, o, before) })
}

// listRestored makes the first listing after the database has gone back. Unlike releaseGC it does not end the wait,
// because a peer that has just started may not know yet that its pinset differs from the cluster's.
func (n *Node) listRestored(ctx context.Context, o *openNode) error {
	if err := n.recovery.ReportOlder(o.store.Disks()); err != nil || !n.recovery.AnyOlder() || n.recovery.Listing() != nil {
		return err
	}
	return n.checkRestored(ctx, o, time.Time{})
}

// awaitRestored ends the alert about an older database once the pins are back, even if no GC is due. It
// runs until ctx ends, and checks for at most a tenth of the time. The first listing does not wait, because GC also
// waits for the pins that are accepted before it, and their content may not exist.
func (n *Node) awaitRestored(ctx context.Context, o *openNode) {
	for pause, check := time.Duration(0), n.listRestored; backoff.Sleep(ctx, pause); {
		if pause = restoredPoll; !o.store.Disks().Unreported() && !n.recovery.AnyOlder() {
			check = n.releaseGC
			continue
		}
		select {
		case n.gc.running <- struct{}{}:
		default:
			continue
		}
		begun := time.Now()
		err := check(ctx, o)
		if err != nil {
			n.logger.Debug("GC still waits", "err", err)
		}
		<-n.gc.running
		if errors.Is(err, errUnlisted) {
			pause = unlistedRetry
		} else {
			pause, check = max(restoredPoll, 10*time.Since(begun)), n.releaseGC
		}
	}
}

// listAllocated is nodeseam.Cluster.Allocated, also for a node without a cluster.
func (n *Node) listAllocated(ctx context.Context, visit func(api.Pin) bool) (index uint64, _ error) {
	switch {
	case n.config.Cluster.Allocated != nil:
		return n.config.Cluster.Allocated(ctx, visit)
	case n.config.Wanted != nil:
		return 0, n.config.Wanted()(ctx, visit)
	}
	return 0, nil
}

// laterThan returns whether a pin came after a listing, which may be nil. One that has not changed since never did,
// because the listing may be that of a pinset that differed from the cluster's.
func laterThan(listing *blockrepo.Listing) func(api.Pin) bool {
	if listing == nil {
		return func(api.Pin) bool { return false }
	}
	missing := map[api.Cid]bool{}
	for _, c := range listing.Missing {
		missing[c] = true
	}
	return func(pin api.Pin) bool {
		return !missing[pin.Cid] && (listing.Index == 0 || pin.Revision > listing.Index)
	}
}

// checkRestored returns nil if the node has pinned every pin of this peer that was made before the given time.
// If that is zero, no clock decides: all pins count until a complete listing finds few missing, and then no later ones.
func (n *Node) checkRestored(ctx context.Context, o *openNode, before time.Time) error {
	listing := n.recovery.Listing()
	later := func(pin api.Pin) bool { return pin.LastRequested().After(before) }
	if before.IsZero() {
		later = laterThan(listing)
	}
	var failed error
	var listed bool
	var missing []api.Cid
	index, err := n.listAllocated(ctx, func(pin api.Pin) bool {
		if listed = true; later(pin) || pin.LastRequested().IsZero() { // without a time, it is an unpinned version
			return true
		}
		var kept bool
		if _, kept, failed = o.pinState(ctx, pin.Cid.Cid); !kept {
			missing = append(missing, pin.Cid)
		}
		return failed == nil && len(missing) <= maxAwaitedPins
	})
	if err != nil && !listed {
		return fmt.Errorf("%w: %w", errUnlisted, err)
	} else if err != nil || failed != nil {
		return fmt.Errorf("it must check the pins first: %w", cmp.Or(err, failed))
	}
	if before.IsZero() && listing == nil && len(missing) <= maxAwaitedPins {
		n.recovery.SetListing(&blockrepo.Listing{Index: index, Missing: missing})
	}
	if len(missing) > 0 {
		return fmt.Errorf("it waits until %s is pinned on this peer again, or unpinned", missing[0])
	}
	return nil
}
