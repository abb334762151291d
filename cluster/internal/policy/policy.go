package policy

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/relocate"
	"github.com/holdfast-ipfs/holdfast/cluster/mover"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/replica/factors"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Pins computes where pins should be placed. See leading.Pins.
type Pins interface {
	Consider() func(api.Pin) (allocator.Decision, error)
	Fewer(api.Pin, func(peer.ID) api.TrackerStatus) (allocator.Decision, error)
	Look(excluded map[peer.ID]bool) (candidates []allocator.Candidate, undecided bool)
	MeanSize() float64
}

// Enforcer applies placement policy on the leader. The caller sets all exported fields but the totals.
type Enforcer struct {
	Defaults  api.Policy
	Factors   factors.Source // if not nil, it replaces the factors of Defaults
	State     *state.Pinset
	Pins      Pins
	Peers     *peers.Peers
	Agreement *agreement.Agreement
	Relocator *relocate.Relocator
	Logger    *slog.Logger

	ConstraintTotals, DefaultsTotals mover.Totals
	rounds                           rounds
	violations                       atomic.Pointer[violations] // as of the last scan
}

// Sources returns the sources of the policy's moves for a new leadership term.
func (e *Enforcer) Sources() (constraints, defaults mover.Source) {
	return &constraintSource{Enforcer: e},
		&defaultsSource{Enforcer: e, retryDelay: relocate.RoundPause}
}

// EndTerm discards the findings of the term that has ended.
func (e *Enforcer) EndTerm() {
	e.rounds.forget()
	e.violations.Store(nil)
}

// Blocked describes what delays the running policy change, or is "".
func (e *Enforcer) Blocked() string {
	_, note := e.rounds.status()
	return note
}

// Policy previews, starts or cancels a policy change, and returns its status.
func (e *Enforcer) Policy(ctx context.Context, req api.PolicyRequest) (api.PolicyChange, error) {
	if err := e.Agreement.Leads(); err != nil {
		return api.PolicyChange{}, err
	}
	if err := req.Validate(); err != nil {
		return api.PolicyChange{}, err
	}
	last := e.State.Policy()
	next := api.PolicyOrder{Since: relocate.NextOrderTime(e.Peers.Now(), last.Since),
		Policy: factors.Current(e.Factors, e.Defaults), FromMin: req.FromMin, FromMax: req.FromMax}
	switch {
	case req.Diff:
		return e.diff(ctx, next)
	case req.Begin && !(last.Running() && reflect.DeepEqual(last.Policy, next.Policy) &&
		last.FromMin == next.FromMin && last.FromMax == next.FromMax):
		if err := e.begin(ctx, next, last); err != nil {
			return api.PolicyChange{}, err
		}
	case req.Cancel && last.Running():
		if err := e.end(ctx, last, "cancelled"); err != nil {
			return api.PolicyChange{}, err
		}
	}
	return e.status(), nil
}

// begin commits the start of a policy change, which replaces a running one. It fails if too few
// peers are usable for the new minimum.
func (e *Enforcer) begin(ctx context.Context, next, last api.PolicyOrder) error {
	if err := e.Agreement.Allowed(state.SetPolicyCommand{}); err != nil {
		return err
	}
	usable := 0
	candidates, _ := e.Pins.Look(nil)
	for _, candidate := range candidates {
		if candidate.Usable {
			usable++
		}
	}
	if usable < next.ReplicationFactorMin {
		return api.Errorf(api.CodeNotEnoughPeers, "the defaults require at least %d replicas, but only %d peers can take replicas; "+
			"see 'cluster-ctl peers ls' for the reasons. Add peers, or lower replication.min", next.ReplicationFactorMin, usable)
	}
	_, err := e.Agreement.Propose(ctx, state.SetPolicyCommand{Policy: next, Expect: last.Since})
	if err == nil {
		e.Logger.Info("applying the defaults to existing pins", "min", next.ReplicationFactorMin, "max", next.ReplicationFactorMax,
			"require", next.Require, "avoid", next.Avoid, "spread_by", next.SpreadBy)
	}
	return err
}

// end commits the end of a policy change, unless a newer one has replaced it.
func (e *Enforcer) end(ctx context.Context, order api.PolicyOrder, why string) error {
	ended := order
	ended.Ended = relocate.NextOrderTime(e.Peers.Now(), order.Since)
	_, err := e.Agreement.Propose(ctx, state.SetPolicyCommand{Policy: ended, Expect: order.Since})
	if err == nil {
		e.Logger.Info("policy change ended", "why", why)
	}
	return err
}

func (e *Enforcer) status() api.PolicyChange {
	order, settings := e.State.Policy(), factors.Current(e.Factors, e.Defaults)
	out := api.PolicyChange{Policy: settings, Running: order.Running(), Since: relocate.TimeOrNil(order.Since),
		Ended: relocate.TimeOrNil(order.Ended), Pins: e.State.Stats().Pins}
	if !out.Running {
		return out
	}
	out.Policy = order.Policy
	out.Changed = e.DefaultsTotals.Picture().Moved
	out.Checked, out.Note = e.rounds.status()
	switch {
	case e.Peers.Paused():
		out.Note = "waiting for maintenance to end"
	case !reflect.DeepEqual(order.Policy, settings):
		out.Note = fmt.Sprintf("the leader %s is configured with defaults that differ from those being applied, and new pins use its defaults. "+
			"Configure the same defaults on all peers and apply them again", e.Peers.Called(e.Peers.Self()))
	}
	return out
}

