package allocator

import (
	"slices"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/spread"
)

// Request describes the pin to place.
type Request struct {
	Cid      cid.Cid
	Min, Max int       // replication factors: both positive, or both -1 for every peer
	Prefer   []peer.ID // peers requested by the user, chosen first and in order if usable
	// Named lists the holders that the user named. No better spread and no rebalance replaces them. Those that are
	// also in Prefer take the place of other holders.
	Named  []peer.ID
	Near   peer.ID   // the peer that content is added through; preferred if Prefer is empty and it has space
	Have   []peer.ID // current allocations
	Bytes  uint64    // the pin's size in bytes; 0 if unknown
	More   bool      // the pin may be larger: Bytes is only a lower bound
	Levels bool      // the pin is depth-limited
	// Probe means that Cid is a placeholder, and that only the options are being checked.
	Probe bool
	// Copied is true if a live holder has a complete copy. Otherwise holders that are not live, even
	// removed ones, stay allocated because they may have the last copy.
	Copied bool
	// Status returns a holder's reported status; it may be nil. If there are too many holders,
	// incomplete ones are dropped first, and those with unknown status only if a remaining holder is complete.
	Status func(peer.ID) api.TrackerStatus
	// Giving is a holder whose replica a rebalance is moving to another peer in Have. It is treated
	// like a Leaving peer.
	Giving peer.ID
	// Doubted lists the holders that failed storage proofs. They stay allocated but do not count as replicas.
	Doubted []peer.ID
	// Affinity lists the peers that probably have most of the blocks, best first. It outranks only Near and the
	// score: it decides among the eligible peers that meet the constraints and the spread equally well.
	Affinity []peer.ID
	// Siblings lists, for an erasure-coded shard, the allocations of each other shard of its stripe. Those
	// peers are never added, and their failure domains count like those of holders.
	Siblings [][]peer.ID

	// Placement constraints. A peer that violates Require or Avoid is never added. A holder that does stays until
	// Min others can replace it.
	Require, Avoid []string // TAG=VALUE
	SpreadBy       []string // overrides the tags given to NewPeers
}

// Decision is the result of Place. Allocations lists the current holders that stay, in the order of
// Request.Have, then the added ones, best first. It is empty for a pin on every peer.
type Decision struct {
	Allocations    []peer.ID
	Added, Dropped []peer.ID // peers that the pin gains and loses, compared with Request.Have
	// Misplaced lists the holders that are being replaced because other peers meet the pin's
	// constraints better. They can be dropped once the other holders have complete copies.
	Misplaced []peer.ID
	// Unmet lists the holders that violate the pin's constraints and have no replacement.
	Unmet []peer.ID
	// Unsized is true if the pin's size is unknown and it might not fit on a peer in Added.
	Unsized bool
}

// Place chooses the holders of a pin. It keeps up to Max live replicas and fills up to Max with
// usable peers, spread across failure domains. Beyond Max it keeps leaving peers and those that may
// have the last copy. If the pin is Copied, a holder that is not live is kept only until it is replaced.
//
// The result depends only on the peers and the request. Errors: invalid for bad replication
// factors; not_enough_peers if fewer than Min peers qualify.
func (p *Peers) Place(r Request) (Decision, error) {
	s, err := p.place(r)
	if err != nil {
		return Decision{}, err
	}
	if s == nil {
		return Decision{Unmet: p.Violating(r.Require, r.Avoid)}, nil
	}
	return s.decision(), nil
}

// place runs the steps of Place. It returns nil for a pin on every peer. With a not_enough_peers
// error it also returns the peers chosen so far.
func (p *Peers) place(r Request) (*placement, error) {
	if r.Min == api.Everywhere && r.Max == api.Everywhere {
		return nil, nil
	}
	if r.Min <= 0 || r.Max < r.Min {
		return nil, api.Errorf(api.CodeInvalid,
			"cannot place %s with replication factors min %d and max %d: give 1 <= min <= max, or -1 for both", r.Cid, r.Min, r.Max)
	}
	s := newPlacement(p, r)
	s.keepLive()
	s.addPreferred()
	s.addByScore()
	leaving := s.keepLeaving()
	if len(s.chosen) < r.Min {
		return s, s.notEnoughPeersError()
	}
	s.keepAbsent(r.Max + leaving)
	return s, nil
}

