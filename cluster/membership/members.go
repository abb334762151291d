package membership

import (
	"context"
	"errors"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/internal/shard/owner"
)

// Remote calls the leader when it is another peer.
type Remote interface {
	RemovePeer(ctx context.Context, to peer.ID, in api.RemoveRequest) error
	SetRole(ctx context.Context, to peer.ID, in api.RoleRequest) error
	TransferLeadership(ctx context.Context, to, next peer.ID) error
	CreateToken(ctx context.Context, to peer.ID, in api.TokenRequest) error
	PutMember(ctx context.Context, to peer.ID, in api.Member) error
	Join(ctx context.Context, to peer.ID, in api.JoinRequest) (api.JoinReply, error)
}

// Members accepts membership requests on any peer and forwards them to the leader.
type Members struct {
	cfg    Config
	deps   *Deps // a pointer keeps Members comparable
	seats  *Seats
	remote Remote
}

// NewMembers returns a Members that uses seats while this peer leads.
func NewMembers(seats *Seats, remote Remote) *Members {
	return &Members{cfg: seats.cfg, deps: &seats.deps, seats: seats, remote: remote}
}

// CreateToken stores the hash of a join token.
func (c *Members) CreateToken(ctx context.Context, req api.TokenRequest) error {
	return agreement.Tell(ctx, c.deps.Agreement, req, c.seats.CreateToken, c.remote.CreateToken)
}

// Join admits a peer with a valid token as a learner. It is idempotent. Errors: forbidden (bad
// token), invalid (version or clock mismatch), conflict (a peer with the same key is running).
func (c *Members) Join(ctx context.Context, req api.JoinRequest) (api.JoinReply, error) {
	if err := c.seats.checkCompatible(req); err != nil {
		return api.JoinReply{}, err
	}
	return agreement.Ask(ctx, c.deps.Agreement, req, c.seats.admit, c.remote.Join)
}

// PutMember updates a member's name, addresses and supported command version.
func (c *Members) PutMember(ctx context.Context, member api.Member) error {
	return agreement.Tell(ctx, c.deps.Agreement, member, c.seats.PutMember, c.remote.PutMember)
}

// RemovePeer removes a member; its pins are then reallocated. Unless forced, it fails if quorum or
// the last copy of a pin would be lost. Errors: not_found, invalid, conflict.
func (c *Members) RemovePeer(ctx context.Context, req api.RemoveRequest) error {
	return agreement.Tell(ctx, c.deps.Agreement, req, c.seats.RemovePeer, c.remote.RemovePeer)
}

// SetRole stores and applies a member's desired role. A voter keeps its vote while it is healthy,
// displacing another if there are too many; a learner is never promoted; auto leaves the choice to
// the leader. Errors: not_found, invalid (quorum would be lost), conflict (the member is down or behind).
func (c *Members) SetRole(ctx context.Context, req api.RoleRequest) error {
	return agreement.Tell(ctx, c.deps.Agreement, req, c.seats.SetRole, c.remote.SetRole)
}

// TransferLeadership makes another voter the leader. Errors: not_found, conflict (the peer is not a
// voter, is down or behind, or did not take over).
func (c *Members) TransferLeadership(ctx context.Context, to peer.ID) error {
	return agreement.Tell(ctx, c.deps.Agreement, to, c.seats.TransferLeadership,
		func(ctx context.Context, leader, to peer.ID) error {
			if leader == to {
				return nil
			}
			return c.remote.TransferLeadership(ctx, leader, to)
		})
}

// IsMember reports whether id is in this peer's copy of the member list.
func (c *Members) IsMember(_ context.Context, id peer.ID) (bool, error) {
	_, known, err := c.deps.State.Member(id)
	return known, err
}

// Standing returns a peer's membership status after a read barrier, since this peer may be behind.
// Errors: no_leader, unavailable.
func (c *Members) Standing(ctx context.Context, id peer.ID) (api.Standing, error) {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.PeerTimeout)
	defer cancel()
	index, err := c.deps.Agreement.SharedReadIndex(ctx) // rate-limited, because non-members can call this
	if err != nil {
		return api.Standing{}, err
	}
	if _, err := c.deps.Agreement.ReadAt(ctx, api.ReadPoint{Index: index}); err != nil {
		return api.Standing{}, err
	}
	_, member, err := c.deps.State.Member(id)
	return api.Standing{Member: member, Recovered: c.cfg.Recovered}, err
}

// Announce updates this peer's name, addresses and command version in the member list if they
// changed. Call it periodically.
func (c *Members) Announce(ctx context.Context) error {
	known, exists, err := c.deps.State.Member(c.cfg.Self)
	if err != nil {
		return err
	}
	present := api.Member{ID: c.cfg.Self, Name: c.cfg.Name, Addresses: c.deps.Peers.Announced(), CommandVersion: c.deps.Agreement.Offered()}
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
	sorted := func(m api.Member) (all []string) {
		for _, addr := range m.Addresses {
			all = append(all, addr.String())
		}
		slices.Sort(all)
		return all
	}
	return slices.Equal(sorted(a), sorted(b))
}

// Leave permanently removes this peer from the cluster; its pins are then reallocated. It fails if
// the others would lose quorum or a pin would have fewer live holders than its minimum. That count
// is of holders that are up, regardless of their fetch progress. Errors: conflict, invalid, no_leader.
func (c *Members) Leave(ctx context.Context) error {
	if len(c.deps.Peers.Members()) < 2 {
		return api.Errorf(api.CodeConflict, "this peer is the only member of its cluster")
	}
	if err := c.checkReplicasWithoutSelf(ctx); err != nil {
		return err
	}
	return c.RemovePeer(ctx, api.RemoveRequest{Peer: c.cfg.Self})
}

// checkReplicasWithoutSelf fails if a pin would have fewer live holders than its minimum without this peer.
func (c *Members) checkReplicasWithoutSelf(ctx context.Context) error {
	c.deps.Agreement.CatchUp(ctx) // a pin may just have been written through this peer
	var first api.Cid
	missing := 0
	for pin, err := range c.deps.State.Select(ctx, api.PinFilter{Peer: c.cfg.Self}) {
		if err != nil {
			return err
		}
		if pin.IsEverywhere() || c.liveReplicas(pin) >= pin.ReplicationFactorMin {
			continue
		}
		if missing++; missing == 1 {
			first = owner.Of(c.deps.State, pin).Cid
		}
	}
	if missing > 0 {
		return api.Errorf(api.CodeConflict, "without this peer %d pins would have fewer live replicas than their minimum, for example %s",
			missing, first)
	}
	return nil
}

// liveReplicas counts the holders of pin that are up, excluding this peer.
func (c *Members) liveReplicas(pin api.Pin) int {
	live := 0
	for _, holder := range pin.Allocations {
		if view, ok := c.deps.Peers.View(holder); ok && holder != c.cfg.Self && view.State == api.PeerUp {
			live++
		}
	}
	return live
}
