package membership

import (
	"context"
	"crypto/sha256"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/state"
)

// maxSkew limits the clock skew of a joining peer. Token and pin expiry compare times from
// different peers.
const maxSkew = 5 * time.Minute

// CreateToken stores the hash of a join token.
func (c *Seats) CreateToken(ctx context.Context, req api.TokenRequest) error {
	if err := req.Validate(); err != nil {
		return err
	}
	_, err := c.deps.Agreement.ProposeHere(ctx, state.CreateTokenCommand{Hash: req.Hash, ExpiresAt: req.ExpiresAt, Reusable: req.Reusable})
	return err
}

// Join admits a peer whose request another member forwarded.
func (c *Seats) Join(ctx context.Context, req api.JoinRequest) (api.JoinReply, error) {
	if !c.deps.Log.IsLeader() {
		return api.JoinReply{}, agreement.NotLeader()
	}
	if err := c.checkCompatible(req); err != nil {
		return api.JoinReply{}, err
	}
	return c.admit(ctx, req)
}

// checkCompatible rejects a join with a different protocol, a different cluster ID or a skewed clock.
func (c *Seats) checkCompatible(req api.JoinRequest) error {
	if req.Protocol != api.RPCProtocol {
		return api.Errorf(api.CodeInvalid,
			"the new peer (version %s) uses protocol %s, but this cluster (version %s) uses %s; install the same version on both",
			req.Version, req.Protocol, c.cfg.Version, api.RPCProtocol)
	}
	if id := c.deps.State.ClusterID(); req.ClusterID != "" && id != "" && req.ClusterID != id {
		return api.Errorf(api.CodeInvalid, "the join token is for cluster %s, but this peer belongs to %s; "+
			"create a token on a peer of the cluster you want to join", req.ClusterID, id)
	}
	if skew := c.deps.Wall().Sub(req.Time).Abs(); skew > maxSkew {
		return api.Errorf(api.CodeInvalid, "the clocks of the two peers differ by %s; synchronize both with NTP and try again",
			skew.Round(time.Second))
	}
	return req.Validate()
}

func (c *Seats) admit(ctx context.Context, req api.JoinRequest) (api.JoinReply, error) {
	command := state.JoinCommand{Hash: sha256.Sum256([]byte(req.Credential)), At: c.deps.Peers.CredentialTime(), Member: req.Member}
	if err := c.precheckJoin(ctx, command); err != nil {
		return api.JoinReply{}, err
	}
	if err := c.checkUniqueNode(req); err != nil {
		return api.JoinReply{}, err
	}
	command.Member.JoinedAt, command.Member.Role = c.deps.Wall().UTC(), ""
	if _, err := c.deps.Agreement.ProposeHere(ctx, command); err != nil {
		return api.JoinReply{}, err
	}
	if !slices.ContainsFunc(c.deps.Raft.Members(), func(m api.RaftMember) bool { return m.ID == req.Member.ID }) {
		if err := c.deps.Raft.AddLearner(ctx, req.Member.ID); err != nil {
			return api.JoinReply{}, err
		}
	}
	c.removals.set(req.Member.ID, false)
	members, err := c.deps.State.Members()
	if err != nil {
		return api.JoinReply{}, err
	}
	c.deps.Logger.Info("peer admitted", "peer", req.Member.ID, "name", req.Member.Name)
	return api.JoinReply{ClusterID: c.deps.State.ClusterID(), Members: members}, nil
}

// precheckJoin rejects an invalid join before it is proposed, so that unauthorized peers cannot
// fill the log. A token or a removal may be very recent, so a rejection is checked again after a
// read barrier.
func (c *Seats) precheckJoin(ctx context.Context, join state.JoinCommand) error {
	err := c.checkJoin(join)
	if code := api.CodeOf(err); code != api.CodeForbidden && code != api.CodeConflict {
		return err
	}
	index, err := c.deps.Agreement.StillLeads(ctx)
	if err != nil {
		return err
	}
	if err := c.deps.Log.WaitApplied(ctx, index); err != nil {
		return err
	}
	return c.checkJoin(join)
}

func (c *Seats) checkJoin(join state.JoinCommand) error {
	if err := c.deps.State.Admits(join.Hash, join.Member.ID, join.At); err != nil {
		return err
	}
	return c.checkUniqueKey(join)
}

// checkUniqueKey rejects a peer that has the key of a running member, as a cloned machine would. It
// checks only a token's first use, because:
//   - a retried request may already have admitted the peer, which is now running;
//   - a peer that persists only its key presents a deployment credential at every start, and after
//     a quick restart its old reports are still fresh.
//
// It relies on reports, not connections: the joining peer itself is connected under that ID.
func (c *Seats) checkUniqueKey(join state.JoinCommand) error {
	known, member, err := c.deps.State.Member(join.Member.ID)
	if err != nil || !member {
		return err
	}
	first, err := c.deps.State.Unused(join.Hash)
	if err != nil || !first {
		return err
	}
	view, _ := c.deps.Peers.View(known.ID)
	running := view.State == api.PeerUp || view.State == api.PeerNodeDown || view.State == api.PeerSuspect && view.Report.NodeError != ""
	if !running {
		return nil
	}
	return api.Errorf(api.CodeConflict,
		"a peer with this key is already running in this cluster: %s (%s). If the new peer is a different one, it needs its own key: "+
			"move its data directory away and join again without --from-ipfs-cluster. "+
			"If it is the same peer and has just stopped, join again in a minute", known.Name, known.ID)
}

// checkUniqueNode rejects a peer whose IPFS node has the same ID as another member's. Such nodes
// cannot connect to each other, and other nodes cannot distinguish them.
func (c *Seats) checkUniqueNode(req api.JoinRequest) error {
	for _, id := range c.deps.Peers.Members() {
		if view, _ := c.deps.Peers.View(id); id != req.Member.ID && req.IPFS != "" && view.Report.IPFS.String() == req.IPFS {
			return api.Errorf(api.CodeConflict,
				"the new peer's IPFS repository has the same key (%s) as that of the member %s, so one is a copy of the other. "+
					"Join with a new data directory, and either leave out --ipfs-repo or give the copy a new key first "+
					"('ipfs --repo-dir COPY key rotate --oldkey old'). "+
					"If the new peer replaces that member, remove the member first with 'cluster-ctl peers rm'",
				req.IPFS, c.deps.Peers.Called(id))
		}
	}
	return nil
}

// PutMember updates a member's name, addresses and supported command version.
func (c *Seats) PutMember(ctx context.Context, member api.Member) error {
	if !c.deps.Log.IsLeader() {
		return agreement.NotLeader()
	}
	known, exists, err := c.deps.State.Member(member.ID)
	if err != nil {
		return err
	}
	if !exists {
		return api.Errorf(api.CodeForbidden, "%s is not a member of this cluster", member.ID)
	}
	if err := member.Validate(); err != nil {
		return err
	}
	member.JoinedAt = known.JoinedAt
	_, err = c.deps.Agreement.ProposeHere(ctx, state.PutMemberCommand{Member: member})
	return err
}
