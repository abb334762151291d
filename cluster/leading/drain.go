package leading

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/mover"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Drain returns the progress of a peer's drain, after starting or cancelling it if req says so.
// Errors: no_leader; not_found; conflict, if the cluster cannot do without the peer; unsupported,
// while the cluster has peers of an earlier version.
func (c *Duties) Drain(ctx context.Context, req api.DrainRequest) (api.Drain, error) {
	quorumErr := c.seats.Spares(req.Peer)
	if code := api.CodeOf(quorumErr); code == api.CodeNoLeader || code == api.CodeNotFound {
		return api.Drain{}, quorumErr
	}
	switch now := c.peers.Draining(req.Peer); {
	case req.Begin && req.Cancel:
		return api.Drain{}, api.Errorf(api.CodeInvalid, "cannot start and cancel a drain in one request")
	case req.Begin && !now:
		if quorumErr != nil {
			return api.Drain{}, api.Errorf(api.CodeConflict, "cannot drain %s because it could not be removed afterwards: %w", req.Peer, quorumErr)
		}
		if err := c.checkPlacement(ctx, req.Peer); err != nil {
			return api.Drain{}, err
		}
		fallthrough
	case req.Cancel && now:
		if _, err := c.agreement.Propose(ctx, state.SetDrainingCommand{ID: req.Peer, Draining: req.Begin}); err != nil {
			return api.Drain{}, err
		}
		c.logger.Info("peer drain changed", "peer", req.Peer, "name", c.peers.NameOf(req.Peer), "begun", req.Begin)
	}
	out, copiedAt := c.drains.status(req.Peer, c.peers.Draining(req.Peer), c.state.Stats().Peers[req.Peer])
	out.Done = out.Done && c.noEverywherePinSince(copiedAt)
	if out.Draining && !slices.Contains(c.activePeers(), req.Peer) {
		out.Problems = []api.DrainProblem{{Error: "waiting for maintenance to end; see 'cluster-ctl maintenance status'"}}
	}
	return out, nil
}

// activePeers returns the draining peers that no maintenance blocks.
func (c *Duties) activePeers() []peer.ID {
	if c.peers.Paused() {
		return nil
	}
	return slices.DeleteFunc(c.peers.Drained(), func(id peer.ID) bool { return !c.peers.Rests(id).Until.IsZero() })
}

// noEverywherePinSince reports whether no everywhere pin was written after a log index. It is false
// for index 0.
func (c *Duties) noEverywherePinSince(index uint64) bool {
	if index == 0 {
		return false
	}
	changes, known := c.state.Changes(index)
	return known && !slices.ContainsFunc(changes, func(change api.Change) bool {
		pin, exists, err := c.state.Get(change.Cid.Cid)
		return err != nil || exists && pin.IsEverywhere() && pin.Revision > index
	})
}

// checkPlacement returns an error if the other peers cannot give every pin of id its minimum replicas.
func (c *Duties) checkPlacement(ctx context.Context, id peer.ID) error {
	var usable, live []peer.ID // other peers that can take new replicas, and those that can serve their current ones
	candidates, _ := c.pins.Look(nil)
	for _, candidate := range candidates {
		if candidate.ID == id || candidate.Leaving {
			continue
		}
		if candidate.Usable {
			usable = append(usable, candidate.ID)
		}
		if candidate.Live {
			live = append(live, candidate.ID)
		}
	}
	if len(usable) == 0 {
		return api.Errorf(api.CodeConflict, "no other peer can take the pins of %s; see 'cluster-ctl peers ls' for the reasons, or add peers first", id)
	}
	var examples []string
	unplaceable := 0
	for pin, err := range c.state.Select(ctx, api.PinFilter{Peer: id}) {
		if err != nil {
			return err
		}
		if pin.IsEverywhere() || pin.ReplicationFactorMin <= len(usable) {
			continue
		}
		places := len(usable)
		for _, holder := range pin.Allocations {
			if slices.Contains(live, holder) && !slices.Contains(usable, holder) {
				places++
			}
		}
		if places >= pin.ReplicationFactorMin {
			continue
		}
		if unplaceable++; len(examples) < problemsKept {
			examples = append(examples, fmt.Sprintf("%s (needs %d)", pin.Cid, pin.ReplicationFactorMin))
		}
	}
	if unplaceable == 0 {
		return nil
	}
	return api.Errorf(api.CodeConflict, "draining %s would leave %d pins below their minimum replicas, because only %d other peers can take them: "+
		"%s%s. Add peers, or pin these again with a lower --replication-min",
		id, unplaceable, len(usable), strings.Join(examples, ", "), more(unplaceable-len(examples)))
}