// diff previews a policy change without querying any peer. It uses the mean pin size, and the real
// run may keep different replicas of a pin.
func (e *Enforcer) diff(ctx context.Context, order api.PolicyOrder) (api.PolicyChange, error) {
	d := &preview{order: order, members: e.Peers.Members(), peers: map[peer.ID]*api.PolicyPeer{}, ownFactors: map[[2]int]uint64{}}
	out := api.PolicyChange{Policy: order.Policy, Pins: e.State.Stats().Pins}
	start := time.Now()
	for page, err := range e.Relocator.Pages(ctx, api.PinFilter{}) {
		if err != nil {
			return api.PolicyChange{}, err
		}
		consider := e.Pins.Consider()
		for _, pin := range page {
			adapted, err := e.adaptPin(order, pin)
			if err != nil {
				return api.PolicyChange{}, err
			}
			d.add(pin, adapted, consider)
		}
		if out.Checked += uint64(len(page)); time.Since(start) > relocate.PlanTimeout && out.Checked < out.Pins {
			out.Estimated = true // CIDs are hashes, so the pins seen so far are a random sample
			break
		}
	}
	d.fill(&out, e.Pins.MeanSize())
	for i := range out.Peers {
		out.Peers[i].PeerName = e.Peers.NameOf(out.Peers[i].Peer)
	}
	return out, nil
}

// preview accumulates what a policy change would do to the pins and peers.
type preview struct {
	order      api.PolicyOrder
	members    []peer.ID
	changed    uint64
	peers      map[peer.ID]*api.PolicyPeer
	ownFactors map[[2]int]uint64 // pins that keep their own replication factors, by min and max
}

func (pv *preview) add(pin api.Pin, adapted adaptation, consider func(api.Pin) (allocator.Decision, error)) {
	if pin.IsFiles() || layout.Of(pin).IsPart() { // a policy change leaves MFS roots alone, and shards follow their pin
		return
	}
	next, changes := adapted.next, adapted.changes
	lo, hi := next.ReplicationFactorMin, next.ReplicationFactorMax
	if lo != pv.order.ReplicationFactorMin || hi != pv.order.ReplicationFactorMax {
		pv.ownFactors[[2]int{lo, hi}]++
	}
	if !changes && (pin.IsEverywhere() || pin.Places()) { // placed independently of the policy
		return
	}
	before, after := pin.Allocations, []peer.ID(nil)
	if pin.IsEverywhere() {
		before = pv.members
	}
	if next.Allocations = before; next.IsEverywhere() {
		after = pv.members
	} else {
		if !next.Places() {
			if fewer, err := consider(next); err == nil { // as in the real run, excess copies go first
				next.Allocations = relocate.Without(before, fewer.Dropped)
			}
			next.SpreadBy = pv.order.SpreadBy
		}
		decision, err := consider(next)
		if err != nil || !changes && len(decision.Misplaced) == 0 { // the policy does not move these; repair reports the errors
			after = before
		} else {
			after = relocate.Without(decision.Allocations, decision.Misplaced)
		}
	}
	gets, loses := relocate.Without(after, before), relocate.Without(before, after)
	for _, id := range gets {
		pv.peer(id).Gets++
	}
	for _, id := range loses {
		pv.peer(id).Loses++
	}
	if changes || len(gets)+len(loses) > 0 {
		pv.changed++
	}
}

func (pv *preview) peer(id peer.ID) *api.PolicyPeer {
	if pv.peers[id] == nil {
		pv.peers[id] = &api.PolicyPeer{Peer: id}
	}
	return pv.peers[id]
}

// fill writes the totals to out, scaled to all pins if they are an estimate.
func (pv *preview) fill(out *api.PolicyChange, size float64) {
	scale := 1.0
	if out.Estimated {
		scale = float64(out.Pins) / float64(out.Checked)
	}
	all := func(n uint64) uint64 { return uint64(math.Round(float64(n) * scale)) }
	out.Changed = all(pv.changed)
	for factors, pins := range pv.ownFactors {
		out.Asked = append(out.Asked, api.PolicyAsked{ReplicationFactorMin: factors[0], ReplicationFactorMax: factors[1], Pins: all(pins)})
	}
	slices.SortFunc(out.Asked, func(a, b api.PolicyAsked) int {
		return cmp.Or(cmp.Compare(b.Pins, a.Pins), cmp.Compare(a.ReplicationFactorMin, b.ReplicationFactorMin),
			cmp.Compare(a.ReplicationFactorMax, b.ReplicationFactorMax))
	})
	for _, p := range pv.peers {
		out.Peers = append(out.Peers, api.PolicyPeer{Peer: p.Peer, Gets: all(p.Gets), Loses: all(p.Loses),
			GetBytes: uint64(math.Round(float64(p.Gets) * scale * size))})
	}
	slices.SortFunc(out.Peers, func(a, b api.PolicyPeer) int {
		return cmp.Or(cmp.Compare(b.Gets+b.Loses, a.Gets+a.Loses), cmp.Compare(a.Peer, b.Peer))
	})
}