// placement is the working state of one Place call. Peers are identified by their index in Peers.all.
type placement struct {
	*Peers
	Request
	domains    *spread.Domains
	weights    []float64 // 0 if the peer cannot get a new replica of this pin
	violations []bool    // peers that violate the constraints; nil if there are no constraints
	key        uint64
	chosen     []choice
	dropped    []choice
	beside     []int // the peers on which the siblings will stay
}

func newPlacement(p *Peers, r Request) *placement {
	s := &placement{Peers: p, Request: r, domains: p.domains, weights: p.weightsFor(&r), key: contentKey(r.Cid),
		chosen: make([]choice, 0, min(r.Max, len(p.all)))}
	if len(r.SpreadBy) > 0 && (p.domains == nil || !slices.Equal(r.SpreadBy, p.domains.Tags)) {
		s.domains = newDomains(p.all, r.SpreadBy)
	}
	if len(r.Require)+len(r.Avoid) > 0 {
		s.violations = make([]bool, len(p.all))
		for i := range p.all {
			s.violations[i] = p.all[i].Violates(r.Require, r.Avoid)
		}
	}
	if len(r.Affinity) > 0 && s.prefersNear() {
		s.Affinity = append(slices.Clip(r.Affinity), r.Near)
	}
	s.noteSiblings()
	return s
}

// choice records why a peer was kept, added or dropped as a holder.
type choice struct {
	peer int
	why  verdict
}

type verdict int

const (
	keptLive verdict = iota
	keptAbsent
	keptLast
	keptLeaving
	keptDoubted
	keptMisplaced
	keptViolating
	chosenPreferred
	chosenByScore
	droppedExcess
	droppedAbsent
)

func (s *placement) choose(i int, why verdict) { s.chosen = append(s.chosen, choice{i, why}) }

func (s *placement) has(i int) bool {
	return slices.ContainsFunc(s.chosen, func(c choice) bool { return c.peer == i })
}

func (s *placement) wasDropped(why verdict, i int) bool {
	return slices.Contains(s.dropped, choice{i, why})
}

// holders yields the current holders that are candidates and not yet chosen.
func (s *placement) holders(yield func(int) bool) {
	for n, id := range s.Have {
		i, known := s.at[id]
		if known && !s.has(i) && !slices.Contains(s.Have[:n], id) && !yield(i) {
			return
		}
	}
}

// score returns peer i's rendezvous score for this pin.
func (s *placement) score(i int) float64 {
	weight := s.weights[i]
	if weight == 0 { // a current holder that takes no new replicas
		weight = float64(s.all[i].Free)
	}
	return score(weight, draw(s.key, s.hashes[i]))
}

func (s *placement) violates(i int) bool { return s.violations != nil && s.violations[i] }

// penalty returns peer i's domain overlap with the chosen peers and the siblings, plus violationPenalty if it
// violates the constraints.
func (s *placement) penalty(i int) (penalty uint64) {
	if s.violates(i) {
		penalty = violationPenalty
	}
	for _, c := range s.chosen {
		penalty += s.domains.Overlap(i, c.peer)
	}
	for _, sibling := range s.beside {
		penalty += s.domains.Overlap(i, sibling)
	}
	return penalty
}

// keepLive keeps the live holders. Above Max it drops, in order: incomplete copies, ineligible
// peers, peers that the user did not request, peers that share a failure domain, and the lowest scores.
func (s *placement) keepLive() {
	var live []int
	for i := range s.holders {
		if s.all[i].Live && !s.isLeaving(i) && !s.violates(i) {
			live = append(live, i)
		}
	}
	if len(s.Siblings) > 0 && len(live) > 0 {
		s.keepShard(live)
		return
	}
	if s.movesToNamed(live) {
		live = s.chooseNamed(live)
	} else if len(live) <= s.Max && len(s.SpreadBy) == 0 {
		for _, i := range live {
			s.choose(i, keptLive)
		}
		return
	}
	// With constraints, and in a move, extra holders stay until the others are complete.
	dropExcess := len(s.SpreadBy)+len(s.Require)+len(s.Avoid)+len(s.chosen) == 0
	// Restoring the cluster's spread must not replace a returning holder, or the peer of an MFS root.
	keepOldest := len(s.SpreadBy) > 0 && s.domains == s.Peers.domains
	for len(s.chosen) < s.Max && len(live) > 0 {
		best := slices.MinFunc(live, func(a, b int) int { return s.compareHolders(a, b, dropExcess, keepOldest) })
		if s.canSpreadBetter(best) { // keepLeaving keeps it until its replacement is complete
			s.choose(s.next(), chosenByScore)
			continue
		}
		s.choose(best, keptLive)
		live = slices.DeleteFunc(live, func(i int) bool { return i == best })
	}
	if !dropExcess {
		return
	}
	hasComplete := slices.ContainsFunc(s.chosen, func(c choice) bool { return s.incompleteness(c.peer) == 0 })
	for _, i := range live {
		if !hasComplete && s.incompleteness(i) == 1 { // it may have the last copy (INV-LAST)
			s.choose(i, keptLast)
		} else {
			s.dropped = append(s.dropped, choice{i, droppedExcess})
		}
	}
}