func more(n int) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprintf(" and %d more", n)
}

// DrainStats summarizes the drains in progress.
type DrainStats struct {
	Peers         int
	PinsLeft      uint64
	Moved, Failed uint64 // pins moved and failed attempts, since this peer started
}

// Drains returns the current drain statistics.
func (c *Duties) Drains() DrainStats {
	totals := c.drains.totals.Picture()
	out := DrainStats{Moved: totals.Moved, Failed: totals.Failed}
	pins := c.state.Stats().Peers
	for _, id := range c.peers.Drained() {
		out.Peers++
		out.PinsLeft += pins[id]
	}
	return out
}

// MaxExamples is how many pins or peers a message or status lists by name.
const problemsKept = 5

// progress is the leader's in-memory state of each draining peer.
type drains struct {
	totals mover.Totals

	mu    sync.Mutex
	peers map[peer.ID]*peerProgress
}

type peerProgress struct {
	// copiedAt is a log index at which other peers had all of this peer's pins, including the
	// everywhere pins, or 0.
	copiedAt uint64
	// retained counts the pins reallocated away from the peer that their new holders still lack.
	retained uint64
	// found holds the problems of the current round, problems those of the previous one.
	found, problems []api.DrainProblem
	// waiting lists some pins whose new holders are slow to fetch them.
	waiting []api.DrainProblem
}

func (d *drains) forget() { d.retain(nil) }

// retain drops the state of all peers except ids, and creates it for new ones.
func (d *drains) retain(ids []peer.ID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	before := d.peers
	d.peers = map[peer.ID]*peerProgress{}
	for _, id := range ids {
		if d.peers[id] = before[id]; d.peers[id] == nil {
			d.peers[id] = &peerProgress{}
		}
	}
}

// update calls change, with the lock held, on the state of each of ids.
func (d *drains) update(ids []peer.ID, change func(*peerProgress)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, id := range ids {
		if s := d.peers[id]; s != nil {
			change(s)
		}
	}
}

// noteWaiting records why a pin's move is still in progress.
func (s *peerProgress) noteWaiting(pin api.Pin, why string) {
	s.waiting = without(s.waiting, pin.Cid)
	if len(s.waiting) < problemsKept {
		s.waiting = append(s.waiting, api.DrainProblem{Cid: pin.Cid, Name: pin.Name, Error: why})
	}
}

// noteFinished records that an attempt to move a pin has ended.
func (s *peerProgress) noteFinished(pin api.Pin, moved bool) {
	s.waiting = without(s.waiting, pin.Cid)
	if moved {
		s.problems = without(s.problems, pin.Cid)
	}
}

func without(problems []api.DrainProblem, c api.Cid) []api.DrainProblem {
	return slices.DeleteFunc(problems, func(p api.DrainProblem) bool { return p.Cid == c })
}

// status returns the progress of a peer that is still allocated left pins. Done holds only if no
// everywhere pin was written after copiedAt.
func (d *drains) status(id peer.ID, draining bool, left uint64) (out api.Drain, copiedAt uint64) {
	out = api.Drain{Peer: id, Draining: draining}
	if !draining {
		return out, 0
	}
	out.PinsLeft = left
	d.mu.Lock()
	defer d.mu.Unlock()
	if s := d.peers[id]; s != nil {
		out.PinsLeft += s.retained
		out.Done, copiedAt = out.PinsLeft == 0, s.copiedAt
		if out.Problems = slices.Clone(s.found); len(s.found) == 0 {
			out.Problems = slices.Clone(s.problems)
		}
		for _, problem := range s.waiting {
			named := slices.ContainsFunc(out.Problems, func(p api.DrainProblem) bool { return p.Cid == problem.Cid })
			if len(out.Problems) < problemsKept && !named {
				out.Problems = append(out.Problems, problem)
			}
		}
	}
	return out, copiedAt
}
