package membership

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Remote asks the leader, when that is another peer.
type Remote interface {
	RemovePeer(ctx context.Context, to peer.ID, in api.RemoveRequest) error
	SetRole(ctx context.Context, to peer.ID, in api.RoleRequest) error
	TransferLeadership(ctx context.Context, to, next peer.ID) error
	CreateToken(ctx context.Context, to peer.ID, in api.TokenRequest) error
	PutMember(ctx context.Context, to peer.ID, in api.Member) error
	Join(ctx context.Context, to peer.ID, in api.JoinRequest) (api.JoinReply, error)
}

// Members takes what is wanted of the membership at any peer, and has the leader
// decide it.
type Members struct {
	cfg       Config
	state     *state.Pinset
	seats     *Seats
	agreement *agreement.Agreement
	peers     *peers.Peers
	remote    Remote
}

// NewMembers returns the membership as one peer sees it, which leads with seats.
func NewMembers(seats *Seats, remote Remote) *Members {
	return &Members{cfg: seats.cfg, state: seats.state, seats: seats, agreement: seats.agreement, peers: seats.peers, remote: remote}
}

// CreateToken makes the cluster remember a join token by its hash.
func (c *Members) CreateToken(ctx context.Context, req api.TokenRequest) error {
	return agreement.Tell(ctx, c.agreement, req, c.seats.CreateToken, c.remote.CreateToken)
}

// Join admits a peer that holds a valid token: it becomes a member and a
// learner. Asking again with the same token is safe. Errors: forbidden (the
// token), invalid (versions or clocks that do not fit), conflict (a peer with its
// key runs).
func (c *Members) Join(ctx context.Context, req api.JoinRequest) (api.JoinReply, error) {
	if err := c.seats.fits(req); err != nil {
		return api.JoinReply{}, err
	}
	return agreement.Ask(ctx, c.agreement, req, c.seats.admit, c.remote.Join)
}

// PutMember stores a member's present name and addresses.
func (c *Members) PutMember(ctx context.Context, member api.Member) error {
	return agreement.Tell(ctx, c.agreement, member, c.seats.PutMember, c.remote.PutMember)
}

// RemovePeer removes a member; its pins are placed elsewhere afterwards.
// Refused when the rest would have no quorum, unless it is forced. Errors:
// not_found, invalid.
func (c *Members) RemovePeer(ctx context.Context, req api.RemoveRequest) error {
	return agreement.Tell(ctx, c.agreement, req, c.seats.RemovePeer, c.remote.RemovePeer)
}

// SetRole stores what a member shall be in the votes, and carries it out. A
// voter keeps its vote as long as it is fit for it, and another loses its own
// when there would be too many; a learner is not given one; auto leaves both to
// the leader. Errors: not_found, invalid (the quorum would be lost),
// conflict (the member is not fit to vote now).
func (c *Members) SetRole(ctx context.Context, req api.RoleRequest) error {
	return agreement.Tell(ctx, c.agreement, req, c.seats.SetRole, c.remote.SetRole)
}

// TransferLeadership makes another voter the leader. Errors: not_found,
// conflict (it has no vote, is not up, is behind, or did not take over).
func (c *Members) TransferLeadership(ctx context.Context, to peer.ID) error {
	return agreement.Tell(ctx, c.agreement, to, c.seats.TransferLeadership,
		func(ctx context.Context, leader, to peer.ID) error {
			if leader == to {
				return nil
			}
			return c.remote.TransferLeadership(ctx, leader, to)
		})
}

// IsMember says whether this peer's pinset names a peer as a member.
func (c *Members) IsMember(_ context.Context, id peer.ID) (bool, error) {
	_, known, err := c.state.Member(id)
	return known, err
}

// Standing tells a peer whether it is a member, by what a majority knows: this
// peer may be behind. Errors: no_leader, unavailable.
func (c *Members) Standing(ctx context.Context, id peer.ID) (api.Standing, error) {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.PeerTimeout)
	defer cancel()
	index, err := c.agreement.SharedReadIndex(ctx) // strangers may ask, as often as they like
	if err != nil {
		return api.Standing{}, err
	}
	if _, err := c.agreement.ReadAt(ctx, api.ReadPoint{Index: index}); err != nil {
		return api.Standing{}, err
	}
	_, member, err := c.state.Member(id)
	return api.Standing{Member: member, Recovered: c.cfg.Recovered}, err
}

// Announce tells the cluster this peer's name and addresses when they differ from
// what it knows. It is to be called from time to time.
func (c *Members) Announce(ctx context.Context) error {
	known, exists, err := c.state.Member(c.cfg.Self)
	if err != nil {
		return err
	}
	present := api.Member{ID: c.cfg.Self, Name: c.cfg.Name, Addresses: c.peers.Announced(), CommandVersion: c.agreement.Offered()}
	if !exists || known.Name == present.Name && known.CommandVersion == present.CommandVersion && sameAddresses(known, present) {
		return nil
	}
	err = c.PutMember(ctx, present)
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

func sameAddresses(a, b api.Member) bool {
	text := func(m api.Member) string {
		var all []string
		for _, addr := range m.Addresses {
			all = append(all, addr.String())
		}
		slices.Sort(all)
		return strings.Join(all, ",")
	}
	return text(a) == text(b)
}