// compareHolders is negative if live holder a should stay rather than b.
func (s *placement) compareHolders(a, b int, dropExcess, keepOldest bool) int {
	first := func(isA bool) int {
		if isA {
			return -1
		}
		return 1
	}
	switch {
	case dropExcess && s.incompleteness(a) != s.incompleteness(b):
		return s.incompleteness(a) - s.incompleteness(b)
	case s.isNamed(a) != s.isNamed(b):
		return first(s.isNamed(a))
	case dropExcess && s.all[a].ineligible() != s.all[b].ineligible():
		return first(s.all[b].ineligible())
	case dropExcess && s.rank(a) != s.rank(b):
		return s.rank(a) - s.rank(b)
	case keepOldest && s.penalty(a) == s.penalty(b):
		return 0
	}
	return first(s.penalty(a) < s.penalty(b) || s.penalty(a) == s.penalty(b) && s.outscores(a, b))
}

// canSpreadBetter reports whether the pin has its own SpreadBy and some unchosen peer shares fewer
// failure domains with the chosen ones than peer i does, unless the user named that.
func (s *placement) canSpreadBetter(i int) bool {
	if len(s.SpreadBy) == 0 || s.isNamed(i) {
		return false
	}
	next := s.next()
	return next >= 0 && !s.all[next].Resting && s.penalty(next) < s.penalty(i)
}

// rank returns peer i's position in Prefer. Other peers rank last.
func (s *placement) rank(i int) int {
	if n := slices.Index(s.Prefer, s.all[i].ID); n >= 0 {
		return n
	}
	return len(s.Prefer)
}

// outscores reports whether peer a has a higher score than peer b.
func (s *placement) outscores(a, b int) bool {
	x, y := s.score(a), s.score(b)
	return x > y || x == y && s.all[a].ID < s.all[b].ID
}

// prefersNear reports whether the peer that the content is added through should hold it.
func (s *placement) prefersNear() bool {
	i, known := s.at[s.Near]
	return known && len(s.Prefer) == 0 && !s.all[i].Resting && s.canKeepLocal(i)
}

// addPreferred chooses the eligible peers that the user requested, up to Max. If none was
// requested and there is no affinity, it prefers the peer that the content is added through.
func (s *placement) addPreferred() {
	preferred := s.Prefer
	if len(s.Affinity) == 0 && s.prefersNear() {
		preferred = []peer.ID{s.Near}
	}
	for _, id := range preferred {
		i, known := s.at[id]
		if len(s.chosen) >= s.Max || !known || !s.canAddPreferred(i) || s.has(i) || s.canSpreadBetter(i) {
			continue
		}
		s.choose(i, chosenPreferred)
	}
}

// addByScore fills up to Max with the best remaining peers. If too few meet the constraints to
// reach Min, it keeps violating holders and then adds resting peers up to Min.
func (s *placement) addByScore() {
	next := -1
	for len(s.chosen) < s.Max {
		if next = s.next(); next < 0 || s.all[next].Resting {
			break
		}
		s.choose(next, chosenByScore)
	}
	if len(s.chosen) < s.Max && len(s.SpreadBy) > 0 { // those that were passed over for a better spread
		s.addPreferred()
	}
	if len(s.chosen) >= s.Min {
		return
	}
	for i := range s.holders {
		if s.all[i].Live && !s.isLeaving(i) && s.violates(i) && len(s.chosen) < s.Max {
			s.choose(i, keptViolating)
		}
	}
	for len(s.chosen) < s.Min {
		if next = s.next(); next < 0 {
			return
		}
		s.choose(next, chosenByScore)
	}
}

