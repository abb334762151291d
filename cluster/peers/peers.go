package peers

import (
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Monitor knows which peers are alive and what they last reported.
type Monitor interface {
	View() []api.PeerView
}

// Raft knows who takes part in the agreement.
type Raft interface {
	Members() []api.RaftMember
	IsLeader() bool
	Leader() (peer.ID, bool)
}

// Deps are what the knowledge of the other peers is made of.
type Deps struct {
	Self      peer.ID
	State     *state.Pinset
	Raft      Raft
	Monitor   Monitor
	Addresses func() []multiaddr.Multiaddr // where other peers can dial this one, without /p2p
	Connected func(peer.ID) bool           // whether there is a connection to another peer; nil: not told
	Timeout   time.Duration                // bounds a question to one other peer
	Wall      func() time.Time             // the machine's clock
	Logger    *slog.Logger
}

// Peers are the members of the cluster as this one knows them.
type Peers struct {
	deps     Deps
	silences silences
	doubts   atomic.Pointer[[]api.Doubt]
	suspects atomic.Pointer[[]api.Doubt]

	unfetched unfetchedByPeer
}

// New returns what one peer knows of the others; it starts nothing.
func New(deps Deps) *Peers { return &Peers{deps: deps} }

// Self is this peer.
func (c *Peers) Self() peer.ID { return c.deps.Self }

// View returns what is known of a peer, if anything is.
func (c *Peers) View(id peer.ID) (api.PeerView, bool) {
	view := c.deps.Monitor.View()
	i := slices.IndexFunc(view, func(v api.PeerView) bool { return v.Report.Peer == id })
	if i < 0 {
		return api.PeerView{}, false
	}
	return view[i], true
}

// Members are the IDs of all members, in their order.
func (c *Peers) Members() []peer.ID {
	members := c.deps.Raft.Members()
	ids := make([]peer.ID, 0, len(members))
	for _, m := range members {
		ids = append(ids, m.ID)
	}
	slices.Sort(ids)
	return ids
}

// Draining says whether an operator wishes the pins of a member to go to others.
func (c *Peers) Draining(id peer.ID) bool {
	member, known, err := c.deps.State.Member(id)
	return err == nil && known && member.Draining
}

// Drained are the members that are being drained, in the order of their IDs.
func (c *Peers) Drained() []peer.ID {
	return slices.DeleteFunc(c.Members(), func(id peer.ID) bool { return !c.Draining(id) })
}

// Reachable says why it is of no use to ask a peer now, if it is not.
func (c *Peers) Reachable(member peer.ID) error {
	if view, ok := c.View(member); ok && view.State == api.PeerDown {
		return api.Errorf(api.CodeUnavailable, "the peer is down since %s: %s", view.Since.UTC().Format(time.RFC3339), view.Absence().Text())
	}
	if since, silent := c.silences.of(member); silent {
		return api.Errorf(api.CodeUnavailable, "the peer did not answer at %s and is asked again after %s", since.UTC().Format(time.RFC3339), silenceTime)
	}
	return nil
}

// NameOf is the name of a member, or "" when it is not known.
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

// Called is a peer's name and ID, for people.
func (c *Peers) Called(id peer.ID) string {
	if name := c.NameOf(id); name != "" {
		return fmt.Sprintf("%s (%s)", name, id)
	}
	return id.String()
}

// Sees says whether this peer is in touch with another now.
func (c *Peers) Sees(id peer.ID) bool {
	view, ok := c.View(id)
	if c.deps.Connected != nil {
		return c.deps.Connected(id) && !(ok && view.State == api.PeerDown)
	}
	return ok && (view.State == api.PeerUp || view.State == api.PeerSuspect)
}

// Addresses are this peer's addresses with its ID at their end.
func (c *Peers) Addresses() []multiaddr.Multiaddr {
	info := peer.AddrInfo{ID: c.deps.Self, Addrs: c.deps.Addresses()}
	full, err := peer.AddrInfoToP2pAddrs(&info)
	if err != nil {
		return []multiaddr.Multiaddr{} // cannot happen: our own ID is valid
	}
	return full
}

// Announced are as many of this peer's addresses as are kept of a member.
func (c *Peers) Announced() []multiaddr.Multiaddr {
	all := c.Addresses()
	return all[:min(len(all), api.MaxMemberAddresses)]
}
