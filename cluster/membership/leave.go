package membership

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Leave permanently removes this peer from the cluster; its pins are then reallocated. It fails if
// the others would lose quorum or a pin would have fewer live holders than its minimum. That count
// is of holders that are up, regardless of their fetch progress. Errors: conflict, invalid, no_leader.
func (c *Members) Leave(ctx context.Context) error {
	if len(c.peers.Members()) < 2 {
		return api.Errorf(api.CodeConflict, "this peer is the only member of its cluster")
	}
	if err := c.checkReplicasWithoutSelf(ctx); err != nil {
		return err
	}
	return c.RemovePeer(ctx, api.RemoveRequest{Peer: c.cfg.Self})
}

// checkReplicasWithoutSelf fails if a pin would be under-replicated without this peer.
func (c *Members) checkReplicasWithoutSelf(ctx context.Context) error {
	c.agreement.CatchUp(ctx) // a pin may just have been written through this peer
	var first api.Cid
	missing := 0
	for pin, err := range c.state.Select(ctx, api.PinFilter{Peer: c.cfg.Self}) {
		if err != nil {
			return err
		}
		if pin.IsEverywhere() || c.liveReplicas(pin) >= pin.ReplicationFactorMin {
			continue
		}
		if missing++; missing == 1 {
			first = pin.Cid
		}
	}
	if missing > 0 {
		return api.Errorf(api.CodeConflict, "without this peer %d pins would have fewer live replicas than their minimum, for example %s", missing, first)
	}
	return nil
}

// liveReplicas counts the holders of pin that are up, excluding this peer.
func (c *Members) liveReplicas(pin api.Pin) int {
	live := 0
	for _, holder := range pin.Allocations {
		if view, ok := c.peers.View(holder); ok && holder != c.cfg.Self && view.State == api.PeerUp {
			live++
		}
	}
	return live
}