// next returns the unchosen peer with the lowest penalty, then the first in Affinity, and then the
// highest score, or -1. It is the hot loop of placement.
func (s *placement) next() int {
	best, minPenalty, top := -1, ^uint64(0), 0.0
	for i, weight := range s.weights {
		if weight == 0 || s.violates(i) {
			continue
		}
		u := draw(s.key, s.hashes[i])
		lower := surelyBelow(weight, u, top)
		if lower && minPenalty == 0 { // fast path for nearly all peers
			continue
		}
		penalty := s.penalty(i)
		if s.all[i].Resting {
			penalty += violationPenalty
		}
		if penalty > minPenalty || penalty == minPenalty && lower || s.has(i) || s.isLeaving(i) {
			continue
		}
		score := score(weight, u)
		if penalty < minPenalty || score > top || score == top && s.all[i].ID < s.all[best].ID {
			best, minPenalty, top = i, penalty, score
		}
	}
	for _, id := range s.Affinity {
		i, known := s.at[id]
		if known && s.weights[i] > 0 && !s.violates(i) && !s.all[i].Resting && !s.has(i) && !s.isLeaving(i) && s.penalty(i) == minPenalty {
			return i
		}
	}
	return best
}

// keepAbsent keeps holders that are not live, up to limit replicas in total, since they may return.
// If the pin is not Copied it keeps all of them.
func (s *placement) keepAbsent(limit int) {
	for i := range s.holders {
		if s.all[i].Live {
			continue
		}
		switch {
		case !s.Copied:
			s.choose(i, keptLast)
		case len(s.chosen) >= limit:
			s.dropped = append(s.dropped, choice{i, droppedAbsent})
		default:
			s.choose(i, keptAbsent)
		}
	}
}

func (s *placement) decision() Decision {
	d := Decision{Allocations: make([]peer.ID, 0, len(s.chosen))}
	for n, id := range s.Have {
		i, known := s.at[id]
		switch {
		case slices.Contains(s.Have[:n], id):
		case known && s.has(i), !known && !s.Copied:
			d.Allocations = append(d.Allocations, id)
		default:
			d.Dropped = append(d.Dropped, id)
		}
	}
	kept := len(d.Allocations)
	for _, c := range s.chosen {
		if id := s.all[c.peer].ID; !slices.Contains(s.Have, id) {
			d.Allocations = append(d.Allocations, id)
			d.Unsized = d.Unsized || s.Bytes == 0 && s.mayNotFit(c.peer)
		}
	}
	d.Added = slices.Clip(d.Allocations[kept:])
	for _, c := range s.chosen {
		switch c.why {
		case keptMisplaced:
			d.Misplaced = append(d.Misplaced, s.all[c.peer].ID)
		case keptViolating:
			d.Unmet = append(d.Unmet, s.all[c.peer].ID)
		}
	}
	return d
}

// isLeaving reports whether peer i's replica must be replaced: the peer is being drained, a
// rebalance is moving the replica, or it failed storage proofs.
func (s *placement) isLeaving(i int) bool {
	return s.all[i].Leaving || s.all[i].ID == s.Giving || s.doubted(i)
}

// doubted reports whether peer i failed storage proofs for the pin.
func (s *placement) doubted(i int) bool { return slices.Contains(s.Doubted, s.all[i].ID) }

// keepLeaving keeps the live replicas that are being replaced and returns their number.
func (s *placement) keepLeaving() int {
	before := len(s.chosen)
	for i := range s.holders {
		switch c := &s.all[i]; {
		case !c.Live || s.wasDropped(droppedExcess, i):
		case s.doubted(i):
			s.choose(i, keptDoubted)
		case s.isLeaving(i):
			s.choose(i, keptLeaving)
		default:
			s.choose(i, keptMisplaced)
		}
	}
	return len(s.chosen) - before
}

// incompleteness ranks a holder: 0 if it is complete or Status is nil, 1 if its status is unknown,
// 2 if it is incomplete.
func (s *placement) incompleteness(i int) int {
	if s.Status == nil {
		return 0
	}
	switch s.Status(s.all[i].ID) {
	case api.StatusPinned:
		return 0
	case api.StatusClusterError, api.StatusUndefined:
		return 1
	}
	return 2
}
