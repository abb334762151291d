package overview

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// snapshot is what this peer knows of the cluster at one time. Its Overview lacks Health and History.
type snapshot struct {
	api.Overview
	self            peer.ID
	leader          peer.ID
	hasLeader       bool
	views           map[peer.ID]api.PeerView
	removedReplicas uint64      // replicas allocated to peers that are no longer members
	maintenance     api.Span    // of the entire cluster
	ongoing         []api.Event // includes the alerts that are recorded as started
	rebalancing     bool
	applyingPolicy  bool
}

func (s *Service) snapshot(ctx context.Context, repair *api.Repair) (*snapshot, error) {
	pinset := s.deps.Pinset
	records, err := pinset.Members()
	if err != nil {
		return nil, err
	}
	ongoing, err := pinset.Ongoing()
	if err != nil {
		return nil, err
	}
	pins, err := s.userPins(ctx)
	if err != nil {
		return nil, err
	}
	stats := pinset.Stats()
	leader, hasLeader := s.deps.Raft.Leader()
	if repair != nil && (!hasLeader || repair.Leader != leader) {
		repair = nil // a former leader has stopped its work
	}
	now := &snapshot{
		Overview: api.Overview{Time: s.deps.Wall().UTC(), Alerts: s.deps.Cluster.Alerts(), Pins: pins,
			Peers: []api.PeerOverview{}, Repair: repair},
		self: s.deps.Self, leader: leader, hasLeader: hasLeader, views: map[peer.ID]api.PeerView{}, maintenance: pinset.Maintenance(),
		rebalancing: pinset.Rebalance().Running(), applyingPolicy: pinset.Policy().Running(), ongoing: ongoing,
	}
	for _, view := range s.deps.View() {
		now.views[view.Report.Peer] = view
	}
	for _, pins := range stats.Peers {
		now.removedReplicas += pins
	}
	for _, member := range s.deps.Raft.Members() {
		record := api.Member{ID: member.ID}
		if at := slices.IndexFunc(records, func(m api.Member) bool { return m.ID == member.ID }); at >= 0 {
			record = records[at]
		}
		now.addPeer(record, role(member, leader), stats.Peers[member.ID], stats.Everywhere)
		now.removedReplicas -= stats.Peers[member.ID]
	}
	now.addReplicas(api.ReplicaCounts{Allocated: now.removedReplicas, Unavailable: now.removedReplicas})
	slices.SortFunc(now.Peers, func(a, b api.PeerOverview) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID)) })
	return now, nil
}

func role(member api.RaftMember, leader peer.ID) string {
	switch {
	case member.ID == leader:
		return "leader"
	case member.Voter:
		return "voter"
	}
	return "learner"
}

// addPeer adds a member to the list and the totals. own is the number of pins that name it as a
// holder, and everywhere the number that all peers hold.
func (s *snapshot) addPeer(member api.Member, role string, own, everywhere uint64) {
	view := s.views[member.ID]
	report := view.Report
	out := api.PeerOverview{ID: member.ID, Name: cmp.Or(report.Name, member.Name), State: cmp.Or(view.State, api.PeerUnknown),
		Since: view.Since.UTC(), Sick: view.Sick, Role: role, Version: report.Version, Tags: report.Tags,
		Replicas:         api.ReplicaCounts{Allocated: own + everywhere, Unavailable: own + everywhere},
		MaintenanceUntil: latestEnd(s.Time, s.maintenance, member.Maintenance)}
	if member.Draining {
		out.DrainPinsLeft = &own
	}
	if !out.State.Lost() && out.State != api.PeerUnknown && report.Version != "" && report.NodeError == "" {
		out.Replicas = replicasOf(report, own+everywhere)
		out.Capacity = &api.Capacity{UsedBytes: report.RepoBytes, FreeBytes: report.FreeBytes, PinnedBytes: heldBy(report).Bytes}
		s.Capacity.UsedBytes += out.Capacity.UsedBytes
		s.Capacity.FreeBytes += out.Capacity.FreeBytes
		s.Capacity.PinnedBytes += out.Capacity.PinnedBytes
	}
	s.addReplicas(out.Replicas)
	s.Peers = append(s.Peers, out)
}

func (s *snapshot) addReplicas(more api.ReplicaCounts) {
	s.Replicas.Allocated += more.Allocated
	s.Replicas.Pinned += more.Pinned
	s.Replicas.Pinning += more.Pinning
	s.Replicas.Queued += more.Queued
	s.Replicas.Failed += more.Failed
	s.Replicas.TenantFailed += more.TenantFailed
	s.Replicas.Unavailable += more.Unavailable
}

// latestEnd returns the end of the last window that is open at now, or zero.
func latestEnd(now time.Time, windows ...api.Span) (end time.Time) {
	for _, window := range windows {
		if window.Holds(now) && window.Until.After(end) {
			end = window.Until
		}
	}
	return end
}

func heldBy(report api.PeerReport) api.Amount {
	if report.Held == nil {
		return api.Amount{}
	}
	return report.Held.All()
}

// replicasOf returns the counts of a peer that works. Replicas that are newer than its report
// count as queued.
func replicasOf(report api.PeerReport, allocated uint64) api.ReplicaCounts {
	work := report.Workload
	if work == nil { // an older peer or leader, whose reports do not tell pinning from queued
		work = &api.Workload{Pinned: heldBy(report).Pins, Queued: report.PinQueue}
		if known := report.PinsKnown; known != nil {
			work.Failed = *known - min(*known, work.Pinned+work.Queued)
		}
	}
	out := api.ReplicaCounts{Allocated: allocated, Pinned: work.Pinned, Pinning: work.Pinning, Failed: work.Failed, TenantFailed: work.TenantFailed}
	out.Queued = allocated - min(allocated, out.Pinned+out.Pinning+out.Failed)
	return out
}
