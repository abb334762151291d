package sharding

import (
	"fmt"
	"slices"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
)

// withTarget returns now with another Target.
func withTarget(now, target api.Sharding) *api.Sharding {
	if now.State != api.ShardsStored {
		return &target
	}
	now.Next = &api.NextLayout{Layout: target.Layout, ShardSize: target.ShardSize, Erasure: target.Erasure, Shards: target.Shards,
		Verified: target.Verified, Problem: target.Problem}
	return &now
}

// recode returns the form that leads from now to a layout with another code than its Target. It returns nil
// while a layout that is not in the state sharded may have the only copy of some blocks.
func recode(now, layout api.Sharding) *api.Sharding {
	switch {
	case now.State == api.ShardsStored && now.Erasure == layout.Erasure:
		return inState(now, now.State)
	case now.State == api.ShardsStored, now.State == api.ShardsSplitting && now.Shards == 0:
		layout.Base = now.Base
		return withTarget(now, *inState(layout, api.ShardsSplitting))
	}
	return nil
}

// neededCopies returns the number of replicas that the code of a pin must equal. A sole owner may choose a code
// below its maximum replication, but no namespace gets less than it asks for because of another.
func (l *Leader) neededCopies(pin api.Pin) (int, error) {
	if !pin.Claimed {
		return pin.ReplicationFactorMin, nil
	}
	claims, err := l.State.ClaimsOn(pin.Cid.Cid)
	claims = slices.DeleteFunc(claims, func(c api.Claim) bool {
		overQuota := c.Pending && c.Limit > 0 && pin.Sharding != nil && c.Limit < pin.Sharding.Bytes
		return overQuota || c.Options.Mode.MaxDepth() >= 0
	})
	lowest, highest, shared := 0, 0, false
	for _, c := range claims {
		lowest, highest = max(lowest, c.Options.ReplicationFactorMin), max(highest, c.Options.ReplicationFactorMax)
		shared = shared || trash.Owner(c.Namespace) != trash.Owner(claims[0].Namespace)
	}
	if shared {
		return highest, err
	}
	return lowest, err
}

// mayLackParity reports whether a pin may ask for more than its code gives.
func mayLackParity(pin api.Pin) bool {
	code := pin.Sharding.Target().Erasure
	return code != "" && (pin.IsEverywhere() || pin.ReplicationFactorMax > code.Copies())
}

// saferForm returns nil unless the code of a pin is too weak for its claims, and the pin can be converted now. The
// new form has more parity on as many peers, or replicated shards if there is no such code.
func (l *Leader) saferForm(pin api.Pin) (to *api.Sharding, _ error) {
	if !mayLackParity(pin) {
		return nil, nil
	}
	now, target := *pin.Sharding, pin.Sharding.Target()
	needed, err := l.neededCopies(pin)
	if err != nil || needed <= target.Erasure.Copies() {
		return nil, err
	}
	code, _ := api.ParseErasure(fmt.Sprintf("%d+%d", target.Erasure.Width()-needed+1, needed-1)) // empty if it is impossible
	if now.State == api.ShardsSplitting {                                                        // its whole copies must not give way to the weaker code
		now.Erasure = code
		return restarted(now), nil
	}
	return recode(now, *newLayout(target.ShardSize, code)), nil
}

// ownMaximum returns the maximum replication factor that a pin would have without Sharding.RootHolders.
func (l *Leader) ownMaximum(pin api.Pin) (int, error) {
	switch {
	case pin.ReplicationFactorMax != pin.Sharding.RootHolders():
	case pin.Claimed:
		claims, err := l.State.ClaimsOn(pin.Cid.Cid)
		if err != nil || len(claims) == 0 {
			return pin.ReplicationFactorMax, err
		}
		options, _ := api.MergeClaims(claims)
		return max(options.ReplicationFactorMax, pin.ReplicationFactorMin), nil
	case pin.Inherited.Replication && l.Defaults.ReplicationFactorMax >= pin.ReplicationFactorMin:
		return min(l.Defaults.ReplicationFactorMax, pin.ReplicationFactorMax), nil
	}
	return pin.ReplicationFactorMax, nil
}

// withRootHolders returns a pin whose holders are to store only its root, with another Sharding.RootHolders.
func (l *Leader) withRootHolders(pin api.Pin, floor int) (api.Pin, error) {
	own, err := l.ownMaximum(pin)
	if floor > 0 && !pin.Claimed && own == pin.Sharding.RootHolders() { // the earlier code has set it
		own = pin.ReplicationFactorMin
	}
	pin.ReplicationFactorMax = max(own, floor)
	candidates, _ := l.Pins.Look(nil)
	request := requestFor(pin.Cid.Cid, pin.PinOptions)
	request.Have, request.Bytes, request.Copied = pin.Allocations, 1, true
	for _, request.Levels = range []bool{true, false} { // embedded nodes first; repair adds what is still missing
		if decision, err := allocator.NewPeers(candidates, l.Defaults.SpreadBy).Place(request); err == nil {
			pin.Allocations = decision.Allocations
			break
		}
	}
	return pin, err
}
