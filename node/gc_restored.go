package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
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
	if disks := o.store.Disks(); disks.Unreported() {
		if err := n.recovery.ReportOlder(disks); err != nil {
			return err
		}
	}
	return n.recovery.ReleaseGC(n.now(), func(before time.Time) error { return n.checkRestored(ctx, o, before) })
}

// awaitRestored ends the alert about an older database once the pins are back, even if no GC is due. It
// runs until ctx ends, and checks for at most a tenth of the time. The first check does not wait, because GC also
// waits for the pins that are accepted before it, and their content may not exist.
func (n *Node) awaitRestored(ctx context.Context, o *openNode) {
	for pause := time.Duration(0); backoff.Sleep(ctx, pause); {
		if pause = restoredPoll; !o.store.Disks().Unreported() && !n.recovery.AnyOlder() {
			continue
		}
		select {
		case n.gc.running <- struct{}{}:
		default:
			continue
		}
		begun := time.Now()
		err := n.releaseGC(ctx, o)
		if err != nil {
			n.logger.Debug("GC still waits", "err", err)
		}
		<-n.gc.running
		if pause = max(restoredPoll, 10*time.Since(begun)); errors.Is(err, errUnlisted) {
			pause = unlistedRetry
		}
	}
}

// checkRestored returns nil if the node has pinned every pin of this peer that was made before the given time.
// If that is zero, no clock decides: all pins count until a complete listing finds few missing, and then only those.
func (n *Node) checkRestored(ctx context.Context, o *openNode, before time.Time) error {
	list := n.config.Cluster.Allocated
	if list == nil && n.config.Wanted == nil {
		return nil
	} else if list == nil {
		list = n.config.Wanted()
	}
	var failed error
	var listed bool
	var missing []api.Cid
	awaited := n.recovery.Awaited()
	err := list(ctx, func(pin api.Pin) bool {
		listed = true
		later := pin.Timestamp.After(before)
		if before.IsZero() {
			later = awaited != nil && !awaited[pin.Cid.Cid]
		}
		if later || pin.Timestamp.IsZero() { // without a time, it is an unpinned version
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
	if len(missing) == 0 {
		return nil
	}
	if before.IsZero() && awaited == nil && len(missing) <= maxAwaitedPins {
		n.recovery.Await(missing)
	}
	return fmt.Errorf("it waits until %s is pinned on this peer again, or unpinned", missing[0])
}
