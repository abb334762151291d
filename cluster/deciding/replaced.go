package deciding

import (
	"context"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/state"
)

// replacedHolders returns the holders of a pin that are down and have a replacement. They stay allocated until that
// is complete, but must not count as replicas in its place.
func (c *Decider) replacedHolders(pin api.Pin) []peer.ID {
	if pin.IsEverywhere() || len(pin.Allocations) <= pin.ReplicationFactorMax {
		return nil
	}
	staying := slices.DeleteFunc(slices.Clone(pin.Allocations), c.deps.Peers.Draining)
	extra := max(0, len(staying)-pin.ReplicationFactorMax)
	down := slices.DeleteFunc(staying, func(id peer.ID) bool {
		view, known := c.deps.Peers.View(id)
		return !known || !view.State.Lost()
	})
	return down[:min(extra, len(down))]
}

// reallocateBesideReplaced is reallocate for a pin that may have replacedHolders. They keep their positions.
func (c *Decider) reallocateBesideReplaced(ctx context.Context, pin api.Pin, unable map[peer.ID]bool) (agreement.Command, error) {
	replaced, rest := c.replacedHolders(pin), pin
	rest.Allocations = slices.DeleteFunc(slices.Clone(pin.Allocations), func(id peer.ID) bool { return slices.Contains(replaced, id) })
	cmd, err := c.reallocate(ctx, rest, unable)
	moved, ok := cmd.(state.PinCommand)
	if !ok {
		return cmd, err
	}
	kept := slices.DeleteFunc(slices.Clone(pin.Allocations), func(id peer.ID) bool { return rest.AllocatedTo(id) && !moved.Pin.AllocatedTo(id) })
	moved.Pin.Allocations = appendMissing(kept, moved.Pin.Allocations)
	return moved, err
}
