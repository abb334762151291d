package leading

import (
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/mover"
)

// MoveStats summarizes why replicas move and what blocks them.
type MoveStats struct {
	Resting     int    // members in maintenance
	Rebalancing bool   // a rebalance is running
	ToBalance   uint64 // bytes that the rebalance has left to move; 0 except on the leader
	Adopting    bool   // a policy change is running
	// Moves counts this peer's moves as leader since it started.
	Moves map[api.RepairReason]mover.Picture
}

// Moves returns the current move statistics.
func (c *Duties) Moves() MoveStats {
	out := MoveStats{Resting: len(c.peers.Resting()), Rebalancing: c.state.Rebalance().Running(), Adopting: c.state.Policy().Running(),
		Moves: map[api.RepairReason]mover.Picture{}}
	if c.peers.Paused() {
		out.Resting = len(c.peers.Members())
	}
	if _, bytes, _ := c.balances.get(); bytes != nil {
		out.ToBalance = *bytes
	}
	for reason, totals := range map[api.RepairReason]*mover.Totals{api.RepairLost: &c.repairs.totals, api.RepairShort: &c.repairs.shortTotals, api.RepairDoubt: &c.unproven, api.RepairDrain: &c.drains.totals,
		api.RepairWishes: &c.wished, api.RepairPolicy: &c.adopted, api.RepairBalance: &c.balanced, api.RepairSpare: &c.spare} {
		out.Moves[reason] = totals.Picture()
	}
	return out
}
