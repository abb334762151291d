package leading

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Policy returns the progress of applying this peer's defaults to existing pins, after previewing,
// starting or cancelling that if req says so. Errors: no_leader; invalid; not_enough_peers;
// unsupported, while the cluster has peers of an earlier version.
func (c *Duties) Policy(ctx context.Context, req api.PolicyRequest) (api.PolicyChange, error) {
	return policies{c}.ask(ctx, req)
}

type policies struct{ *Duties }

// Policy previews, starts or cancels a policy change, and returns its status.
func (c policies) ask(ctx context.Context, req api.PolicyRequest) (api.PolicyChange, error) {
	if err := c.agreement.Leads(); err != nil {
		return api.PolicyChange{}, err
	}
	if err := req.Validate(); err != nil {
		return api.PolicyChange{}, err
	}
	last := c.state.Policy()
	next := api.PolicyOrder{Since: later(c.peers.Now(), last.Since), Policy: c.cfg.Defaults, FromMin: req.FromMin, FromMax: req.FromMax}
	switch {
	case req.Diff:
		return c.diff(ctx, next)
	case req.Begin && !(last.Running() && reflect.DeepEqual(last.Policy, next.Policy) && last.FromMin == next.FromMin && last.FromMax == next.FromMax):
		if err := c.begin(ctx, next, last); err != nil {
			return api.PolicyChange{}, err
		}
	case req.Cancel && last.Running():
		if err := c.end(ctx, last, "cancelled"); err != nil {
			return api.PolicyChange{}, err
		}
	}
	return c.status(), nil
}

// begin commits a new order, which replaces a running one.
func (c policies) begin(ctx context.Context, next, last api.PolicyOrder) error {
	if err := c.agreement.Allowed(state.SetPolicyCommand{}); err != nil {
		return err
	}
	usable := 0
	candidates, _ := c.pins.Look(nil)
	for _, candidate := range candidates {
		if candidate.Usable {
			usable++
		}
	}
	if usable < next.ReplicationFactorMin {
		return api.Errorf(api.CodeNotEnoughPeers, "the defaults require at least %d replicas, but only %d peers can take any; "+
			"see 'cluster-ctl peers ls' for the reasons. Add peers, or lower replication.min", next.ReplicationFactorMin, usable)
	}
	_, err := c.agreement.Propose(ctx, state.SetPolicyCommand{Policy: next, Expect: last.Since})
	if err == nil {
		c.logger.Info("applying the defaults to existing pins", "min", next.ReplicationFactorMin, "max", next.ReplicationFactorMax, "require", next.Require, "avoid", next.Avoid, "spread_by", next.SpreadBy)
	}
	return err
}

// end commits the end of an order, unless a newer one has replaced it.
func (c policies) end(ctx context.Context, order api.PolicyOrder, why string) error {
	ended := order
	ended.Ended = later(c.peers.Now(), order.Since)
	_, err := c.agreement.Propose(ctx, state.SetPolicyCommand{Policy: ended, Expect: order.Since})
	if err == nil {
		c.logger.Info("policy change ended", "why", why)
	}
	return err
}

func (c policies) status() api.PolicyChange {
	order, settings := c.state.Policy(), c.cfg.Defaults
	out := api.PolicyChange{Policy: settings, Running: order.Running(), Since: known(order.Since), Ended: known(order.Ended), Pins: c.state.Stats().Pins}
	if !out.Running {
		return out
	}
	out.Policy = order.Policy
	out.Changed = c.adopted.Picture().Moved
	out.Checked, out.Note = c.adoptions.status()
	switch {
	case c.peers.Paused():
		out.Note = "waiting for maintenance to end"
	case !reflect.DeepEqual(order.Policy, settings):
		out.Note = fmt.Sprintf("the leader %s is configured with other defaults than those being applied, and new pins use its defaults. "+
			"Configure the same defaults on all peers and apply them again", c.peers.Called(c.peers.Self()))
	}
	return out
}

// diff previews an order without querying any peer. It uses the mean pin size, and the real run may
// keep different replicas of a pin.
func (c policies) diff(ctx context.Context, order api.PolicyOrder) (api.PolicyChange, error) {
	d := &preview{order: order, members: c.peers.Members(), peers: map[peer.ID]*api.PolicyPeer{}, ownFactors: map[[2]int]uint64{}}
	out := api.PolicyChange{Policy: order.Policy, Pins: c.state.Stats().Pins}
	start := time.Now()
	for page, err := range c.pages(ctx, api.PinFilter{}) {
		if err != nil {
			return api.PolicyChange{}, err
		}
		consider := c.pins.Consider()
		for _, pin := range page {
			d.add(pin, consider)
		}
		if out.Checked += uint64(len(page)); time.Since(start) > planTime && out.Checked < out.Pins {
			out.Estimated = true // CIDs are hashes, so the pins seen so far are a random sample
			break
		}
	}
	d.fill(&out, c.pins.MeanSize())
	for i := range out.Peers {
		out.Peers[i].PeerName = c.peers.NameOf(out.Peers[i].Peer)
	}
	return out, nil
}

