package relocate

import (
	"math"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/shard/siblings"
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
	oldest := pin.Allocations[:min(len(pin.Allocations), pin.ReplicationFactorMax)]
	if r.Rebalancing(pin) { // the allocator would take the overfull holder for gone
		pin.Allocations = oldest
	}
	decision, err := consider(r.WithSpread(pin)) // repair reports the error
	return decision, err == nil && slices.ContainsFunc(decision.Misplaced, func(id peer.ID) bool { return slices.Contains(oldest, id) })
}

// Rebalancing reports whether a pin has an overfull holder and too many holders, so that a rebalance will release one.
func (r *Relocator) Rebalancing(pin api.Pin) bool {
	_, gives := r.State.Rebalance().Gives(pin.Cid, pin.Allocations)
	return gives && !pin.IsEverywhere() && len(pin.Allocations) > pin.ReplicationFactorMax
}

// BestSpread has the allocator place a pin as if the ranked holders were the only peers with space. Named holders come
// first, and those against the pin's tags last. The order decides among those that are spread equally well.
func (r *Relocator) BestSpread(members *peers.Peers, pin api.Pin, ranked []peer.ID) ([]peer.ID, error) {
	request := allocator.Request{Cid: pin.Cid.Cid, Min: pin.ReplicationFactorMax, Max: pin.ReplicationFactorMax,
		Affinity: ranked, Named: pin.UserAllocations, Require: pin.Require, Avoid: pin.Avoid, SpreadBy: pin.SpreadBy}
	stays := func(id peer.ID) bool {
		view, known := members.View(id)
		return known && !view.State.Lost() && !members.Draining(id)
	}
	for _, holders := range siblings.Holders(r.State, pin) {
		// A sibling counts where its oldest live holder is, because its replacement may be cancelled too.
		if i := slices.IndexFunc(holders, stays); i >= 0 {
			request.Siblings = append(request.Siblings, holders[i:i+1])
		}
	}
	var candidates []allocator.Candidate
	for i, id := range slices.Concat(ranked, slices.Concat(request.Siblings...)) {
		view, _ := members.View(id)
		candidates = append(candidates, allocator.Candidate{ID: id, Tags: view.Report.Tags, Silent: view.Report.Version == "",
			Live: true, Usable: i < len(ranked), Free: math.MaxInt64})
	}
	holders := allocator.NewPeers(candidates, r.SpreadBy)
	request.Prefer = Without(ranked, Without(ranked, pin.UserAllocations))
	if complying := Without(ranked, holders.Violating(pin.Require, pin.Avoid)); pin.HasTags() && len(complying) < request.Max {
		request.Prefer, request.Named, request.Require, request.Avoid = complying, complying, nil, nil
	}
	decision, err := holders.Place(request)
	return decision.Allocations, err
}
