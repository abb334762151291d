package overview

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// activities describes the work in progress, most urgent first.
func (s *snapshot) activities(found probes) []api.Activity {
	out := append([]api.Activity{}, s.repairs()...)
	out = append(out, s.drains()...)
	if s.rebalancing {
		out = append(out, s.moves(api.ActivityRebalance, api.RepairBalance, "Rebalancing the peers"))
	}
	if s.applyingPolicy {
		out = append(out, s.moves(api.ActivityPolicy, api.RepairPolicy, "Applying the default pin options to existing pins"))
	}
	if left := s.fetching(found); left > 0 {
		out = append(out, api.Activity{Kind: api.ActivityFetch, Summary: "Fetching " + count(left, "replica", "replicas") + "."})
	}
	return append(out, s.maintenanceWindows()...)
}

// fetching counts the replicas that are queued or being fetched. Reports are seconds old, so it omits
// the peers that have just answered with an empty queue.
func (s *snapshot) fetching(found probes) (left uint64) {
	for _, member := range s.Peers {
		if now := found.answers[member.ID]; now.Error != "" || now.PinQueue == nil || *now.PinQueue > 0 {
			left += member.Replicas.Pinning + member.Replicas.Queued
		}
	}
	return left
}

// waiting returns why the moves of a source wait, without what the replicas alert already says.
func (s *snapshot) waiting(source api.RepairSource) []string {
	alerted := slices.ContainsFunc(s.Alerts, func(a api.Alert) bool { return a.Name == api.AlertReplicas })
	if alerted && source.BelowMinimum > 0 && len(source.Blocked) > 0 {
		return source.Blocked[1:]
	}
	return source.Blocked
}

// source returns the leader's progress with one kind of move. It is zero if that is unknown.
func (s *snapshot) source(reason api.RepairReason) api.RepairSource {
	if s.Repair != nil {
		if at := slices.IndexFunc(s.Repair.Sources, func(r api.RepairSource) bool { return r.Reason == reason }); at >= 0 {
			return s.Repair.Sources[at]
		}
	}
	return api.RepairSource{}
}

func hasWork(source api.RepairSource) bool {
	return source.UnderWay > 0 || source.PinsLeft != nil && *source.PinsLeft > 0
}

// moves describes one kind of move as doing, followed by its progress.
func (s *snapshot) moves(kind api.ActivityKind, reason api.RepairReason, doing string) api.Activity {
	source := s.source(reason)
	if source.PinsLeft != nil {
		doing += ": " + count(*source.PinsLeft, "pin", "pins") + " left"
	}
	if source.SecondsLeft != nil && len(source.Blocked) == 0 {
		doing += fmt.Sprintf(", about %s", time.Duration(*source.SecondsLeft)*time.Second)
	}
	return api.Activity{Kind: kind, Summary: doing + ".", Waiting: s.waiting(source)}
}

func (s *snapshot) repairs() (out []api.Activity) {
	lost := s.source(api.RepairLost)
	holderLost := slices.ContainsFunc(s.Peers, func(p api.PeerOverview) bool { return p.State.Lost() && p.Replicas.Allocated > 0 })
	if !hasWork(lost) && holderLost && s.hasLeader {
		out = append(out, api.Activity{Kind: api.ActivityRepair, Waiting: s.waiting(lost), Summary: "Waiting for the lost peers to return before replacing their replicas."})
	}
	for _, repair := range []struct {
		reason api.RepairReason
		doing  string
	}{
		{api.RepairLost, "Replacing the replicas of lost peers"},
		{api.RepairShort, "Adding replicas to pins that are below their maximum"},
		{api.RepairDoubt, "Replacing replicas that failed a storage proof"},
		{api.RepairWishes, "Moving replicas that violate their placement constraints"},
		{api.RepairSpare, "Removing surplus replicas"},
	} {
		if hasWork(s.source(repair.reason)) {
			out = append(out, s.moves(api.ActivityRepair, repair.reason, repair.doing))
		}
	}
	return out
}

func (s *snapshot) drains() (out []api.Activity) {
	waiting := s.source(api.RepairDrain).Blocked // of all drains together, so it is shown once
	for _, member := range s.Peers {
		if member.DrainPinsLeft == nil {
			continue
		}
		out = append(out, api.Activity{Kind: api.ActivityDrain, Waiting: waiting,
			Summary: fmt.Sprintf("Draining %s: %s left.", displayName(member.Name, member.ID), count(*member.DrainPinsLeft, "pin", "pins"))})
		waiting = nil
	}
	return out
}

func (s *snapshot) maintenanceWindows() (out []api.Activity) {
	add := func(of string, until time.Time) {
		out = append(out, api.Activity{Kind: api.ActivityMaintenance,
			Summary: fmt.Sprintf("Maintenance of %s until %s.", of, until.UTC().Format(time.RFC3339))})
	}
	if s.maintenance.Holds(s.Time) {
		add("the cluster", s.maintenance.Until)
	}
	for _, member := range s.Peers {
		if member.MaintenanceUntil.After(s.maintenance.Until) {
			add(displayName(member.Name, member.ID), member.MaintenanceUntil)
		}
	}
	return out
}
