package deciding

import (
	"errors"
	"slices"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
)

// placeOn runs the allocator. If too few peers have space for the pin's minimum, it overbooks them.
func (c *Decider) placeOn(peers *allocator.Peers, req allocator.Request) (allocator.Decision, error) {
	_, decision, err := c.placeOrOverbook(peers, req)
	return decision, err
}

// placeOrOverbook is placeOn, and also returns the peers as the decision saw them.
func (c *Decider) placeOrOverbook(peers *allocator.Peers, req allocator.Request) (*allocator.Peers, allocator.Decision, error) {
	decision, err := peers.Place(req)
	// A leaving holder that has no replacement causes no error.
	if !errors.Is(err, api.ErrNotEnoughPeers) && (len(req.Have) == 0 || req.Bytes <= oneBlock) {
		return peers, decision, err
	}
	if candidates, changed := overbook(peers.Candidates(), &req); changed {
		overbooked := allocator.NewPeers(candidates, c.cfg.SpreadBy)
		if more, failed := overbooked.Place(req); err != nil || len(more.Added) > len(decision.Added) {
			return overbooked, more, failed
		}
	}
	return peers, decision, err
}

// overbook lets the peers that lack space only because of their queued pins take a replica. It marks them as resting,
// so that they come last and only up to the minimum. It changes candidates.
func overbook(candidates []allocator.Candidate, req *allocator.Request) (_ []allocator.Candidate, changed bool) {
	for i := range candidates {
		if c := &candidates[i]; c.Usable && !c.HasRoom(req) && mayFit(*c, req) && !slices.Contains(req.Have, c.ID) {
			c.Coming, c.Resting, c.Why, changed = 0, true, "its queued pins may need its free space", true
		}
	}
	return candidates, changed
}

// mayFit reports whether a peer has space for a replica if its queued pins need none, as those of absent content do.
func mayFit(candidate allocator.Candidate, req *allocator.Request) bool {
	candidate.Coming = 0
	return candidate.HasRoom(req)
}
