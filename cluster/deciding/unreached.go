package deciding

import (
	"context"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// reachesNoHolder reports whether a request comes from a waiting write whose peer cannot query any holder.
func reachesNoHolder(req *api.PinRequest) bool {
	return req.Reallocate && len(req.Allocations) == 0 && len(req.Failed) > 0
}

// decideUnreached queries the holders in place of such a peer, and confirms their complete copies. It moves
// the pin if all have searched without finding a block, since the content may be on that peer only. A
// holder that does not answer the leader either is left to repair (INV-LAST).
func (c *Decider) decideUnreached(ctx context.Context, req api.PinRequest) (result api.PinResult, err error) {
	if err := c.deps.Agreement.Leads(); err != nil {
		return result, err
	}
	pin, _, err := c.deps.State.Get(req.Cid.Cid)
	if err == nil {
		result.Pin, err = c.viewOf(req.By.In(), pin)
	}
	if err != nil {
		return api.PinResult{}, err
	}
	if result.Pin.Revision == 0 || pin.Revision != req.Revision {
		return api.PinResult{}, changedError(req.Cid)
	}
	statuses, movable := c.holderStatuses(ctx, pin).PeerMap, req.Written == 0
	failed := map[peer.ID]bool{}
	for _, id := range slices.Concat(req.Failed, pin.Allocations) {
		failed[id] = true
	}
	for _, id := range pin.Allocations {
		holder := statuses[id.String()]
		if holder.Trusted() == api.StatusPinned {
			result.Confirmed++
		}
		searched := holder.Status == api.StatusPinning || holder.Status == api.StatusPinError
		movable = movable && searched && holder.Blocks == 0 && len(holder.Shallow) == 0
	}
	if movable {
		decision, err := c.Peers(failed).Place(c.newRequest(req.Cid, pin.PinOptions, nil))
		if err == nil && len(decision.Allocations) > 0 && len(decision.Unmet) == 0 {
			req.Allocations = decision.Allocations
			return c.decidePin(ctx, req)
		}
	}
	return result, nil
}
