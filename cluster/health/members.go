package health

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts/catalog"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
)

// ID returns this peer's identity and health.
func (c *Health) ID(ctx context.Context) (api.ID, error) { return c.LocalID(ctx) }

// Version returns the version of this peer's program.
func (c *Health) Version() api.Version { return c.cfg.Version }

// Peers yields the identity and health of every member, ordered by peer ID. An unreachable member
// has Error set.
func (c *Health) Peers(ctx context.Context) iter.Seq2[api.ID, error] {
	return func(yield func(api.ID, error) bool) {
		ctx, cancel := context.WithTimeout(ctx, c.cfg.PeerTimeout)
		defer cancel()
		members, alerts := c.deps.Peers.Members(), c.Alerts()
		ids := make([]api.ID, len(members))
		var wg sync.WaitGroup
		for i, member := range members {
			wg.Go(func() { ids[i] = c.fetchID(ctx, member, alerts) })
		}
		wg.Wait()
		for _, id := range ids {
			if !yield(id, nil) {
				return
			}
		}
	}
}

func (c *Health) fetchID(ctx context.Context, member peer.ID, alerts []api.Alert) (id api.ID) {
	var err error
	if member == c.cfg.Self {
		id, err = c.LocalID(ctx)
	} else {
		began := time.Now()
		err = c.deps.Peers.Ask(ctx, member, func() (err error) {
			id, err = c.deps.Remote.ID(ctx, member)
			return err
		})
		latency := time.Since(began).Round(10 * time.Microsecond).Seconds()
		id.LatencySeconds = &latency
	}
	if err != nil {
		id = api.ID{ID: member, Error: err.Error(), PeerName: c.deps.Peers.NameOf(member),
			Addresses: []multiaddr.Multiaddr{}, ClusterPeers: []peer.ID{}, ClusterPeersAddresses: []multiaddr.Multiaddr{},
			IPFS: api.IPFSID{Addresses: []multiaddr.Multiaddr{}}}
	}
	c.describe(&id, alerts)
	return id
}

// LocalID returns this peer's identity and health.
func (c *Health) LocalID(ctx context.Context) (api.ID, error) {
	members, err := c.deps.State.Members()
	if err != nil {
		return api.ID{}, err
	}
	id := api.ID{
		ID: c.cfg.Self, PeerName: c.cfg.Name, Addresses: c.deps.Peers.Addresses(),
		ClusterPeers: []peer.ID{}, ClusterPeersAddresses: []multiaddr.Multiaddr{}, Reachable: []peer.ID{},
		Version: c.cfg.Version.Version, Commit: c.cfg.Version.Commit, RPCProtocolVersion: api.RPCProtocol, ClusterVersion: c.deps.State.Version(),
		IPFS: api.IPFSID{ID: c.deps.Node.ID(), Addresses: append([]multiaddr.Multiaddr{}, c.deps.Node.Addresses()...)},
	}
	for _, m := range members {
		id.ClusterPeers = append(id.ClusterPeers, m.ID)
		if m.ID != c.cfg.Self {
			id.ClusterPeersAddresses = append(id.ClusterPeersAddresses, m.Addresses...)
			if c.deps.Peers.Sees(m.ID) {
				id.Reachable = append(id.Reachable, m.ID)
			}
		}
	}
	uptime := time.Since(c.startedAt).Round(time.Second).Seconds()
	id.UptimeSeconds, id.PinQueue = &uptime, new(c.deps.Tracker.Queued())
	if c.deps.Term != nil {
		id.Term, id.LeaderChanges = c.deps.Term()
	}
	if !sickness.OfDisk(c.ownSickness()) { // otherwise the node may be blocked
		if id.IPFS.Error, _ = c.nodeError(ctx); id.IPFS.Error == "" {
			if free, err := c.deps.Node.Free(ctx); err == nil {
				id.FreeBytes = &free
			}
		}
	}
	c.describe(&id, c.Alerts())
	return id, nil
}

// describe adds the peer's alerts, role, and the leader's view of it to id.
func (c *Health) describe(id *api.ID, alerts []api.Alert) {
	for _, alert := range alerts {
		if alert.Peer == id.ID && !alert.Tenant && !catalog.Of(alert.Name).Notice {
			id.Alerts = append(id.Alerts, alert.Name)
		}
	}
	slices.Sort(id.Alerts)
	id.Alerts = slices.Compact(id.Alerts)
	id.Role = c.role(id.ID)
	if member, known, err := c.deps.State.Member(id.ID); err == nil && known {
		id.Wish = member.Role
		if member.Draining {
			left := c.deps.State.Stats().Peers[id.ID]
			id.DrainPinsLeft = &left
		}
	}
	for _, maintenance := range []api.Span{c.deps.Peers.AllRest(), c.deps.Peers.Rests(id.ID)} {
		if !maintenance.Until.IsZero() && (id.MaintenanceUntil == nil || maintenance.Until.After(*id.MaintenanceUntil)) {
			id.MaintenanceUntil = &maintenance.Until
		}
	}
	view, ok := c.deps.Peers.View(id.ID)
	if !ok {
		return
	}
	id.State, id.Sick, id.HeardSeconds = view.State, view.Sick, nil
	if id.FreeBytes == nil && view.State != api.PeerUnknown && view.Report.NodeError == "" && view.Report.Version != "" {
		id.FreeBytes = &view.Report.FreeBytes
	}
	if view.Report.Version != "" {
		id.RepoBytes, id.PinQueue, id.Tags = &view.Report.RepoBytes, cmp.Or(id.PinQueue, &view.Report.PinQueue), view.Report.Tags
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
	leader, _ := c.deps.Log.Leader()
	if leaderView, ok := c.deps.Peers.View(leader); ok && view.Report.Applied > 0 {
		id.Lag = &api.Lag{Entries: leaderView.Report.Applied - min(leaderView.Report.Applied, view.Report.Applied),
			SilentSeconds: view.Silent.Round(time.Millisecond).Seconds()}
	}
}

// role returns a peer's Raft role, or "" if it is not a member.
func (c *Health) role(id peer.ID) string {
	if leader, ok := c.deps.Log.Leader(); ok && leader == id {
		return "leader"
	}
	members := c.deps.Log.Members()
	i := slices.IndexFunc(members, func(m api.RaftMember) bool { return m.ID == id })
	switch {
	case i < 0:
		return ""
	case members[i].Voter:
		return "voter"
	}
	return "learner"
}
