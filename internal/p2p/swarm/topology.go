package swarm

import (
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/ring"
)

// Cluster is the state from which a peer decides which members it stays connected to.
type Cluster struct {
	Members func() []api.RaftMember
	Leader  func() (peer.ID, bool)
	// View returns the leader's view of a member, if there is one.
	View func(peer.ID) (api.PeerView, bool)
	// ConnectAll means that some members cannot dial this peer, although the leader may.
	ConnectAll bool
}

// leaderlessLimit is how long a peer may have no leader before it connects to all members. The
// voters that it knows may have been replaced. An election takes seconds.
const leaderlessLimit = 30 * time.Second

// voterlessLimit replaces leaderlessLimit while a peer knows no voter, as after joining. The leader
// dials a new member within seconds, unless it cannot.
const voterlessLimit = 5 * time.Second

// topology selects a peer's contacts, the members to which it stays connected. See
// docs/internals/decisions/connections.md.
type topology struct {
	self    peer.ID
	cluster Cluster
	led     time.Time // when there last was a leader, or the first call of contacts
}

// contacts returns the voters and this peer's neighbours. It returns all other members on a voter,
// which may have to lead, on a peer that others cannot dial, and after leaderlessLimit.
func (t *topology) contacts(known []api.Member) map[peer.ID]bool {
	leader, led := t.cluster.Leader()
	if led || t.led.IsZero() {
		t.led = time.Now()
	}
	ids := make([]peer.ID, len(known))
	for i := range known {
		ids[i] = known[i].ID
	}
	out := ring.Neighbours(t.self, ids)
	limit := voterlessLimit
	for _, m := range t.cluster.Members() {
		if m.Voter || m.ID == leader {
			out[m.ID], limit = true, leaderlessLimit
		}
	}
	if own, _ := t.cluster.View(t.self); out[t.self] || own.Undialable || t.cluster.ConnectAll || time.Since(t.led) >= limit {
		for _, id := range ids {
			out[id] = true
		}
	}
	delete(out, t.self)
	return out
}

// usage records the members that were dialed or had a stream opened. The zero value is ready to use.
type usage struct {
	mu   sync.Mutex
	used map[peer.ID]bool // nil until the first take, so that nothing accumulates without a reader
}

func (u *usage) record(id peer.ID) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.used != nil {
		u.used[id] = true
	}
}

// take returns the members recorded since the last call.
func (u *usage) take() map[peer.ID]bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	used := u.used
	u.used = map[peer.ID]bool{}
	return used
}

// hasStreams reports whether a stream to or from a peer is open.
func hasStreams(h host.Host, id peer.ID) bool {
	return slices.ContainsFunc(h.Network().ConnsToPeer(id), func(c network.Conn) bool { return c.Stat().NumStreams > 0 })
}

// closeDialed closes the connections that this peer dialed to another. Those that the other dialed
// stay: it may need them, and an earlier release would dial again at once.
func closeDialed(h host.Host, id peer.ID) {
	for _, c := range h.Network().ConnsToPeer(id) {
		if c.Stat().Direction == network.DirOutbound {
			_ = c.Close() // it is closed even on error
		}
	}
}
