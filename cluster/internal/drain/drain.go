package drain

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"strings"
	"sync"

	"github.com/dustin/go-humanize"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/relocate"
	"github.com/holdfast-ipfs/holdfast/cluster/mover"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/internal/shard/owner"
	"github.com/holdfast-ipfs/holdfast/internal/shard/siblings"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Pins lists the peers that can hold replicas. See leading.Pins.
type Pins interface {
	Look(excluded map[peer.ID]bool) (candidates []allocator.Candidate, undecided bool)
}

// Statuses lists the pins of one peer. See leading.Statuses.
type Statuses interface {
	StatusesAt(context.Context, peer.ID, api.StatusQuery) iter.Seq2[api.PinInfo, error]
}

// Drainer drains peers on the leader. The caller sets all exported fields but Totals.
type Drainer struct {
	State     *state.Pinset
	Pins      Pins
	Statuses  Statuses
	Peers     *peers.Peers
	Agreement *agreement.Agreement
	Relocator *relocate.Relocator
	Logger    *slog.Logger
	Seats     interface{ Spares(peer.ID) error }

	Totals   mover.Totals
	progress progress
}

// Source returns the source of the drain's moves for a new leadership term.
func (d *Drainer) Source() mover.Source { return &source{Drainer: d} }

// EndTerm discards the progress of the term that has ended.
func (d *Drainer) EndTerm() { d.progress.retain(nil) }

// Drain starts or cancels the drain of a peer if req says so, and returns its progress.
func (d *Drainer) Drain(ctx context.Context, req api.DrainRequest) (api.Drain, error) {
	quorumErr := d.Seats.Spares(req.Peer)
	if code := api.CodeOf(quorumErr); code == api.CodeNoLeader || code == api.CodeNotFound {
		return api.Drain{}, quorumErr
	}
	switch now := d.Peers.Draining(req.Peer); {
	case req.Begin && req.Cancel:
		return api.Drain{}, api.Errorf(api.CodeInvalid, "cannot start and cancel a drain in one request")
	case req.Begin && !now:
		if quorumErr != nil {
			return api.Drain{}, api.Errorf(api.CodeConflict,
				"cannot drain %s because it could not be removed afterwards: %w", req.Peer, quorumErr)
		}
		if err := d.checkPlacement(ctx, req.Peer); err != nil {
			return api.Drain{}, err
		}
		fallthrough
	case req.Cancel && now:
		if _, err := d.Agreement.Propose(ctx, state.SetDrainingCommand{ID: req.Peer, Draining: req.Begin}); err != nil {
			return api.Drain{}, err
		}
		d.Logger.Info("peer drain started or cancelled", "peer", req.Peer, "name", d.Peers.NameOf(req.Peer), "begun", req.Begin)
	}
	out, copiedAt := d.progress.status(req.Peer, d.Peers.Draining(req.Peer), d.State.Stats().Peers[req.Peer])
	out.Problems = d.withOwners(out.Problems)
	out.Done = out.Done && d.noEverywherePinSince(copiedAt)
	if out.Draining && !slices.Contains(d.activePeers(), req.Peer) {
		out.Problems = []api.DrainProblem{{Error: "waiting for maintenance to end; see 'cluster-ctl maintenance status'"}}
	}
	return out, nil
}

// withOwners returns problems with the user's pin in place of each shard, and without those of removed pins.
func (d *Drainer) withOwners(problems []api.DrainProblem) []api.DrainProblem {
	problems = slices.DeleteFunc(slices.Clone(problems), func(one api.DrainProblem) bool {
		_, exists, err := d.State.Get(one.Cid.Cid)
		return one.Cid.Defined() && err == nil && !exists
	})
	for i, one := range problems {
		if pin, _, err := d.State.Get(one.Cid.Cid); err == nil && layout.Of(pin).IsPart() {
			root := owner.Of(d.State, pin)
			problems[i] = api.DrainProblem{Cid: root.Cid, Name: root.Name, Error: fmt.Sprintf("shard %s: %s", one.Cid, one.Error)}
			if _, live := d.othersThan(""); claims.GivesWay(d.State, pin, len(live)) {
				problems[i].Error = "its erasure code needs more peers than remain, so it gets another form first; 'cluster-ctl status' shows the progress"
			}
		}
	}
	return problems
}

// activePeers returns the draining peers that no maintenance blocks.
func (d *Drainer) activePeers() []peer.ID {
	if d.Peers.Paused() {
		return nil
	}
	return slices.DeleteFunc(d.Peers.Drained(), func(id peer.ID) bool { return !d.Peers.Rests(id).Until.IsZero() })
}

