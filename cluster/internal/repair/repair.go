package repair

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/relocate"
	"github.com/holdfast-ipfs/holdfast/cluster/mover"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/replica/pacing"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Pins reallocates pins, and lists the candidate peers and the over-replicated pins. See
// leading.Pins.
type Pins interface {
	Replace(ctx context.Context, pin api.Pin, lost map[peer.ID]bool, copied bool) (agreement.Command, error)
	Look(excluded map[peer.ID]bool) (candidates []allocator.Candidate, undecided bool)
	Spares() (pins []api.Cid, more bool)
}

// Statuses finds the pins whose last copies are on lost peers. See leading.Statuses.
type Statuses interface {
	LastCopies(ctx context.Context, of []peer.ID) iter.Seq2[api.Pin, error]
}

// Proofs challenges a holder to prove that it stores a pin.
type Proofs interface {
	Shows(context.Context, api.Pin, peer.ID) bool
}

// Repairer repairs pins on the leader. The caller sets all exported fields but the totals.
type Repairer struct {
	Limits pacing.Source

	State     *state.Pinset
	Pins      Pins
	Statuses  Statuses
	Peers     *peers.Peers
	Relocator *relocate.Relocator
	Logger    *slog.Logger
	Monitor   peers.Monitor
	Seats     interface{ LeftNothing(peer.ID) bool }
	Proofs    Proofs

	LostTotals, ShortTotals, UnprovenTotals, ExcessTotals mover.Totals

	lostPeers  atomic.Pointer[[]peer.ID]
	replaced   replacedPeers
	shortages  shortages
	lastCopies lastCopies
	failing    atomic.Pointer[map[api.Cid]bool] // see failingShards
	incomplete atomic.Pointer[map[api.Cid]bool] // see knownIncomplete
	stuckAlert atomic.Pointer[[]api.Condition]  // the alert about pins that no holder can fetch; nil if there are none
}

// Sources returns the sources of repair's moves for a new leadership term.
func (r *Repairer) Sources() (replicas, release, unproven, excess mover.Source) {
	return &replicaSource{Repairer: r, done: map[peer.ID]lastRepair{}},
		&releaseSource{Repairer: r},
		&unprovenSource{Repairer: r},
		&excessSource{Repairer: r, scans: []api.PinFilter{{}}, pending: map[api.Cid]bool{}}
}

// EndTerm discards the findings of the sources of the term that has ended.
func (r *Repairer) EndTerm() {
	r.shortages.forget()
	r.setLost(nil)
}

// setLost records the lost peers for Lost to report, except those that keep their pins.
func (r *Repairer) setLost(lost losses) {
	ids := slices.Collect(maps.Keys(lost))
	ids = slices.DeleteFunc(ids, func(id peer.ID) bool { return lost[id].urgency == noPins })
	r.lostPeers.Store(&ids)
}

// Lost returns the number of lost peers and of the replicas still allocated to them.
func (r *Repairer) Lost() (count int, replicas uint64) {
	lost := r.lostPeers.Load()
	if lost == nil {
		return 0, 0
	}
	pins := r.State.Stats().Peers
	for _, id := range *lost {
		replicas += pins[id]
	}
	return len(*lost), replicas
}

// ShortageConditions returns the alert about pins that cannot get their minimum replicas, if any.
func (r *Repairer) ShortageConditions() []api.Condition { return r.shortages.worst().conditions() }

// ShortBlocked describes the under-replicated pins that no peer can take, and counts them.
func (r *Repairer) ShortBlocked() (notes []string, belowMinimum uint64) {
	return r.shortages.describe(tooFewReplicas)
}

// CountUnderReplicated counts the pins that could get more replicas on the current peers.
func (r *Repairer) CountUnderReplicated() (pins uint64, err error) {
	candidates, _ := r.Pins.Look(nil)
	for _, err := range r.State.WantingReplicas(countUsable(candidates)) {
		if err != nil {
			return 0, err
		}
		pins++
	}
	return pins, nil
}

// countUsable counts the peers that can take replicas and are not in maintenance.
func countUsable(candidates []allocator.Candidate) (usable int) {
	for _, candidate := range candidates {
		if candidate.Usable && !candidate.Resting {
			usable++
		}
	}
	return usable
}

// LostBlocked describes what delays the repair of the lost peers' pins, and counts those below their
// minimum that no peer can take.
func (r *Repairer) LostBlocked() (notes []string, belowMinimum uint64) {
	out, belowMinimum := r.shortages.describe(lostPeers)
	pins := r.State.Stats().Peers
	for _, view := range r.Monitor.View() {
		id := view.Report.Peer
		if !view.State.Lost() || pins[id] == 0 {
			continue
		}
		wait := r.Limits.Current().BelowMaxGrace - time.Since(view.Since)
		if rest := r.Peers.Rests(id); !rest.Until.IsZero() {
			out = append(out, fmt.Sprintf("%s is %s and in maintenance until %s: its %d pins are not moved",
				r.Peers.Called(id), describeLoss(view), rest.Until.Format(time.RFC3339), pins[id]))
		} else if left := r.restartGrace(view); left > 0 {
			out = append(out, fmt.Sprintf("%s was shut down cleanly: its %d pins wait for it until %s (repair.below_max_grace), unless it is drained or removed",
				r.Peers.Called(id), pins[id], r.Peers.Now().Add(left).UTC().Format(time.RFC3339)))
		} else if wait > 0 {
			out = append(out, fmt.Sprintf("%s is %s: those of its %d pins that still have their minimum are moved in %s unless it returns",
				r.Peers.Called(id), describeLoss(view), pins[id], wait.Round(time.Second)))
		}
	}
	for _, condition := range r.LastCopyConditions() {
		out = append(out, condition.Message)
	}
	return out, belowMinimum
}

func describeLoss(view api.PeerView) string {
	if view.State == api.PeerNodeDown {
		return "without its IPFS node"
	}
	return "down"
}

// shortage counts the pins of one round that are below their minimum and that no other peer can take.
type shortage struct {
	mu    sync.Mutex
	pins  int
	first api.Cid
	why   string // why the first pin could not be placed
}

func (s *shortage) add(c api.Cid, why string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pins++; s.pins == 1 {
		s.first, s.why = c, why
	}
}

// conditions returns the alert about the pins of a finished round, if there are any.
func (s *shortage) conditions() []api.Condition {
	if s.pins == 0 {
		return nil
	}
	return alerts.Raise(api.Condition{Name: api.AlertReplicas, Count: uint64(s.pins), Cids: api.NewCidList(s.first), Detail: fmt.Sprintf(
		"pins with fewer live copies than their minimum that no other peer can take: %d. First: %s", s.pins, s.why)})
}

// shortages holds, for each kind of repair, the pins that its last round left below their minimum.
type shortages struct {
	mu   sync.Mutex
	last map[string]*shortage
}

func (s *shortages) set(reason string, now *shortage) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.last == nil {
		s.last = map[string]*shortage{}
	}
	s.last[reason] = now
}

func (s *shortages) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last = nil
}

// worst returns the shortage with the most pins. They are not summed, because a pin may be in several.
func (s *shortages) worst() *shortage {
	s.mu.Lock()
	defer s.mu.Unlock()
	worst := &shortage{}
	for _, one := range s.last {
		if one.pins > worst.pins {
			worst = one
		}
	}
	return worst
}

// describe returns a message about the pins that one kind of repair left below their minimum, if any.
func (s *shortages) describe(reason string) (notes []string, pins uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if one := s.last[reason]; one != nil && one.pins > 0 {
		return []string{one.conditions()[0].Message}, uint64(one.pins)
	}
	return nil, 0
}
