package membership

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Balance promotes or demotes at most one member to approach the target set of voters. It runs on
// the leader; led is when its term began.
func (c *Seats) Balance(ctx context.Context, led time.Time) {
	c.progress.record(c.deps.State.Applied(), time.Now())
	if c.finishRemoval(ctx) {
		return
	}
	policy := votePolicy{Wanted: c.cfg.Voters, SettleTime: c.cfg.SettleTime, LostTime: c.cfg.LostTime, MaxLag: maxVoterLag}
	if c.cfg.SpreadBy != nil {
		policy.SpreadBy = *c.cfg.SpreadBy
	}
	change, ok := c.confirmedChange(ctx, c.memberStates(led), policy)
	if !ok {
		return
	}
	step, done := c.deps.Raft.Demote, "demoted voter to learner"
	if change.Voter {
		step, done = c.deps.Raft.AddVoter, "promoted learner to voter"
	}
	if err := step(ctx, change.ID); err != nil {
		worker.Report(ctx, fmt.Errorf("change the role of %s: %w", change.ID, err))
		c.deps.Logger.Log(ctx, agreement.FailureLevel(ctx, err, slog.LevelWarn), "cannot change the set of voters",
			"peer", change.ID, "voter", change.Voter, "why", change.Why, "err", err)
		return
	}
	c.deps.Logger.Info(done, "peer", change.ID, "name", c.deps.Peers.NameOf(change.ID), "why", change.Why)
}

// confirmedChange is decideVote, but calls the peers that the change relies on, because one that has just died is
// still listed as up.
func (c *Seats) confirmedChange(ctx context.Context, members []memberState, policy votePolicy) (voteChange, bool) {
	for {
		change, ok := decideVote(members, policy)
		switch {
		case !ok:
			return change, false
		case !change.Voter:
			return change, c.confirmQuorumWithout(ctx, c.deps.Raft.Members(), api.RaftMember{ID: change.ID, Voter: true}) == nil
		case c.answers(ctx, change.ID):
			return change, true
		}
		members = slices.DeleteFunc(members, func(s memberState) bool { return s.ID == change.ID })
	}
}

// memberStates returns each member's role, health and lag, for choosing voters. Durations are
// capped at this leader's term, because earlier times come from another peer's clock.
func (c *Seats) memberStates(led time.Time) []memberState {
	now := time.Now()
	roles := c.desiredRoles()
	var out []memberState
	for _, m := range c.deps.Raft.Members() {
		s := memberState{ID: m.ID, Voter: m.Voter, Role: roles[m.ID], Self: m.ID == c.cfg.Self, Lag: unknownLag, Silent: true}
		if view, ok := c.deps.Peers.View(m.ID); ok {
			s.Up, s.Down = view.State == api.PeerUp && view.Report.Applied > 0, view.State == api.PeerDown
			s.Tags, s.Silent = view.Report.Tags, view.Report.Version == ""
			s.For = max(0, min(now.Sub(view.Since), now.Sub(led)))
			s.Lag = c.progress.lag(view.Report.Applied, now)
			if view.Sick != nil && !s.Self && s.Up {
				s.Sick, s.For = view.Sick.Cause, max(0, min(now.Sub(view.Sick.Since), now.Sub(led)))
			}
		}
		s.Up = s.Up || s.Self
		out = append(out, s)
	}
	return out
}

// desiredRoles returns the roles set by operators.
func (c *Seats) desiredRoles() map[peer.ID]api.Role {
	members, err := c.deps.State.Members()
	if err != nil {
		c.deps.Logger.Error("cannot read the member list", "err", err)
	}
	out := map[peer.ID]api.Role{}
	for _, m := range members {
		out[m.ID] = m.Role
	}
	return out
}

// SetRole stores and applies a member's desired role.
func (c *Seats) SetRole(ctx context.Context, req api.RoleRequest) error {
	members, member, err := c.confirmedMember(ctx, req.Peer)
	if err != nil {
		return err
	}
	switch req.Role {
	case api.RoleAuto:
	case api.RoleVoter:
		if err := c.checkCanVote(ctx, member); err != nil {
			return err
		}
	case api.RoleLearner:
		if err := c.checkQuorumWithout(members, req.Peer); member.Voter && err != nil {
			return err
		}
		if err := c.confirmQuorumWithout(ctx, members, member); err != nil {
			return err
		}
		if member.Voter && req.Peer == c.cfg.Self {
			return c.stepDown(ctx, members)
		}
	default:
		return api.Errorf(api.CodeInvalid, "unknown role %q; use %s, %s or %s", req.Role, api.RoleAuto, api.RoleVoter, api.RoleLearner)
	}
	if _, err := c.deps.Agreement.Propose(ctx, state.SetRoleCommand{ID: req.Peer, Role: req.Role}); err != nil {
		return err
	}
	switch {
	case req.Role == api.RoleVoter && !member.Voter:
		return c.deps.Raft.AddVoter(ctx, req.Peer)
	case req.Role == api.RoleLearner && member.Voter:
		return c.deps.Raft.Demote(ctx, req.Peer)
	}
	return nil
}