// noEverywherePinSince reports whether no pin for every peer was written after a log index. It is
// false for index 0, and if the change feed no longer reaches back that far.
func (d *Drainer) noEverywherePinSince(index uint64) bool {
	if index == 0 {
		return false
	}
	changes, known := d.State.Changes(index)
	return known && !slices.ContainsFunc(changes, func(change api.Change) bool {
		pin, exists, err := d.State.Get(change.Cid.Cid)
		return err != nil || exists && pin.IsEverywhere() && pin.Revision > index
	})
}

// checkPlacement returns an error if the other peers cannot give every pin of id its minimum replicas.
func (d *Drainer) checkPlacement(ctx context.Context, id peer.ID) error {
	usable, live := d.othersThan(id)
	givesWay := func(pin api.Pin) bool { return claims.GivesWay(d.State, pin, len(usable)) }
	if len(usable) == 0 {
		return api.Errorf(api.CodeConflict,
			"no other peer can take the pins of %s; see 'cluster-ctl peers ls' for the reasons, or add peers first", id)
	}
	if problem, err := siblings.NoSpareForUnbuilt(except(d.State.ShardedPins(), givesWay), len(usable), d.Peers.Now()); err != nil {
		return err
	} else if problem != "" {
		return api.Errorf(api.CodeConflict, "cannot drain %s: %s", id, problem)
	}
	var examples []string
	unplaceable, counted := 0, owner.Set{}
	for pin, err := range d.State.Select(ctx, api.PinFilter{Peer: id}) {
		if err != nil {
			return err
		}
		if !siblings.Fit(d.State, pin, usable, live) && !givesWay(pin) {
			return api.Errorf(api.CodeConflict, "cannot drain %s: %s", id, siblings.NoSpare(pin, owner.Of(d.State, pin).Cid))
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
		if shallow, never := d.neverComplete(pin); never && places >= shallow.ReplicationFactorMin || !counted.Add(pin) {
			continue
		}
		if unplaceable++; len(examples) < relocate.MaxExamples {
			root := owner.Of(d.State, pin).Cid
			examples = append(examples, fmt.Sprintf("%s (needs %d%s)", root, pin.ReplicationFactorMin, d.claimant(root, places)))
		}
	}
	if unplaceable == 0 {
		return nil
	}
	return api.Errorf(api.CodeConflict, "draining %s would leave %d pins below their minimum replicas, "+
		"because only %d other peers can take them: %s%s%s. Add or repair peers, or pin these again with a lower --replication-min",
		id, unplaceable, len(usable), strings.Join(examples, ", "), relocate.AndMore(unplaceable-len(examples)),
		d.whyUnusable(0, func(c allocator.Candidate) bool { return c.ID == id }))
}

// whyUnusable continues a message with the reasons why peers cannot take a pin of a size in bytes, apart from those that
// are draining or that skip selects. It returns "" if it knows none.
func (d *Drainer) whyUnusable(size uint64, skip func(allocator.Candidate) bool) string {
	var reasons []string
	candidates, _ := d.Pins.Look(nil)
	for _, c := range candidates {
		switch {
		case c.Leaving || skip(c):
		case !c.Usable && c.Why != "":
			reasons = append(reasons, fmt.Sprintf("; %s is not usable: %s", d.Peers.Called(c.ID), c.Why))
		case c.Usable && !c.HasRoom(&allocator.Request{Bytes: size}):
			reasons = append(reasons, fmt.Sprintf("; %s has no space for its %s", d.Peers.Called(c.ID), humanize.IBytes(size)))
		}
	}
	shown := min(len(reasons), relocate.MaxExamples)
	return strings.Join(reasons[:shown], "") + relocate.AndMore(len(reasons)-shown)
}

// claimant says where the operator finds a claim that needs more than a number of replicas. It returns "" for a plain pin.
func (d *Drainer) claimant(root api.Cid, replicas int) string {
	all, _ := d.State.ClaimsOn(root.Cid) // the refusal stands without them
	for _, claim := range all {
		switch {
		case claim.Options.ReplicationFactorMin <= replicas:
		case claim.Trashed != nil:
			return " until it leaves the trash of namespace " + trash.Owner(claim.Namespace)
		default:
			return " in namespace " + claim.Namespace
		}
	}
	if len(all) > 1 {
		return " for a customer, until its require and avoid tags are removed"
	}
	return ""
}

// othersThan returns the other peers that can take new replicas, and those that can serve their current ones. It omits
// those that are draining.
func (d *Drainer) othersThan(id peer.ID) (usable, live []peer.ID) {
	candidates, _ := d.Pins.Look(nil)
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
	return usable, live
}

// except yields the pins that do not match, and the errors.
func except(pins iter.Seq2[api.Pin, error], match func(api.Pin) bool) iter.Seq2[api.Pin, error] {
	return func(yield func(api.Pin, error) bool) {
		for pin, err := range pins {
			if (err != nil || !match(pin)) && !yield(pin, err) {
				return
			}
		}
	}
}

// neverComplete reports whether only tenants claim all of a pin, and no copy has been measured for them. If
// so, shallow has the options of the claims that need part of it, which are zero if there are none.
func (d *Drainer) neverComplete(pin api.Pin) (shallow api.PinOptions, never bool) {
	claims, err := d.State.ClaimsOn(pin.Cid.Cid)
	if err != nil || len(claims) == 0 || slices.ContainsFunc(claims, func(claim api.Claim) bool {
		return (!claim.Pending || claim.Namespace == api.DefaultNamespace) && claim.Options.Mode.Covers(pin.Mode)
	}) {
		return shallow, false
	}
	// A pending claim with a size was a complete direct claim.
	claims = slices.DeleteFunc(claims, func(claim api.Claim) bool { return claim.Bytes == 0 && claim.Options.Mode.Covers(pin.Mode) })
	if len(claims) > 0 {
		shallow, _ = api.MergeClaims(claims)
		shallow.ReplicationFactorMin = max(1, shallow.ReplicationFactorMin)
	}
	return shallow, true
}

// Blocked describes the pins that could not leave draining peers in the last round.
func (d *Drainer) Blocked() []string {
	var out []string
	for _, id := range d.Peers.Drained() {
		drain, _ := d.progress.status(id, true, 0)
		for _, problem := range d.withOwners(drain.Problems) {
			if problem.Cid.Defined() {
				out = append(out, fmt.Sprintf("%s stays on %s: %s", problem.Cid, d.Peers.Called(id), problem.Error))
			} else {
				out = append(out, fmt.Sprintf("%s: %s", d.Peers.Called(id), problem.Error))
			}
		}
	}
	return out
}

// progress is the leader's in-memory state of each draining peer.
type progress struct {
	mu    sync.Mutex
	peers map[peer.ID]*peerProgress
}

type peerProgress struct {
	// copiedAt is a log index at which other peers had all of this peer's pins, including those pinned
	// on every peer, or 0.
	copiedAt uint64
	// retained counts the pins reallocated away from the peer that their new holders still lack.
	retained uint64
	// found holds the problems of the current round, problems those of the previous one.
	found, problems []api.DrainProblem
	// waiting lists some pins whose new holders are slow to fetch them.
	waiting []api.DrainProblem
}

// retain drops the state of all peers except ids, and creates it for new ones.
func (p *progress) retain(ids []peer.ID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	before := p.peers
	p.peers = map[peer.ID]*peerProgress{}
	for _, id := range ids {
		if p.peers[id] = before[id]; p.peers[id] == nil {
			p.peers[id] = &peerProgress{}
		}
	}
}

// update calls change, with the lock held, on the state of each of ids.
func (p *progress) update(ids []peer.ID, change func(*peerProgress)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, id := range ids {
		if s := p.peers[id]; s != nil {
			change(s)
		}
	}
}

// noteWaiting records why a pin's move is still in progress.
func (s *peerProgress) noteWaiting(pin api.Pin, why string) {
	s.waiting = without(s.waiting, pin.Cid)
	if len(s.waiting) < relocate.MaxExamples {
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

// status returns the progress of a peer's drain; left is the number of pins still allocated to it.
// The caller must clear Done if a pin for every peer was written after log index copiedAt.
func (p *progress) status(id peer.ID, draining bool, left uint64) (out api.Drain, copiedAt uint64) {
	out = api.Drain{Peer: id, Draining: draining}
	if !draining {
		return out, 0
	}
	out.PinsLeft = left
	p.mu.Lock()
	defer p.mu.Unlock()
	if s := p.peers[id]; s != nil {
		out.PinsLeft += s.retained
		out.Done, copiedAt = out.PinsLeft == 0, s.copiedAt
		if out.Problems = slices.Clone(s.found); len(s.found) == 0 {
			out.Problems = slices.Clone(s.problems)
		}
		for _, problem := range s.waiting {
			named := slices.ContainsFunc(out.Problems, func(p api.DrainProblem) bool { return p.Cid == problem.Cid })
			if len(out.Problems) < relocate.MaxExamples && !named {
				out.Problems = append(out.Problems, problem)
			}
		}
	}
	return out, copiedAt
}
