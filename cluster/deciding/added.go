package deciding

import (
	"context"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
)

// keepHolders says who holds what was added to some peers. Content that was
// added before stays where it is: holders that have it now are kept, up to the
// maximum, and the new copies fill up what is missing. Without that, adding the
// same files every night would move them every night. What the user asked to
// have on certain peers goes there, and holders of the root alone do not count.
func (c *Decider) keepHolders(ctx context.Context, current api.Pin, added []peer.ID, options api.PinOptions) []peer.ID {
	most := options.ReplicationFactorMax
	if current.Revision == 0 || current.Mode != options.Mode || len(options.UserAllocations) > 0 || most < 1 {
		return slices.Clone(added)
	}
	var kept []peer.ID
	if slices.ContainsFunc(current.Allocations, func(id peer.ID) bool { return !slices.Contains(added, id) }) {
		status, err := c.statuses.Status(ctx, current.Cid, false)
		if err != nil {
			c.logger.Debug("holders of an earlier add not asked", "cid", current.Cid, "err", err)
		}
		for _, id := range current.Allocations {
			if slices.Contains(added, id) || status.PeerMap[id.String()].Trusted() == api.StatusPinned {
				kept = append(kept, id)
			}
		}
	} else {
		kept = slices.Clone(current.Allocations)
	}
	for _, id := range added {
		if len(kept) < most && !slices.Contains(kept, id) {
			kept = append(kept, id)
		}
	}
	return kept[:min(len(kept), most)]
}

// fillUp returns the holders of what was added, and as many other peers as the pin lacks: the add
// was written to one alone, or destinations failed. The leader may take those for up for some
// seconds yet, so they are left out by name. Where nobody else can take the pin it has fewer
// holders, until repair finds some.
func fillUp(ctx context.Context, c *Decider, req api.PinRequest, options api.PinOptions, holders []peer.ID) []peer.ID {
	missing := options.ReplicationFactorMax - len(holders)
	if missing <= 0 {
		return holders
	}
	failed := map[peer.ID]bool{}
	for _, id := range req.Failed {
		failed[id] = !slices.Contains(holders, id) // it has the pin from before
	}
	request := placing(c, req.Cid, options, holders)
	if len(failed) > 0 { // where one disk has filled, others may be near it
		request.Bytes = max(request.Bytes, req.Written)
	}
	if len(holders) < request.Min { // a new leader may be about to hear of those that it takes
		_ = c.settle(ctx, func(peers *allocator.Peers) error { _, err := peers.Place(request); return err })
	}
	for peers := c.Peers(failed); request.Min > 0; request.Min-- { // as near to the minimum as can be
		if decision, err := peers.Place(request); err == nil {
			return append(holders, decision.Added[:min(missing, len(decision.Added))]...)
		}
	}
	return holders
}