// preview accumulates the changes that an order would make.
type preview struct {
	order      api.PolicyOrder
	members    []peer.ID
	changed    uint64
	peers      map[peer.ID]*api.PolicyPeer
	ownFactors map[[2]int]uint64 // pins that keep their own replication factors, by min and max
}

func (d *preview) add(pin api.Pin, consider func(api.Pin) (allocator.Decision, error)) {
	if pin.IsFiles() { // --from does not apply to MFS roots
		return
	}
	next, changes := d.order.Adapt(pin)
	if lo, hi := next.ReplicationFactorMin, next.ReplicationFactorMax; lo != d.order.ReplicationFactorMin || hi != d.order.ReplicationFactorMax {
		d.ownFactors[[2]int{lo, hi}]++
	}
	if !changes && (pin.IsEverywhere() || pin.Places()) { // placed independently of the policy
		return
	}
	before, after := pin.Allocations, []peer.ID(nil)
	if pin.IsEverywhere() {
		before = d.members
	}
	if next.Allocations = before; next.IsEverywhere() {
		after = d.members
	} else {
		if !next.Places() {
			next.SpreadBy = d.order.SpreadBy
		}
		decision, err := consider(next)
		if err != nil || !changes && len(decision.Misplaced) == 0 { // the policy does not move these; repair reports the errors
			after = before
		} else {
			after = slices.DeleteFunc(slices.Clone(decision.Allocations), func(id peer.ID) bool { return slices.Contains(decision.Misplaced, id) })
		}
	}
	gets, loses := missingFrom(before, after), missingFrom(after, before)
	for _, id := range gets {
		d.peer(id).Gets++
	}
	for _, id := range loses {
		d.peer(id).Loses++
	}
	if changes || len(gets)+len(loses) > 0 {
		d.changed++
	}
}

// missingFrom returns the ids that are not in others.
func missingFrom(others, ids []peer.ID) []peer.ID {
	var out []peer.ID
	for _, id := range ids {
		if !slices.Contains(others, id) {
			out = append(out, id)
		}
	}
	return out
}

func (d *preview) peer(id peer.ID) *api.PolicyPeer {
	if d.peers[id] == nil {
		d.peers[id] = &api.PolicyPeer{Peer: id}
	}
	return d.peers[id]
}

// fill writes the totals to out, scaled to all pins if they are an estimate.
func (d *preview) fill(out *api.PolicyChange, size float64) {
	scale := 1.0
	if out.Estimated {
		scale = float64(out.Pins) / float64(out.Checked)
	}
	all := func(n uint64) uint64 { return uint64(math.Round(float64(n) * scale)) }
	out.Changed = all(d.changed)
	for factors, pins := range d.ownFactors {
		out.Asked = append(out.Asked, api.PolicyAsked{ReplicationFactorMin: factors[0], ReplicationFactorMax: factors[1], Pins: all(pins)})
	}
	slices.SortFunc(out.Asked, func(a, b api.PolicyAsked) int {
		return cmp.Or(cmp.Compare(b.Pins, a.Pins), cmp.Compare(a.ReplicationFactorMin, b.ReplicationFactorMin), cmp.Compare(a.ReplicationFactorMax, b.ReplicationFactorMax))
	})
	for _, p := range d.peers {
		out.Peers = append(out.Peers, api.PolicyPeer{Peer: p.Peer, Gets: all(p.Gets), Loses: all(p.Loses), GetBytes: uint64(math.Round(float64(p.Gets) * scale * size))})
	}
	slices.SortFunc(out.Peers, func(a, b api.PolicyPeer) int {
		return cmp.Or(cmp.Compare(b.Gets+b.Loses, a.Gets+a.Loses), cmp.Compare(a.Peer, b.Peer))
	})
}

// round counts the results of one scan of the pinset.
type round struct {
	mu                  sync.Mutex
	checked, due, waits uint64
	failed              uint64
	firstError          string // reason for the first pin
}

func (r *round) count(due, waits bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.checked++
	if due {
		r.due++
	}
	if waits {
		r.waits++
	}
}

func (r *round) noteError(pin api.Pin, err error) {
	if err == nil || errors.Is(err, agreement.ErrNothingToDo) || errors.Is(err, context.Canceled) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.failed++; r.failed == 1 {
		r.firstError = fmt.Sprintf("%s: %v", pin.Cid, err)
	}
}

func (r *round) counts() (due, waits uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.due, r.waits
}

// rounds holds the current and the previous round of the running order.
type adoptions struct {
	mu                sync.Mutex
	current, previous *round
}

func (a *adoptions) begin(r *round) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.current, a.previous = r, a.current
}

func (a *adoptions) forget() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.current, a.previous = nil, nil
}

// status returns how many pins the current round has checked, and what blocks the others.
func (a *adoptions) status() (checked uint64, note string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, r := range []*round{a.previous, a.current} { // the newer round takes precedence
		if r == nil {
			continue
		}
		r.mu.Lock()
		checked = r.checked
		switch {
		case r.failed > 0:
			note = fmt.Sprintf("pins that could not be changed yet and will be retried: %d. First: %s", r.failed, r.firstError)
		case r.waits > 0:
			note = fmt.Sprintf("%d pins are waiting for the maintenance of their holders to end", r.waits)
		}
		r.mu.Unlock()
	}
	return checked, note
}
