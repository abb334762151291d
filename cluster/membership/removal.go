package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/optional"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/state"
)

// RemovePeer removes a member. Unless forced, it fails if the cluster would lose its quorum or the
// last copy of a pin or an IPNS key. The only voter is never removed.
func (c *Seats) RemovePeer(ctx context.Context, req api.RemoveRequest) error {
	c.removing.Lock()
	defer c.removing.Unlock()
	members, member, err := c.confirmedMember(ctx, req.Peer)
	if err != nil {
		return err
	}
	if err := c.checkQuorumWithout(members, req.Peer); err != nil && (!req.Force || onlyVoter(members, req.Peer)) {
		return err
	}
	if !req.Force {
		if err := c.checkLastCopies(ctx, req.Peer); err != nil {
			return err
		}
		if check := c.deps.CheckLastKeys; check != nil {
			if err := check(ctx, req.Peer); err != nil {
				return err
			}
		}
		if err := c.confirmQuorumWithout(ctx, members, member); err != nil {
			return err
		}
	}
	if req.Peer == c.cfg.Self {
		return c.stepDown(ctx, members)
	}
	if observer, ok := c.deps.Raft.(optional.RemovalObserver); ok {
		observer.BeforeRemoval(ctx, req.Peer)
	}
	c.removals.set(req.Peer, !req.Force)
	// Update the member list before the Raft configuration, so that the removed peer still learns of
	// its removal.
	if _, err := c.deps.Agreement.Propose(ctx, state.RemoveMemberCommand{ID: req.Peer}); err != nil && !errors.Is(err, api.ErrNotFound) {
		return err
	}
	return c.deps.Raft.Remove(ctx, req.Peer)
}

func onlyVoter(members []api.RaftMember, id peer.ID) bool {
	return !slices.ContainsFunc(members, func(m api.RaftMember) bool { return m.Voter && m.ID != id })
}

// Spares returns nil if the cluster keeps its quorum without member id. Errors: no_leader,
// not_found, invalid.
func (c *Seats) Spares(id peer.ID) error {
	members, _, err := c.findMember(id)
	if err != nil {
		return err
	}
	return c.checkQuorumWithout(members, id)
}

// checkQuorumWithout fails if no majority of the remaining voters would be alive without id.
func (c *Seats) checkQuorumWithout(members []api.RaftMember, id peer.ID) error {
	return checkQuorum(members, id, c.mayBeAlive)
}

// mayBeAlive reports whether a member is not marked down. A new leader may have no view of it yet.
func (c *Seats) mayBeAlive(id peer.ID) bool {
	view, known := c.deps.Peers.View(id)
	return id == c.cfg.Self || !known || view.State != api.PeerDown
}

// confirmQuorumWithout is checkQuorumWithout for the voters that answer now. A dead one is marked down only after
// seconds, and a change that relies on it can be neither committed nor undone.
func (c *Seats) confirmQuorumWithout(ctx context.Context, members []api.RaftMember, leaving api.RaftMember) error {
	if !leaving.Voter || !c.mayBeAlive(leaving.ID) {
		return nil
	}
	return checkQuorum(members, leaving.ID, func(id peer.ID) bool { return id == c.cfg.Self || c.answers(ctx, id) })
}

// answers asks a member for the status of a CID, which peers of every release can give.
func (c *Seats) answers(ctx context.Context, id peer.ID) bool {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.PeerTimeout)
	defer cancel()
	empty := api.NewCid(cid.MustParse("bafkqaaa"))
	for _, err := range c.deps.Statuses.StatusesAt(ctx, id, api.StatusQuery{Cids: []api.Cid{empty}}) {
		return err == nil
	}
	return ctx.Err() == nil
}

func checkQuorum(members []api.RaftMember, id peer.ID, alive func(peer.ID) bool) error {
	voters, live := 0, 0
	for _, m := range members {
		if !m.Voter || m.ID == id {
			continue
		}
		voters++
		if alive(m.ID) {
			live++
		}
	}
	switch {
	case voters == 0:
		return api.Errorf(api.CodeInvalid, "%s is the only voter; a cluster needs at least one", id)
	case live < voters/2+1:
		return api.Errorf(api.CodeInvalid, "without %s only %d of %d voters would be alive, which is not a quorum; "+
			"bring the others back or remove the dead ones first, or override with 'cluster-ctl peers rm --force'", id, live, voters)
	}
	return nil
}

// safeRemovals records the peers that this leader removed after checking that they had no pin's last copy.
type safeRemovals struct {
	mu  sync.Mutex
	ids map[peer.ID]bool
}

func (u *safeRemovals) set(id peer.ID, ok bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.ids == nil {
		u.ids = map[peer.ID]bool{}
	}
	u.ids[id] = ok
}

func (u *safeRemovals) reset() {
	u.mu.Lock()
	defer u.mu.Unlock()
	clear(u.ids)
}

// LeftNothing reports whether a removed peer was found to have no pin's last copy, so that no
// content was lost with it. Only the leader that removed the peer knows.
func (c *Seats) LeftNothing(id peer.ID) bool {
	c.removals.mu.Lock()
	defer c.removals.mu.Unlock()
	return c.removals.ids[id]
}

// finishRemoval completes a removal that a leader change interrupted: the peer is gone from the
// member list but still in the Raft configuration. This cannot be a joining peer, which enters the
// member list first.
func (c *Seats) finishRemoval(ctx context.Context) bool {
	members := c.deps.Raft.Members()
	for _, m := range members {
		_, known, err := c.deps.State.Member(m.ID)
		if err != nil || known || m.ID == c.cfg.Self || m.Voter && c.checkQuorumWithout(members, m.ID) != nil {
			continue
		}
		if err := c.deps.Raft.Remove(ctx, m.ID); err != nil {
			worker.Report(ctx, fmt.Errorf("finish the removal of %s: %w", m.ID, err))
			c.deps.Logger.Warn("cannot finish an interrupted peer removal", "peer", m.ID, "err", err)
			return true
		}
		c.deps.Logger.Info("finished an interrupted peer removal", "peer", m.ID)
		return true
	}
	return false
}
