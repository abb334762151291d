package adder

import (
	"context"
	"fmt"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/reuse"
)

// verify returns how many of the copies that the holders of a pin report are intact (INV-COPIES). The leader keeps
// the form and the holders of existing content, and these may not have noticed corrupt blocks. stored are the
// peers to which the add has written a whole copy.
func (a *Adder) verify(ctx context.Context, s *sink, pinned *api.PinResult, stored []peer.ID, reported int) (int, error) {
	pin, wanted := pinned.Pin, reported
	if pin.RootOnly() && pin.Sharding.Erasure != "" { // more holders of the root are no more copies
		wanted = min(wanted, pin.Sharding.Erasure.Copies())
	}
	if a.cluster.reader == nil || a.deps.Reuse == nil || a.deps.Reuse.Pinset == nil || pin.Mode.MaxDepth() >= 0 || s.wroteAll(pin, stored) {
		return wanted, nil
	}
	if _, err := a.cluster.reader.ReadAt(ctx, api.ReadPoint{Index: pinned.Index}); err != nil {
		return 0, err
	}
	existing := reuse.Existing{Root: pin.Cid, Namespace: api.CallerOf(ctx).In(), Wanted: wanted, Failed: s.failed(),
		Written: slices.DeleteFunc(slices.Clone(stored), func(id peer.ID) bool { return !pin.AllocatedTo(id) })}
	if s.shards != nil {
		existing.Layout = s.shards.layout
	}
	needed := min(wanted, pin.WantedCopies())
	intact, err := a.deps.Reuse.Verify(ctx, existing)
	if err == nil && intact < needed && len(existing.Failed) > 0 { // one of them has fetched the content since
		existing.Failed = nil
		intact, err = a.deps.Reuse.Verify(ctx, existing)
	}
	switch {
	case err != nil:
		return 0, err
	case s.wroteTarget(pin): // the old form was only repaired, because it stays if the conversion is cancelled
		return reported, nil
	case intact < needed:
		return 0, fmt.Errorf("only %d of its %d copies were found intact", intact, wanted)
	}
	return intact, nil
}

// wroteTarget reports whether the add has written the shards that a pin has or is converted to.
func (s *sink) wroteTarget(pin api.Pin) bool {
	return s.shards != nil && pin.Sharding != nil && pin.Sharding.Target().Layout == s.shards.layout
}

// wroteAll reports whether the add has itself written the form that a pin has.
func (s *sink) wroteAll(pin api.Pin, stored []peer.ID) bool {
	if s.shards != nil {
		return pin.Sharding != nil && pin.Sharding.Layout == s.shards.layout && pin.Sharding.State != api.ShardsSplitting
	}
	if pin.RootOnly() || pin.Sharding != nil && pin.Sharding.Shards > 0 || len(stored) == 0 {
		return false
	}
	return !slices.ContainsFunc(pin.Allocations, func(id peer.ID) bool { return !slices.Contains(stored, id) })
}
