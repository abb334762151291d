package peers

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/optional"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Monitor returns the state and the last report of every peer.
type Monitor interface {
	View() []api.PeerView
}

// Raft returns the Raft configuration and the leader.
type Raft interface {
	Members() []api.RaftMember
	IsLeader() bool
	Leader() (peer.ID, bool)
}

// Deps are the dependencies of Peers and Clock.
type Deps struct {
	Self         peer.ID
	State        *state.Pinset
	Raft         Raft
	Monitor      Monitor
	Addresses    func() []multiaddr.Multiaddr // this peer's dialable addresses, without /p2p
	Connected    func(peer.ID) bool           // reports whether a peer is connected or can be on demand; optional
	Unresponsive func(peer.ID) bool           // reports whether a peer has stopped answering pings; optional
	Timeout      time.Duration                // limits a call to another peer
	Wall         func() time.Time             // the wall clock
	TrustClock   bool                         // use Wall at start unless the other peers agree on another time
	Health       *sickness.Table              // says which members to avoid; optional
	Logger       *slog.Logger
}

// Peers is this peer's view of the cluster's members.
type Peers struct {
	deps     Deps
	agreed   agreedClock
	doubts   atomic.Pointer[[]api.Doubt]
	suspects atomic.Pointer[[]api.Doubt]

	unfetched unfetchedByPeer
}

// New returns this peer's view of the cluster's members. It starts nothing.
func New(deps Deps) *Peers {
	deps.Health = cmp.Or(deps.Health, new(sickness.Table))
	return &Peers{deps: deps}
}

// Self returns this peer's ID.
func (c *Peers) Self() peer.ID { return c.deps.Self }

// View returns the state and last report of a peer, if there is one.
func (c *Peers) View(id peer.ID) (api.PeerView, bool) {
	if monitor, ok := c.deps.Monitor.(optional.IndexedMonitor); ok {
		return monitor.Lookup(id)
	}
	view := c.deps.Monitor.View()
	i := slices.IndexFunc(view, func(v api.PeerView) bool { return v.Report.Peer == id })
	if i < 0 {
		return api.PeerView{}, false
	}
	return view[i], true
}

// WithView calls use with the state and last report of every peer. use must not keep the slice.
func (c *Peers) WithView(use func([]api.PeerView)) { c.deps.withView(use) }

func (d Deps) withView(use func([]api.PeerView)) {
	if monitor, ok := d.Monitor.(optional.IndexedMonitor); ok {
		monitor.WithView(use)
		return
	}
	use(d.Monitor.View())
}

// Members returns the sorted IDs of all members.
func (c *Peers) Members() []peer.ID {
	members := c.deps.Raft.Members()
	ids := make([]peer.ID, 0, len(members))
	for _, m := range members {
		ids = append(ids, m.ID)
	}
	slices.Sort(ids)
	return ids
}

// Draining reports whether a member is being drained.
func (c *Peers) Draining(id peer.ID) bool {
	member, known, err := c.deps.State.Member(id)
	return err == nil && known && member.Draining
}

// Drained returns the sorted IDs of the members that are being drained.
func (c *Peers) Drained() []peer.ID {
	return slices.DeleteFunc(c.Members(), func(id peer.ID) bool { return !c.Draining(id) })
}

// Reachable returns an error if a member is down or unresponsive, its disk is frozen, or a call to it timed out recently.
func (c *Peers) Reachable(member peer.ID) error {
	if view, ok := c.View(member); ok && view.State == api.PeerDown {
		return api.Errorf(api.CodeUnavailable, "the peer has been down since %s: %s",
			view.Since.UTC().Format(time.RFC3339), view.Absence().Text())
	}
	if c.deps.Unresponsive != nil && c.deps.Unresponsive(member) {
		return api.Errorf(api.CodeUnavailable, "the peer does not answer pings")
	}
	if err := c.deps.Health.Err(member); err != nil && !errors.Is(err, sickness.ErrSlow) {
		return err
	}
	if since, timedOut := c.deps.Health.FailedAt(member, sickness.Calls); timedOut {
		return api.Errorf(api.CodeUnavailable, "%w at %s, so it is skipped for %s from then", sickness.ErrTimedOut,
			since.UTC().Format(time.RFC3339), sickness.Calls.Cooldown())
	}
	return nil
}

// NameOf returns a member's name, or "" if it is unknown.
func (c *Peers) NameOf(member peer.ID) string {
	if view, ok := c.View(member); ok && view.Report.Name != "" {
		return view.Report.Name
	}
	record, _, err := c.deps.State.Member(member)
	if err != nil {
		return ""
	}
	return record.Name
}

// Called formats a peer as "name (ID)" for messages.
func (c *Peers) Called(id peer.ID) string {
	if name := c.NameOf(id); name != "" {
		return fmt.Sprintf("%s (%s)", name, id)
	}
	return id.String()
}

// Sees reports whether this peer can currently reach another.
func (c *Peers) Sees(id peer.ID) bool {
	view, ok := c.View(id)
	if c.deps.Connected != nil {
		return c.deps.Connected(id) && !(ok && view.State == api.PeerDown)
	}
	return ok && (view.State == api.PeerUp || view.State == api.PeerSuspect)
}

// Addresses returns this peer's addresses, each ending in its ID.
func (c *Peers) Addresses() []multiaddr.Multiaddr {
	info := peer.AddrInfo{ID: c.deps.Self, Addrs: c.deps.Addresses()}
	full, err := peer.AddrInfoToP2pAddrs(&info)
	if err != nil {
		return []multiaddr.Multiaddr{} // cannot happen: our own ID is valid
	}
	return full
}

// Announced returns this peer's addresses, cut to the maximum number that the member list stores.
func (c *Peers) Announced() []multiaddr.Multiaddr {
	all := c.Addresses()
	return all[:min(len(all), api.MaxMemberAddresses)]
}

// Votes reports whether this peer is a voter, and so may become the leader.
func (c *Peers) Votes() bool {
	return slices.ContainsFunc(c.deps.Raft.Members(), func(m api.RaftMember) bool { return m.ID == c.deps.Self && m.Voter })
}
