package membership

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/state"
)

// RemovePeer takes a member's seat away.
func (c *Seats) RemovePeer(ctx context.Context, req api.RemoveRequest) error {
	c.removing.Lock()
	defer c.removing.Unlock()
	members, _, err := c.seatOf(req.Peer)
	if err != nil {
		return err
	}
	if err := c.quorumWithout(members, req.Peer); err != nil && (!req.Force || onlyVoter(members, req.Peer)) {
		return err
	}
	if !req.Force {
		if err := c.copiesWithout(ctx, req.Peer); err != nil {
			return err
		}
	}
	if req.Peer == c.cfg.Self {
		return c.stepDown(ctx, members)
	}
	c.missed.note(req.Peer, !req.Force)
	// The pinset first: the removed peer still hears of that, and so learns why
	// nobody talks to it any more.
	if _, err := c.agreement.Propose(ctx, state.RemoveMemberCommand{ID: req.Peer}); err != nil && !errors.Is(err, api.ErrNotFound) {
		return err
	}
	return c.membership.Remove(ctx, req.Peer)
}

func onlyVoter(members []api.RaftMember, id peer.ID) bool {
	for _, m := range members {
		if m.Voter && m.ID != id {
			return false
		}
	}
	return true
}

// Spares refuses when the others could decide nothing without a member. Errors:
// no_leader, not_found, invalid.
func (c *Seats) Spares(id peer.ID) error {
	members, _, err := c.seatOf(id)
	if err != nil {
		return err
	}
	return c.quorumWithout(members, id)
}

// quorumWithout refuses the loss of a vote after which no majority of the
// voters would be alive.
func (c *Seats) quorumWithout(members []api.RaftMember, id peer.ID) error {
	voters, live := 0, 0
	for _, m := range members {
		if !m.Voter || m.ID == id {
			continue
		}
		voters++
		// One that a new leader has not judged yet is none that is down.
		if view, known := c.peers.View(m.ID); m.ID == c.cfg.Self || !known || view.State != api.PeerDown {
			live++
		}
	}
	switch {
	case voters == 0:
		return api.Errorf(api.CodeInvalid, "%s is the only voter; a cluster cannot be without one", id)
	case live < voters/2+1:
		return api.Errorf(api.CodeInvalid, "without %s only %d of %d voters would be alive and the cluster could decide nothing; bring the others back or remove the dead ones first (or force it: 'cluster-ctl peers rm --force')", id, live, voters)
	}
	return nil
}

// handOverRounds is how often each voter is asked to take over. Raft waits for one no longer than
// for an election, which a disk that stalls may take.
const handOverRounds = 3

// handOver gives leadership to the first other voter that takes it.
func (c *Seats) handOver(ctx context.Context, members []api.RaftMember) error {
	return c.progress.patiently(ctx, func() error {
		err := error(api.Errorf(api.CodeConflict, "no other voter is up to take over leadership"))
		for _, m := range slices.Repeat(members, handOverRounds) {
			if !c.log.IsLeader() { // one may have taken over late
				return agreement.NotLeader()
			}
			if m.ID == c.cfg.Self || c.fitToLead(m.ID) != nil {
				continue
			}
			if err = c.membership.TransferLeadership(ctx, m.ID); api.CodeOf(err) != api.CodeConflict {
				return err
			}
		}
		return err
	})
}

// unmissed are the peers that this leader has removed after the others were seen to lack
// nothing of what they had.
type unmissed struct {
	mu  sync.Mutex
	ids map[peer.ID]bool
}

func (u *unmissed) note(id peer.ID, is bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.ids == nil {
		u.ids = map[peer.ID]bool{}
	}
	u.ids[id] = is
}

func (u *unmissed) begin() {
	u.mu.Lock()
	defer u.mu.Unlock()
	clear(u.ids)
}

// LeftNothing says whether a peer that is no member any more was seen to have nothing
// that the others lack, be it content that nobody has. The next leader does not know.
func (c *Seats) LeftNothing(id peer.ID) bool {
	c.missed.mu.Lock()
	defer c.missed.mu.Unlock()
	return c.missed.ids[id]
}
