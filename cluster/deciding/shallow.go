package deciding

import (
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/state"
)

// shallowOptions returns the options of pin with the depth and the replication of the claims that need
// less than all of it. The maximum is 0 if there are none.
func (c *Decider) shallowOptions(pin api.Pin) (api.PinOptions, error) {
	if !pin.Claimed || pin.RootOnly() { // a root fits wherever a shallow copy does
		return api.PinOptions{}, nil
	}
	set, err := claims.Load(c.deps.State, pin.Cid, pin)
	shallow := slices.DeleteFunc(set.Claims, func(claim api.Claim) bool { return claim.Options.Mode.Covers(pin.Mode) })
	if len(shallow) == 0 {
		return api.PinOptions{}, err
	}
	own, _ := api.MergeClaims(shallow)
	options := pin.PinOptions
	options.Mode, options.ReplicationFactorMin, options.ReplicationFactorMax = own.Mode, 1, min(own.ReplicationFactorMax, pin.ReplicationFactorMax)
	return options, nil
}

// shallowHolders returns the peers to add to a pin's holders so that its shallower claims have their
// replicas, although the entire pin fits on too few peers (INV-ISOLATED).
func (c *Decider) shallowHolders(pin api.Pin, lost map[peer.ID]bool) ([]peer.ID, error) {
	options, err := c.shallowOptions(pin)
	if options.ReplicationFactorMax <= 0 {
		return nil, err
	}
	decision, _ := c.placeOn(c.Peers(lost), c.newRequest(pin.Cid, options, pin.Allocations)) // no peer is added if it fails
	return decision.Added, nil
}

// keepShallowHolders amends a command that moves pin off the peers that cannot store all of it. As many
// of them stay as the shallower claims need.
func (c *Decider) keepShallowHolders(pin api.Pin, cmd agreement.Command) (agreement.Command, error) {
	options, err := c.shallowOptions(pin)
	moved, ok := cmd.(state.PinCommand)
	if !ok || options.ReplicationFactorMax <= 0 {
		return cmd, err
	}
	holders := moved.Pin.Allocations
	live := 0
	for _, id := range appendMissing(holders, pin.Allocations) {
		if view, known := c.deps.Peers.View(id); known && !view.State.Lost() && !c.deps.Peers.Draining(id) && live < options.ReplicationFactorMax {
			holders, live = appendMissing(holders, []peer.ID{id}), live+1
		}
	}
	if len(holders) == len(pin.Allocations) && len(appendMissing(holders, pin.Allocations)) == len(holders) {
		return nil, agreement.ErrNothingToDo
	}
	moved.Pin.Allocations = holders
	return moved, nil
}