// findMember returns all Raft members and the one with id. It fails on a follower.
func (c *Seats) findMember(id peer.ID) ([]api.RaftMember, api.RaftMember, error) {
	if !c.deps.Log.IsLeader() {
		return nil, api.RaftMember{}, agreement.NotLeader()
	}
	members := c.deps.Raft.Members()
	i := slices.IndexFunc(members, func(m api.RaftMember) bool { return m.ID == id })
	if i < 0 {
		return nil, api.RaftMember{}, api.Errorf(api.CodeNotFound,
			"%s is not a peer of this cluster; 'cluster-ctl peers ls' lists them", id)
	}
	return members, members[i], nil
}

// confirmedMember is findMember for a client's request. It returns not_found only after a majority has confirmed
// this leader, because a deposed leader lacks the members that its successor has admitted.
func (c *Seats) confirmedMember(ctx context.Context, id peer.ID) ([]api.RaftMember, api.RaftMember, error) {
	members, member, err := c.findMember(id)
	return members, member, c.deps.Agreement.Certain(ctx, err)
}

// checkCanLead rejects a leadership transfer that would fail. Raft accepts no writes while it
// attempts one.
func (c *Seats) checkCanLead(id peer.ID) error {
	_, member, err := c.findMember(id)
	switch {
	case err != nil:
		return err
	case id == c.cfg.Self:
		return nil
	case !member.Voter:
		return api.Errorf(api.CodeConflict, "%s is not a voter; promote it first with 'cluster-ctl peers promote'", id)
	}
	return c.checkUpToDate(id, "it cannot take over leadership")
}

// checkCanVote rejects the promotion of a peer that is down or behind.
func (c *Seats) checkCanVote(ctx context.Context, member api.RaftMember) error {
	if member.Voter {
		return nil
	}
	err := c.progress.retryWhileNew(ctx, func() error { return c.checkUpToDate(member.ID, "a voter that is down weakens the quorum") })
	if err == nil && !c.answers(ctx, member.ID) {
		return api.Errorf(api.CodeConflict, "%s does not answer the leader, and a voter that is down weakens the quorum; "+
			"check that it is running, and try again", member.ID)
	}
	return err
}

// checkUpToDate fails if a peer is down or behind. why explains the harm of it being down.
func (c *Seats) checkUpToDate(id peer.ID, why string) error {
	view, ok := c.deps.Peers.View(id)
	if !ok || view.State != api.PeerUp {
		return api.Errorf(api.CodeConflict, "%s is not up, and %s; start it first, or check its network", c.deps.Peers.Called(id), why)
	}
	if view.Sick != nil {
		return api.Errorf(api.CodeConflict, "%s is sick (%s); choose another peer, or wait until it has recovered", id, view.Sick.Detail)
	}
	c.progress.record(c.deps.State.Applied(), time.Now())
	if c.progress.lag(view.Report.Applied, time.Now()) > maxVoterLag {
		return api.Errorf(api.CodeConflict,
			"%s is behind, at log index %d of %d; let it catch up first ('cluster-ctl peers ls' shows its progress)",
			id, view.Report.Applied, c.deps.State.Applied())
	}
	return nil
}

// stepDown transfers leadership and returns no_leader, so that the request is retried on the next
// leader. A leader cannot demote or remove itself.
func (c *Seats) stepDown(ctx context.Context, members []api.RaftMember) error {
	if err := c.handOver(ctx, members); err != nil {
		return err
	}
	return api.Errorf(api.CodeNoLeader, "leadership was transferred; retry with the new leader")
}

// TransferLeadership makes another voter the leader.
func (c *Seats) TransferLeadership(ctx context.Context, to peer.ID) error {
	if _, _, err := c.confirmedMember(ctx, to); err != nil {
		return err
	}
	if err := c.progress.retryWhileNew(ctx, func() error { return c.checkCanLead(to) }); err != nil {
		return err
	}
	return c.deps.Raft.TransferLeadership(ctx, to)
}

// Begin resets per-term state. Call it when this peer becomes leader.
func (c *Seats) Begin() {
	c.progress.reset()
	c.removals.reset()
}

// handOverRounds is the number of transfer attempts per voter. Raft allows each attempt one
// election timeout, which a stalled disk can exceed.
const handOverRounds = 3

// handOver transfers leadership to the first other voter that accepts it.
func (c *Seats) handOver(ctx context.Context, members []api.RaftMember) error {
	return c.progress.retryWhileNew(ctx, func() error {
		err := error(api.Errorf(api.CodeConflict, "no other voter is up to take over leadership"))
		for _, m := range slices.Repeat(members, handOverRounds) {
			if !c.deps.Log.IsLeader() { // an earlier transfer may have completed late
				return agreement.NotLeader()
			}
			if m.ID == c.cfg.Self || c.checkCanLead(m.ID) != nil {
				continue
			}
			if err = c.deps.Raft.TransferLeadership(ctx, m.ID); api.CodeOf(err) != api.CodeConflict {
				return err
			}
		}
		return err
	})
}
