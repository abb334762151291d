package relocate

import (
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
)

// WithSpread returns pin with the cluster's spread, unless it has its own. The allocator then also moves live
// copies to meet it. The result must not be stored.
func (r *Relocator) WithSpread(pin api.Pin) api.Pin {
	if len(pin.SpreadBy) == 0 {
		pin.SpreadBy = r.SpreadBy
	}
	return pin
}

// BetterSpread returns the placement of a pin if it replaces one of the oldest holders by a peer that shares fewer
// failure domains with the others. If it adds no peer, that move has begun. Coded shards are spread with their stripe.
func (r *Relocator) BetterSpread(pin api.Pin, consider func(api.Pin) (allocator.Decision, error)) (allocator.Decision, bool) {
	if pin.ReplicationFactorMax < 2 || len(pin.Allocations) < 2 || layout.Of(pin).Coded() {
		return allocator.Decision{}, false
	}
	if _, gives := r.State.Rebalance().Gives(pin.Cid, pin.Allocations); gives {
		return allocator.Decision{}, false
	}
	decision, err := consider(r.WithSpread(pin)) // repair reports the error
	oldest := pin.Allocations[:min(len(pin.Allocations), pin.ReplicationFactorMax)]
	return decision, err == nil && slices.ContainsFunc(decision.Misplaced, func(id peer.ID) bool { return slices.Contains(oldest, id) })
}
