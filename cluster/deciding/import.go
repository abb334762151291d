package deciding

import (
	"context"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// planImport builds the pin to store for a line of an export.
func (c *Decider) planImport(ctx context.Context, line api.BulkLine, current api.Pin, now time.Time, by placer) (api.Pin, error) {
	options := line.Options
	options.UserAllocations, options.Metadata = nil, withoutReplacedBy(options.Metadata)
	if current.Protect {
		options.ExpireAt = laterExpiry(options.ExpireAt, current.ExpireAt)
	}
	if err := c.applyDefaults(&options, current, now); err != nil {
		return api.Pin{}, err
	}
	if err := checkModeCovers(current, options.Mode); err != nil {
		return api.Pin{}, err
	}
	options.MaxSize = inheritMaxSize(&options, &current)
	open := unionInherited(inherited(&line.Options, &line.Options, api.Inherited{}), current.Inherited.Still(current.PinOptions, options))
	pin := api.Pin{PinOptions: options, Cid: line.Cid, Type: api.TypeData, MaxDepth: options.Mode.MaxDepth(),
		Timestamp: truncateForVersion(c.deps.State.Version(), line.Import.Timestamp),
		Inherited: storedInherited(c.deps.State.Version(), open, &options)}
	if pin.Timestamp.IsZero() {
		pin.Timestamp = c.creation.created(c.deps.State.Version(), now)
	}
	if pin.IsEverywhere() {
		return pin, nil
	}
	var err error
	pin.Allocations, err = c.placeImport(ctx, pin, line.Import.Allocations, current, by)
	return pin, err
}

// placeImport chooses the holders of an imported pin. An existing pin keeps its holders, because
// those in the export may be outdated. A new pin goes to the exported holders that are members,
// since they may have the blocks, and is filled up from the other peers. A cluster smaller than the
// pin's minimum stores one replica per peer; repair adds more as peers join.
func (c *Decider) placeImport(ctx context.Context, pin api.Pin, named []peer.ID, current api.Pin, by placer) ([]peer.ID, error) {
	members, have := by.members(), current.Allocations
	if current.IsEverywhere() {
		have = slices.Clone(members)
	} else if len(have) == 0 {
		have = slices.DeleteFunc(filterMembers(named, members), c.deps.Peers.Draining)
	}
	lo, hi := min(pin.ReplicationFactorMin, max(len(members), 1)), pin.ReplicationFactorMax
	if lo <= len(have) && len(have) <= hi && len(have) >= min(len(named), hi) {
		return have, nil
	}
	request := c.newRepinRequest(ctx, by, current, pin.Cid, pin.PinOptions, have)
	request.Min, request.Prefer = lo, named
	decision, err := by.place(ctx, request)
	return decision.Allocations, err
}

// filterMembers returns the distinct ids that are in members.
func filterMembers(ids, members []peer.ID) (out []peer.ID) {
	for _, id := range ids {
		if slices.Contains(members, id) && !slices.Contains(out, id) {
			out = append(out, id)
		}
	}
	return out
}

// samePin reports whether two pins are equal apart from their revision.
func samePin(a, b api.Pin) bool {
	return a.Same(b.PinOptions) && a.Type == b.Type && a.Inherited == b.Inherited && a.Timestamp.Equal(b.Timestamp) &&
		slices.Equal(a.Allocations, b.Allocations)
}
