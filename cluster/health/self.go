package health

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
)

// LocalReport builds the report that this peer sends to the leader.
func (c *Health) LocalReport(ctx context.Context) api.PeerReport {
	known, looked := c.tracker.Known(), c.tracker.Looked()
	report := api.PeerReport{Peer: c.cfg.Self, Name: c.cfg.Name, Addresses: c.peers.Addresses(),
		Version: c.cfg.Version.Version, Commit: c.cfg.Version.Commit, IPFS: c.node.ID(), IPFSAddresses: c.node.Addresses(),
		PinMost: c.cfg.PinMost, NoLevels: c.cfg.NoLevels, PinQueue: c.tracker.Queued(), PinsKnown: &known, Looked: &looked, Tags: c.cfg.Tags, Applied: c.state.Applied(), Wall: c.wall().Round(0).UTC(), Collecting: c.collecting(), Backup: c.localBackup(), Conditions: c.conditions.current(c.wall()), Unpins: c.unpins(), Doubts: c.peers.OwnDoubts()}
	held := c.tracker.Held()
	report.Held = &held
	free, err := c.node.Free(ctx)
	if err != nil {
		report.NodeError, report.NodeAway = err.Error(), errors.Is(err, api.ErrNodeAway)
		return report
	}
	report.FreeBytes = free
	report.RepoBytes, err = c.node.RepoSize(ctx)
	if err != nil {
		report.NodeError = err.Error()
	}
	return report
}

// LocalID returns this peer's identity and health.
func (c *Health) LocalID(ctx context.Context) (api.ID, error) {
	members, err := c.state.Members()
	if err != nil {
		return api.ID{}, err
	}
	id := api.ID{ID: c.cfg.Self, PeerName: c.cfg.Name, Addresses: c.peers.Addresses(), ClusterPeers: []peer.ID{},
		ClusterPeersAddresses: []multiaddr.Multiaddr{}, Reachable: []peer.ID{}, Version: c.cfg.Version.Version, Commit: c.cfg.Version.Commit,
		RPCProtocolVersion: api.RPCProtocol, IPFS: api.IPFSID{ID: c.node.ID(), Addresses: orEmpty(c.node.Addresses())}}
	for _, m := range members {
		id.ClusterPeers = append(id.ClusterPeers, m.ID)
		if m.ID != c.cfg.Self {
			id.ClusterPeersAddresses = append(id.ClusterPeersAddresses, m.Addresses...)
			if c.peers.Sees(m.ID) {
				id.Reachable = append(id.Reachable, m.ID)
			}
		}
	}
	uptime := time.Since(c.startedAt).Round(time.Second).Seconds()
	id.UptimeSeconds = &uptime
	if c.term != nil {
		id.Term, id.LeaderChanges = c.term()
	}
	if id.IPFS.Error = c.nodeError(ctx); id.IPFS.Error == "" {
		if free, err := c.node.Free(ctx); err == nil {
			id.FreeBytes = &free
		}
	}
	c.describe(&id, c.Alerts())
	return id, nil
}

// describe adds the peer's alerts, role, and the leader's view of it to id.
func (c *Health) describe(id *api.ID, alerts []api.Alert) {
	for _, alert := range alerts {
		if alert.Peer == id.ID {
			id.Alerts = append(id.Alerts, alert.Name)
		}
	}
	slices.Sort(id.Alerts)
	id.Alerts = slices.Compact(id.Alerts)
	id.Role = c.role(id.ID)
	if member, known, err := c.state.Member(id.ID); err == nil && known {
		id.Wish = member.Role
		if member.Draining {
			left := c.state.Stats().Peers[id.ID]
			id.DrainPinsLeft = &left
		}
	}
	for _, maintenance := range []api.Span{c.peers.AllRest(), c.peers.Rests(id.ID)} {
		if !maintenance.Until.IsZero() && (id.MaintenanceUntil == nil || maintenance.Until.After(*id.MaintenanceUntil)) {
			id.MaintenanceUntil = &maintenance.Until
		}
	}
	view, ok := c.peers.View(id.ID)
	if !ok {
		return
	}
	id.State, id.HeardSeconds = view.State, nil
	if id.FreeBytes == nil && view.State != api.PeerUnknown && view.Report.NodeError == "" && view.Report.Version != "" {
		id.FreeBytes = &view.Report.FreeBytes
	}
	if view.Report.Version != "" {
		id.RepoBytes, id.PinQueue, id.Tags = &view.Report.RepoBytes, &view.Report.PinQueue, view.Report.Tags
	}
	if view.State == api.PeerUnknown {
		id.Lag = nil
		if id.ID != c.cfg.Self {
			silent := view.Silent.Round(time.Millisecond).Seconds()
			id.HeardSeconds = &silent
		}
		return
	}
	if !view.Report.Wall.IsZero() {
		skew := view.Skew.Round(time.Millisecond).Seconds()
		id.ClockSkewSeconds = &skew
	}
	leader, _ := c.log.Leader()
	if leaderView, ok := c.peers.View(leader); ok && view.Report.Applied > 0 {
		id.Lag = &api.Lag{Entries: leaderView.Report.Applied - min(leaderView.Report.Applied, view.Report.Applied),
			SilentSeconds: view.Silent.Round(time.Millisecond).Seconds()}
	}
}

// role returns a peer's Raft role, or "" if it is not a member.
func (c *Health) role(id peer.ID) string {
	if leader, ok := c.log.Leader(); ok && leader == id {
		return "leader"
	}
	members := c.log.Members()
	i := slices.IndexFunc(members, func(m api.RaftMember) bool { return m.ID == id })
	switch {
	case i < 0:
		return ""
	case members[i].Voter:
		return "voter"
	}
	return "learner"
}

func orEmpty[T any](s []T) []T {
	if s == nil {
		return []T{}
	}
	return s
}
