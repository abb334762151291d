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

// maxSkew is how far the clock of a joining peer may be off: token and pin
// expiry compare times of different peers.
const maxSkew = 5 * time.Minute

// CreateToken stores a join token by its hash.
func (c *Seats) CreateToken(ctx context.Context, req api.TokenRequest) error {
	if err := req.Validate(); err != nil {
		return err
	}
	_, err := c.agreement.ProposeHere(ctx, state.CreateTokenCommand{Hash: req.Hash, ExpiresAt: req.ExpiresAt, Reusable: req.Reusable})
	return err
}

// Join admits a peer that another member was asked for.
func (c *Seats) Join(ctx context.Context, req api.JoinRequest) (api.JoinReply, error) {
	if !c.log.IsLeader() {
		return api.JoinReply{}, agreement.NotLeader()
	}
	if err := c.fits(req); err != nil {
		return api.JoinReply{}, err
	}
	return c.admit(ctx, req)
}

// fits refuses a peer whose versions or clock do not fit, or that means another
// cluster.
func (c *Seats) fits(req api.JoinRequest) error {
	if req.Protocol != api.RPCProtocol {
		return api.Errorf(api.CodeInvalid, "the new peer (version %s) speaks %s and this cluster (version %s) %s; install the same version on both",
			req.Version, req.Protocol, c.cfg.Version, api.RPCProtocol)
	}
	if id := c.state.ClusterID(); req.ClusterID != "" && id != "" && req.ClusterID != id {
		return api.Errorf(api.CodeInvalid, "the join token is for cluster %s, and this peer belongs to %s; make a token on a peer of the cluster that is to be joined", req.ClusterID, id)
	}
	if skew := time.Since(req.Time).Abs(); skew > maxSkew {
		return api.Errorf(api.CodeInvalid, "the clocks of the two peers differ by %s; set both by NTP and try again", skew.Round(time.Second))
	}
	return req.Validate()
}

func (c *Seats) admit(ctx context.Context, req api.JoinRequest) (api.JoinReply, error) {
	command := state.JoinCommand{Hash: sha256.Sum256([]byte(req.Credential)), At: c.clock.Agreed(), Member: req.Member}
	if err := c.refuseEarly(ctx, command); err != nil {
		return api.JoinReply{}, err
	}
	if err := c.onePerNode(req); err != nil {
		return api.JoinReply{}, err
	}
	command.Member.JoinedAt, command.Member.Role = c.wall().UTC(), ""
	if _, err := c.agreement.ProposeHere(ctx, command); err != nil {
		return api.JoinReply{}, err
	}
	if !slices.ContainsFunc(c.membership.Members(), func(m api.RaftMember) bool { return m.ID == req.Member.ID }) {
		if err := c.membership.AddLearner(ctx, req.Member.ID); err != nil {
			return api.JoinReply{}, err
		}
	}
	c.missed.note(req.Member.ID, false)
	members, err := c.state.Members()
	if err != nil {
		return api.JoinReply{}, err
	}
	c.logger.Info("peer admitted", "peer", req.Member.ID, "name", req.Member.Name)
	return api.JoinReply{ClusterID: c.state.ClusterID(), Members: members}, nil
}

// refuseEarly refuses a join before it is logged: those who may not join would fill
// the log. A token may have been made a moment ago, or a member removed, so a
// refusal is given by a pinset that contains all that was acknowledged.
func (c *Seats) refuseEarly(ctx context.Context, join state.JoinCommand) error {
	err := c.mayJoin(join)
	if code := api.CodeOf(err); code != api.CodeForbidden && code != api.CodeConflict {
		return err
	}
	index, err := c.agreement.StillLeads(ctx)
	if err != nil {
		return err
	}
	if err := c.log.WaitApplied(ctx, index); err != nil {
		return err
	}
	return c.mayJoin(join)
}

func (c *Seats) mayJoin(join state.JoinCommand) error {
	if err := c.state.Admits(join.Hash, join.Member.ID, join.At); err != nil {
		return err
	}
	return c.onePerKey(join)
}

// onePerKey refuses a second peer with the key of a member that runs: of a machine
// that was copied, say. Each would take the other's seat. Only the first use of a
// token is looked at:
//   - who repeats a request may have been admitted by it, and run since;
//   - the credential of a deployment is shown at every start of a peer whose folder
//     is not kept but for its key. When that starts again at once, the reports of its
//     last life are still fresh, and a refusal would end it.
//
// Reports count, and no connection: the peer that asks has one, under the same ID.
func (c *Seats) onePerKey(join state.JoinCommand) error {
	known, member, err := c.state.Member(join.Member.ID)
	if err != nil || !member {
		return err
	}
	first, err := c.state.Unused(join.Hash)
	if err != nil || !first {
		return err
	}
	view, _ := c.peers.View(known.ID)
	if runs := view.State == api.PeerUp || view.State == api.PeerNodeDown || view.State == api.PeerSuspect && view.Report.NodeError != ""; !runs {
		return nil
	}
	return api.Errorf(api.CodeConflict, "a peer with this key runs already in this cluster: %s (%s); if the new one is another peer, it needs a key of its own: "+
		"move its folder away and join again, without --from-ipfs-cluster; if it is the same and has just stopped, join again in a minute", known.Name, known.ID)
}

// onePerNode refuses a peer whose IPFS node has the ID of another member's node. Two nodes
// with one ID cannot connect to each other, and the other nodes cannot tell them apart.
func (c *Seats) onePerNode(req api.JoinRequest) error {
	for _, id := range c.peers.Members() {
		if view, _ := c.peers.View(id); id != req.Member.ID && req.IPFS != "" && view.Report.IPFS.String() == req.IPFS {
			return api.Errorf(api.CodeConflict, "the new peer's IPFS repository has the same key (%s) as that of the member %s, so one is a copy of the other. "+
				"Join with a new data directory, and either leave out --ipfs-repo or give the copy a new key first ('ipfs --repo-dir COPY key rotate --oldkey old'). "+
				"If the new peer replaces that member, remove the member first with 'cluster-ctl peers rm'", req.IPFS, c.peers.Called(id))
		}
	}
	return nil
}

// PutMember stores a member's present name and addresses.
func (c *Seats) PutMember(ctx context.Context, member api.Member) error {
	if !c.log.IsLeader() {
		return agreement.NotLeader()
	}
	known, exists, err := c.state.Member(member.ID)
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
	_, err = c.agreement.ProposeHere(ctx, state.PutMemberCommand{Member: member})
	return err
}
