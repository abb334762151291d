package leading

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/mover"
)

// Repair returns the progress of every kind of replica movement. Errors: no_leader.
func (c *Duties) Repair() (api.Repair, error) {
	if err := c.agreement.Leads(); err != nil {
		return api.Repair{}, err
	}
	out := api.Repair{Leader: c.peers.Self(), LeaderName: c.peers.NameOf(c.peers.Self()), PinsPerSecond: uint64(c.cfg.RepairRate), BytesPerSecond: c.cfg.RepairBytes}
	for _, view := range c.monitor.View() {
		if !view.State.Lost() {
			out.QueuedPins += view.Report.PinQueue
		}
	}
	short, err := c.CountUnderReplicated()
	if err != nil {
		return api.Repair{}, err
	}
	size := c.pins.MeanSize()
	repairs, drains := c.Repairs(), c.Drains()
	unproven, unprovenNotes := doubts{c}.UnprovenStatus()
	toBalance, bytes, waiting := c.balances.get()
	var waits []string
	if waiting != "" {
		waits = []string{waiting}
	}
	var adopting []string
	if _, note := c.adoptions.status(); note != "" {
		adopting = []string{note}
	}
	out.Sources = []api.RepairSource{
		sourceOf(api.RepairLost, &c.repairs.totals, &repairs.LostReplicas, size, c.LostBlocked()),
		sourceOf(api.RepairShort, &c.repairs.shortTotals, &short, size, c.repairs.short.describe(tooFewReplicas, noPlace)),
		sourceOf(api.RepairDoubt, &c.unproven, &unproven, size, unprovenNotes),
		sourceOf(api.RepairDrain, &c.drains.totals, &drains.PinsLeft, size, c.drainBlocked()),
		sourceOf(api.RepairWishes, &c.wished, nil, size, c.repairs.unmet.describe("", noTags)),
		sourceOf(api.RepairPolicy, &c.adopted, nil, size, adopting),
		sourceOf(api.RepairBalance, &c.balanced, toBalance, size, waits),
		sourceOf(api.RepairSpare, &c.spare, nil, size, nil),
	}
	if bytes != nil { // more exact than the estimate from the mean size
		i := slices.IndexFunc(out.Sources, func(s api.RepairSource) bool { return s.Reason == api.RepairBalance })
		out.Sources[i].BytesLeft = bytes
	}
	if rest := c.peers.AllRest(); !rest.Until.IsZero() {
		for i := range out.Sources {
			out.Sources[i].Blocked = append(out.Sources[i].Blocked, fmt.Sprintf("the cluster is in maintenance until %s: only pins with fewer live copies than their minimum are repaired", rest.Until.Format(time.RFC3339)))
		}
	}
	return out, nil
}

// sourceOf describes one kind of movement. left is the number of pins to go, or nil if unknown.
func sourceOf(reason api.RepairReason, totals *mover.Totals, left *uint64, size float64, blocked []string) api.RepairSource {
	now := totals.Picture()
	out := api.RepairSource{Reason: reason, PinsLeft: left, UnderWay: now.UnderWay, PinsMoved: now.Moved, BytesMoved: now.Bytes, Failed: now.Failed,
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

// CountUnderReplicated counts the pins that could get more replicas on the current peers.
func (c *Duties) CountUnderReplicated() (pins uint64, err error) {
	usable := 0
	candidates, _ := c.pins.Look(nil)
	for _, candidate := range candidates {
		if candidate.Usable && !candidate.Resting {
			usable++
		}
	}
	for _, err := range c.state.WantingReplicas(usable) {
		if err != nil {
			return 0, err
		}
		pins++
	}
	return pins, nil
}

const (
	noPlace = "pins with fewer live copies than their minimum that no other peer can take: %d. " +
		"Restart the peers that are down, free space on full ones, or add peers. First: %s"
	noTags = "pins for which too few peers have the required tags: %d. First: %s"
)

// LostBlocked describes what delays the repair of the lost peers' pins.
func (c *Duties) LostBlocked() []string {
	out := c.repairs.short.describe(lostPeers, noPlace)
	pins := c.state.Stats().Peers
	for _, view := range c.monitor.View() {
		id := view.Report.Peer
		if !view.State.Lost() || pins[id] == 0 {
			continue
		}
		wait := c.cfg.BelowMaxGrace - time.Since(view.Since)
		if rest := c.peers.Rests(id); !rest.Until.IsZero() {
			out = append(out, fmt.Sprintf("%s is "+describeLoss(view)+" and in maintenance until %s: its %d pins are not moved", c.peers.Called(id), rest.Until.Format(time.RFC3339), pins[id]))
		} else if wait > 0 {
			out = append(out, fmt.Sprintf("%s is "+describeLoss(view)+": those of its %d pins that still have their minimum are moved in %s unless it returns", c.peers.Called(id), pins[id], wait.Round(time.Second)))
		}
	}
	for _, condition := range c.LastCopyConditions() {
		out = append(out, condition.Message)
	}
	return out
}

func describeLoss(view api.PeerView) string {
	if view.State == api.PeerNodeDown {
		return "without its IPFS node"
	}
	return "down"
}

// Blocked describes the pins that could not leave draining peers in the last round.
func (c *Duties) drainBlocked() []string {
	var out []string
	for _, id := range c.peers.Drained() {
		drain, _ := c.drains.status(id, true, 0)
		for _, problem := range drain.Problems {
			if problem.Cid.Defined() {
				out = append(out, fmt.Sprintf("%s stays on %s: %s", problem.Cid, c.peers.Called(id), problem.Error))
			} else {
				out = append(out, fmt.Sprintf("%s: %s", c.peers.Called(id), problem.Error))
			}
		}
	}
	return out
}
