package leading

import (
	"maps"
	"slices"
	"sync/atomic"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/cluster/mover"
)

// RepairStats summarizes repair. LostPeers and LostReplicas are zero except on the leader.
type RepairStats struct {
	LostPeers    int    // holders that were removed or are down beyond the grace period
	LostReplicas uint64 // replicas still allocated to them
	Moved        uint64 // pins reallocated or topped up since this peer started
	Failed       uint64 // attempts that failed for lack of peers or of a quorum
}

type repairs struct {
	totals      mover.Totals
	shortTotals mover.Totals
	lost        atomic.Pointer[[]peer.ID]
	short       shortages
	unmet       shortages
}

// setLost publishes the lost peers, except those in maintenance.
func (r *repairs) see(lost losses) {
	ids := slices.Collect(maps.Keys(lost))
	ids = slices.DeleteFunc(ids, func(id peer.ID) bool { return lost[id].urgency == noPins })
	r.lost.Store(&ids)
}

// Repairs returns the current repair statistics.
func (c *Duties) Repairs() RepairStats {
	lost, short := c.repairs.totals.Picture(), c.repairs.shortTotals.Picture()
	out := RepairStats{Moved: lost.Moved + short.Moved, Failed: lost.Failed + short.Failed}
	if lost := c.repairs.lost.Load(); lost != nil {
		pins := c.state.Stats().Peers
		out.LostPeers = len(*lost)
		for _, id := range *lost {
			out.LostReplicas += pins[id]
		}
	}
	return out
}
