package deciding

import (
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/shard/siblings"
)

// oneBlock is the size by which a single block is placed.
const oneBlock = 1

// requestFor builds the allocator request for a pin that keeps its form.
func (c *Decider) requestFor(pin api.Pin) allocator.Request {
	pin.Shard = pin.RootOnly()
	req := c.newRequest(pin.Cid, pin.PinOptions, pin.Allocations)
	req.Siblings = siblings.Holders(c.deps.State, pin)
	if len(pin.SpreadBy) > 0 { // a holder that was replaced during an outage has the blocks until its next GC
		for _, former := range c.deps.State.Former(pin.Cid.Cid) {
			if former.Reason == "" {
				req.Affinity = append(req.Affinity, former.Peer)
			}
		}
	}
	switch {
	case pin.IsShard() && pin.ShardSize > 0:
		req.Bytes, req.More = pin.ShardSize, false
	case pin.Sharding.Complete() && pin.Stored().Mode.MaxDepth() < 0:
		req.Bytes, req.More = pin.Sharding.Bytes, false
	}
	if len(pin.SpreadBy) > 0 && len(req.Have) >= req.Max { // the allocator adds no doubted peer
		req.Doubted = append(req.Doubted, c.formerDecliners(&req)...)
	}
	return req
}

// onEmbeddedNodes restricts the root of a sharded pin to peers with an embedded node, which alone can serve
// its shards over bitswap. If they are too few for the minimum, a new pin prefers them.
func (c *Decider) onEmbeddedNodes(req allocator.Request) allocator.Request {
	peers, external := c.recentPeers(), false
	for _, candidate := range peers.Candidates() {
		external = external || candidate.NoLevels
	}
	if !external {
		return req
	}
	embedded, err := peers.Place(allocator.Request{Cid: req.Cid, Bytes: req.Bytes, Levels: true, Min: 1, Max: req.Max,
		Require: req.Require, Avoid: req.Avoid, SpreadBy: req.SpreadBy})
	if err != nil {
		return req
	}
	if req.Levels = len(embedded.Allocations) >= req.Min; !req.Levels && len(req.Have)+len(req.Prefer) == 0 {
		req.Prefer = embedded.Allocations
	}
	return req
}

// lockKey returns the CID to lock while deciding about id. The shards of a stripe share one, so that each
// placement sees the peers and failure domains that the previous one chose.
func (c *Decider) lockKey(id api.Cid) cid.Cid {
	if id.Defined() && id.Type() == cid.DagCBOR { // as every coded shard is
		if pin, _, err := c.deps.State.Get(id.Cid); err == nil && pin.Stripe != nil {
			return pin.Stripe.Shards[0].Cid
		}
	}
	return id.Cid
}
