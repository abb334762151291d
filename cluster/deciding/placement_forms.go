package deciding

import (
	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
)

// oneBlock is the size by which a single block is placed.
const oneBlock = 1

// requestFor builds the allocator request for a pin that keeps its form.
func (c *Decider) requestFor(pin api.Pin) allocator.Request {
	pin.Shard = pin.RootOnly()
	req := c.newRequest(pin.Cid, pin.PinOptions, pin.Allocations)
	switch {
	case pin.IsShard() && pin.ShardSize > 0:
		req.Bytes, req.More = pin.ShardSize, false
	case pin.Sharding.Complete() && pin.Stored().Mode.MaxDepth() < 0:
		req.Bytes, req.More = pin.Sharding.Bytes, false
	}
	return req
}

// onEmbeddedNodes restricts the root of a sharded pin to peers with an embedded node, which alone can serve
// its shards over bitswap. If they are too few for the minimum, a new pin prefers them.
func (c *Decider) onEmbeddedNodes(req allocator.Request) allocator.Request {
	seen := c.cachedSnapshot()
	if seen == nil {
		seen = c.takeSnapshot()
	}
	external := false
	for _, candidate := range seen.peers.Candidates() {
		external = external || candidate.NoLevels
	}
	if !external {
		return req
	}
	embedded, err := seen.peers.Place(allocator.Request{Cid: req.Cid, Bytes: req.Bytes, Levels: true, Min: 1, Max: req.Max,
		Require: req.Require, Avoid: req.Avoid, SpreadBy: req.SpreadBy})
	if err != nil {
		return req
	}
	if req.Levels = len(embedded.Allocations) >= req.Min; !req.Levels && len(req.Have)+len(req.Prefer) == 0 {
		req.Prefer = embedded.Allocations
	}
	return req
}
