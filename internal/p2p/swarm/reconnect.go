package swarm

import (
	"context"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/mesh"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// findTimeout ends an attempt just before the round that starts the next, so that a member is being
	// dialed whenever its link returns.
	findTimeout = 2*addressInterval - 100*time.Millisecond
	// reportOverdue is the silence after which the leader checks its connection to a member.
	reportOverdue = 3 * time.Second
)

// reconnector restores the connections to members.
type reconnector struct {
	mesh    *mesh.Mesh
	trust   *Trust
	members locator
	cluster Cluster
}

// newReconnector returns the reconnector of a host that Open returned.
func newReconnector(t *Trust, h host.Host, members locator, c Cluster) reconnector {
	config := mesh.Config{Host: h, Member: t.knows, Interfaces: new(mesh.Interfaces)}
	if both, ok := h.(*transferHost); ok {
		config.Transfers, config.Interfaces = both.transfers, both.interfaces
	}
	return reconnector{mesh.New(config), t, members, c}
}

// find dials a member at its known addresses, at those that another member reports, and through relays.
func (r reconnector) find(ctx context.Context, missing api.Member, known []api.Member, round int) {
	h := r.mesh.Host
	ctx, cancel := context.WithTimeout(ctx, findTimeout)
	defer cancel()
	var lookup sync.WaitGroup
	defer lookup.Wait()
	dialing, dialed := context.WithCancel(ctx)
	defer dialed()
	lookup.Go(func() {
		if backoff.Sleep(dialing, mesh.RetryInterval); h.Network().Connectedness(missing.ID) != network.Connected {
			findThrough(ctx, h, r.members, known, missing.ID, round)
		}
	})
	r.mesh.Dial(ctx, missing.ID, r.isContact, func() {
		defer dialed()
		forced := network.WithForceDirectDial(ctx, "a member is missing") // ignores the backoff
		for mesh.NoPath(h.Connect(forced, peer.AddrInfo{ID: missing.ID})) && backoff.Sleep(ctx, mesh.RetryInterval) {
		}
	})
}

func (r reconnector) isContact(id peer.ID) bool {
	contacts := r.trust.contacts.Load()
	return contacts == nil || (*contacts)[id]
}

// mayBeCut reports whether reports or Raft indicate an outage between this peer and a member.
func (r reconnector) mayBeCut(id peer.ID) bool {
	leader, led := r.cluster.Leader()
	view, known := r.cluster.View(id)
	return !led || known && (view.State != api.PeerUp || leader == r.mesh.Host.ID() && view.Silent > reportOverdue)
}

// Reconnect relays between other members, and replaces the connections that an outage or a change of
// address has left silent, until ctx is done. It pings nobody while the cluster is healthy.
func (b *AddressBook) Reconnect(ctx context.Context) error {
	m := b.reconnector.mesh
	tasks, ctx := errgroup.WithContext(ctx)
	tasks.Go(func() error { return m.Run(ctx) })
	for backoff.Poll(ctx, addressInterval) {
		for _, id := range m.Host.Network().Peers() {
			if (b.Unresponsive(id) || b.reconnector.mayBeCut(id)) && m.Member(id) {
				tasks.Go(func() error { m.Check(ctx, id); return nil })
			}
		}
	}
	return tasks.Wait()
}
