package deciding

import (
	"context"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
)

// avoidLate revises a decision that adds a peer which may be cut off, although it counts as up for some more seconds.
// The result has as many holders.
func (c *Decider) avoidLate(ctx context.Context, peers *allocator.Peers, req allocator.Request, decision allocator.Decision,
	afterFailure bool) allocator.Decision {
	isLate := func(id peer.ID) bool {
		view, _ := c.deps.Peers.View(id)
		return sickness.Late(&view) && id != req.Near && !slices.Contains(req.Prefer, id) && !slices.Contains(req.Have, id)
	}
	if !slices.ContainsFunc(decision.Added, isLate) {
		return decision
	}
	var late, missing []peer.ID
	for _, view := range c.deps.Monitor.View() {
		if id := view.Report.Peer; isLate(id) {
			if late = append(late, id); sickness.Missing(&view, afterFailure) {
				missing = append(missing, id)
			}
		}
	}
	avoiding := func(ids []peer.ID) (allocator.Decision, error) {
		req := req
		req.Doubted = slices.Concat(req.Doubted, ids) // the allocator adds no doubted peer
		return c.placeWithSize(ctx, peers, req)
	}
	if punctual, err := avoiding(late); err == nil {
		req.Affinity = slices.Concat(req.Affinity, punctual.Added) // which does not outrank the spread
	}
	if other, err := avoiding(missing); err == nil && len(other.Added) >= len(decision.Added) {
		return other
	}
	return decision
}
