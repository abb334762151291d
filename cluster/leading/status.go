package leading

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/mover"
)

// RepairStats summarizes repair. LostPeers and LostReplicas are zero except on the leader.
type RepairStats struct {
	LostPeers    int    // holders that were removed or are down beyond the grace period
	LostReplicas uint64 // replicas still allocated to them
	Moved        uint64 // pins reallocated or topped up since this peer started
	Failed       uint64 // attempts that failed for lack of peers or of a quorum
}

// Repairs returns the current repair statistics.
func (c *Duties) Repairs() RepairStats {
	lost, short := c.repair.LostTotals.Picture(), c.repair.ShortTotals.Picture()
	out := RepairStats{Moved: lost.Moved + short.Moved, Failed: lost.Failed + short.Failed}
	out.LostPeers, out.LostReplicas = c.repair.Lost()
	return out
}

// DrainStats summarizes the drains in progress.
type DrainStats struct {
	Peers         int
	PinsLeft      uint64
	Moved, Failed uint64 // pins moved and failed attempts, since this peer started
}

// Drains returns the current drain statistics.
func (c *Duties) Drains() DrainStats {
	totals := c.drain.Totals.Picture()
	out := DrainStats{Moved: totals.Moved, Failed: totals.Failed}
	pins := c.deps.State.Stats().Peers
	for _, id := range c.deps.Peers.Drained() {
		out.Peers++
		out.PinsLeft += pins[id]
	}
	return out
}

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
	out := MoveStats{
		Resting:     len(c.deps.Peers.Resting()),
		Rebalancing: c.deps.State.Rebalance().Running(),
		Adopting:    c.deps.State.Policy().Running(),
		Moves: map[api.RepairReason]mover.Picture{
			api.RepairLost:    c.repair.LostTotals.Picture(),
			api.RepairShort:   c.repair.ShortTotals.Picture(),
			api.RepairDoubt:   c.repair.UnprovenTotals.Picture(),
			api.RepairSpare:   c.repair.ExcessTotals.Picture(),
			api.RepairDrain:   c.drain.Totals.Picture(),
			api.RepairWishes:  c.policy.ConstraintTotals.Picture(),
			api.RepairPolicy:  c.policy.DefaultsTotals.Picture(),
			api.RepairBalance: c.rebalance.Totals.Picture(),
		},
	}
	if c.deps.Peers.Paused() {
		out.Resting = len(c.deps.Peers.Members())
	}
	if _, bytes, _ := c.rebalance.Progress.Get(); bytes != nil {
		out.ToBalance = *bytes
	}
	return out
}

// Repair returns the progress of every kind of replica movement. Errors: no_leader.
func (c *Duties) Repair() (api.Repair, error) {
	if err := c.deps.Agreement.Leads(); err != nil {
		return api.Repair{}, err
	}
	limits := c.cfg.Limits.Current()
	out := api.Repair{Leader: c.deps.Peers.Self(), LeaderName: c.deps.Peers.NameOf(c.deps.Peers.Self()),
		PinsPerSecond: uint64(limits.Pins), BytesPerSecond: limits.Bytes}
	for _, view := range c.deps.Monitor.View() {
		if !view.State.Lost() {
			out.QueuedPins += view.Report.PinQueue
		}
	}
	short, err := c.repair.CountUnderReplicated()
	if err != nil {
		return api.Repair{}, err
	}
	out.Zones = c.survey.Zones()
	size := c.deps.Pins.MeanSize()
	repairs, drains := c.Repairs(), c.Drains()
	unproven, unprovenNotes := c.repair.UnprovenStatus()
	toBalance, bytes, waiting := c.rebalance.Progress.Get()
	var violations []string
	if pins, first := c.policy.Violations(); pins > 0 {
		violations = []string{fmt.Sprintf("pins for which too few peers have the required tags: %d. First: %s", pins, first)}
	}
	lost := sourceOf(api.RepairLost, &c.repair.LostTotals, &repairs.LostReplicas, size, nil)
	lost.Blocked, lost.BelowMinimum = c.repair.LostBlocked()
	topUp := sourceOf(api.RepairShort, &c.repair.ShortTotals, &short, size, nil)
	topUp.Blocked, topUp.BelowMinimum = c.repair.ShortBlocked()
	out.Sources = []api.RepairSource{
		lost, topUp,
		sourceOf(api.RepairDoubt, &c.repair.UnprovenTotals, &unproven, size, unprovenNotes),
		sourceOf(api.RepairDrain, &c.drain.Totals, &drains.PinsLeft, size, c.drain.Blocked()),
		sourceOf(api.RepairWishes, &c.policy.ConstraintTotals, nil, size, violations),
		sourceOf(api.RepairPolicy, &c.policy.DefaultsTotals, nil, size, listOf(c.policy.Blocked())),
		sourceOf(api.RepairBalance, &c.rebalance.Totals, toBalance, size, listOf(waiting)),
		sourceOf(api.RepairSpare, &c.repair.ExcessTotals, nil, size, nil),
	}
	if bytes != nil { // more exact than the estimate from the mean size
		i := slices.IndexFunc(out.Sources, func(s api.RepairSource) bool { return s.Reason == api.RepairBalance })
		out.Sources[i].BytesLeft = bytes
	}
	if rest := c.deps.Peers.AllRest(); !rest.Until.IsZero() {
		for i := range out.Sources {
			out.Sources[i].Blocked = append(out.Sources[i].Blocked, fmt.Sprintf(
				"the cluster is in maintenance until %s: only pins with fewer live copies than their minimum are repaired",
				rest.Until.Format(time.RFC3339)))
		}
	}
	return out, nil
}

// sourceOf returns the progress of one kind of replica move. left is the number of pins to go, or
// nil if unknown; size is the mean replica size in bytes.
func sourceOf(reason api.RepairReason, totals *mover.Totals, left *uint64, size float64, blocked []string) api.RepairSource {
	now := totals.Picture()
	out := api.RepairSource{Reason: reason, PinsLeft: left, UnderWay: now.UnderWay,
		PinsMoved: now.Moved, BytesMoved: now.Bytes, Failed: now.Failed,
		PinsPerSecond: now.PinsPerSecond, BytesPerSecond: now.BytesPerSecond, Blocked: blocked}
	if left == nil {
		return out
	}
	bytes := uint64(math.Round(float64(*left) * size))
	out.BytesLeft = &bytes
	if *left > 0 && now.PinsPerSecond > 0 {
		seconds := math.Ceil(float64(*left) / now.PinsPerSecond)
		out.SecondsLeft = &seconds
	}
	return out
}

// Conditions returns the alerts that this peer raises as leader.
func (c *Duties) Conditions() []api.Condition {
	return slices.Concat(c.policy.Conditions(), c.repair.ShortageConditions(), c.maintenanceConditions(),
		c.repair.StuckConditions(), c.repair.LastCopyConditions(), c.survey.Conditions())
}

// listOf returns a list of one message, or nil if the message is empty.
func listOf(message string) []string {
	if message == "" {
		return nil
	}
	return []string{message}
}
