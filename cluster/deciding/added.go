package deciding

import (
	"context"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
)

// keepHolders chooses the holders of content that was just added to the peers in added. If the
// content was already pinned, current holders that have it are kept, up to the maximum, and added
// fills the rest; otherwise a nightly add of the same files would move them every night. Current
// holders are ignored if the user named peers or the mode changes.
func (c *Decider) keepHolders(ctx context.Context, current api.Pin, added []peer.ID, options api.PinOptions) []peer.ID {
	limit := options.ReplicationFactorMax
	if current.Revision == 0 || current.Mode != options.Mode || len(options.UserAllocations) > 0 || limit < 1 {
		return slices.Clone(added)
	}
	var kept []peer.ID
	if slices.ContainsFunc(current.Allocations, func(id peer.ID) bool { return !slices.Contains(added, id) }) {
		status, err := c.statuses.Status(ctx, current.Cid, false)
		if err != nil {
			c.logger.Debug("cannot get the status of an earlier add", "cid", current.Cid, "err", err)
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
		if len(kept) < limit && !slices.Contains(kept, id) {
			kept = append(kept, id)
		}
	}
	return kept[:min(len(kept), limit)]
}

// fillUp extends the holders of added content up to the pin's maximum, for an add that was written
// to one peer or lost destinations. Failed destinations are excluded explicitly, because the leader
// may consider them up for a few more seconds. If too few peers qualify, the pin stays
// under-replicated until repair finds more.
func fillUp(ctx context.Context, c *Decider, req api.PinRequest, options api.PinOptions, holders []peer.ID) []peer.ID {
	missing := options.ReplicationFactorMax - len(holders)
	if missing <= 0 {
		return holders
	}
	failed := map[peer.ID]bool{}
	for _, id := range req.Failed {
		failed[id] = !slices.Contains(holders, id) // unless it already had the pin
	}
	request := newRequest(c, req.Cid, options, holders)
	if len(failed) > 0 { // one disk filled up, so others may be nearly full
		request.Bytes = max(request.Bytes, req.Written)
	}
	if len(holders) < request.Min { // a new leader may still be waiting for reports
		_ = c.withPeers(ctx, func(peers *allocator.Peers) error { _, err := peers.Place(request); return err })
	}
	for peers := c.Peers(failed); request.Min > 0; request.Min-- { // get as close to the minimum as possible
		if decision, err := peers.Place(request); err == nil {
			return append(holders, decision.Added[:min(missing, len(decision.Added))]...)
		}
	}
	return holders
}
