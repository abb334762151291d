package deciding

import (
	"context"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/shard/siblings"
)

// reachesNoHolder reports whether a request comes from a waiting write whose peer cannot query any holder.
func reachesNoHolder(req *api.PinRequest) bool {
	return req.Reallocate && len(req.Allocations) == 0 && len(req.Failed) > 0
}

// decideUnreached queries the holders in place of such a peer, and confirms their complete copies. It moves
// the pin if all have searched without finding a block, since the content may be on that peer only. A
// holder that does not answer the leader either is left to repair (INV-LAST), unless shards have the content.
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
	info, movable := c.holderStatuses(ctx, pin), req.Written == 0
	if pin.RootOnly() { // its copies are those of its shards
		info, _ = c.deps.Statuses.Status(ctx, pin.Cid, false) // an error confirms none
	}
	failed := map[peer.ID]bool{}
	for _, id := range slices.Concat(req.Failed, pin.Allocations) {
		failed[id] = true
	}
	for _, id := range pin.Allocations {
		movable = movable && foundNothing(copies.In(info).Holder(id).PinInfoShort)
	}
	if movable || onlyShardsAnswer(info) {
		pin.Shard = pin.RootOnly()
		request := c.newRequest(req.Cid, pin.PinOptions, nil)
		request.Siblings = siblings.Holders(c.deps.State, pin)
		decision, err := c.placeOn(c.Peers(failed), request)
		if err == nil && len(decision.Allocations) > 0 {
			req.Allocations = decision.Allocations
			return c.decidePin(ctx, req)
		}
	}
	result.Confirmed, err = c.completeCopies(req.By.In(), pin, info)
	return result, err
}

// onlyShardsAnswer reports whether a pin is readable from its shards, which include the root, while no holder of
// the root answers.
func onlyShardsAnswer(info api.GlobalPinInfo) bool {
	shards, reports := info.Sharding, copies.In(info)
	return shards != nil && shards.State == api.ShardsStored && shards.Survives >= 0 && reports.Unreachable == reports.Total()
}

// foundNothing reports whether a holder has searched for a pin without finding a block. One that has just
// started, or whose node is down, also counts no blocks, but may have all of them from an add.
func foundNothing(holder api.PinInfoShort) bool {
	searched := holder.Reason == api.ReasonNoProviders || holder.Reason == api.ReasonUnanswered
	return searched && holder.Blocks == 0 && len(holder.Shallow) == 0
}

// namespaceStatuses is an optional method of Statuses. Without it, no copy of a claimed pin is confirmed.
type namespaceStatuses interface {
	StatusAsSeenIn(namespace string, info api.GlobalPinInfo) (api.GlobalPinInfo, bool, error)
}

// completeCopies counts the holders that have pin within the depth and size limits of a namespace. It may modify info.
func (c *Decider) completeCopies(namespace string, pin api.Pin, info api.GlobalPinInfo) (complete int, err error) {
	if pin.Claimed {
		statuses, ok := c.deps.Statuses.(namespaceStatuses)
		if !ok || copies.In(info).Total() == 0 {
			return 0, nil
		}
		if info, _, err = statuses.StatusAsSeenIn(namespace, info); err != nil {
			return 0, err
		}
	}
	for _, id := range pin.Allocations {
		if copies.In(info).Holder(id).Complete() {
			complete++
		}
	}
	return complete, nil
}
