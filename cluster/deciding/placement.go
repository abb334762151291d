package deciding

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/statusquery"
	"github.com/holdfast-ipfs/holdfast/state"
)

// asNoSpace turns a not_enough_peers error into no_space if free space is all that the peers lack.
func asNoSpace(err error, peers *allocator.Peers, req *allocator.Request) error {
	if !errors.Is(err, api.ErrNotEnoughPeers) {
		return err
	}
	full := 0
	for _, candidate := range peers.Candidates() {
		if candidate.Why == noSpace || candidate.Usable && !mayFit(candidate, req) && !slices.Contains(req.Have, candidate.ID) {
			full++
		} else if !candidate.Usable {
			return err
		}
	}
	if full == 0 {
		return err
	}
	return api.Errorf(api.CodeNoSpace, "%w; free space on the full peers ('cluster-ctl ipfs gc'), or add peers", err)
}

// place chooses the holders of one pin.
func (c *Decider) place(ctx context.Context, req allocator.Request) (decision allocator.Decision, err error) {
	err = c.withPeers(ctx, func(peers *allocator.Peers) error {
		if decision, err = c.placeWithSize(ctx, peers, req); err == nil {
			decision = c.avoidLate(ctx, peers, req, decision, false)
		}
		return asNoSpace(err, peers, &req)
	})
	return decision, err
}

// newRequest builds the allocator request for a pin. o.Shard means that its holders store only the root.
func (c *Decider) newRequest(id api.Cid, o api.PinOptions, have []peer.ID) allocator.Request {
	known, depth := pinSize{}, o.Mode.MaxDepth() // sizes of depth-limited pins are not cached
	switch {
	case depth == 0, depth < 0 && o.Shard:
		known.bytes = oneBlock
	case depth < 0:
		known = c.sizes.get(id)
	}
	req := allocator.Request{
		Cid: id.Cid, Bytes: known.bytes, More: known.partial, Levels: depth > 0,
		Min: o.ReplicationFactorMin, Max: o.ReplicationFactorMax,
		Prefer: o.Prefer, Named: o.UserAllocations, Require: o.Require, Avoid: o.Avoid, SpreadBy: o.SpreadBy,
		Have: have, Doubted: c.deps.Peers.Doubted(id, have), Giving: c.rebalanceSource(id, have, o.ReplicationFactorMax),
	}
	if depth < 0 && o.Shard {
		return c.onEmbeddedNodes(req)
	}
	return req
}

// rebalanceSource returns the holder whose replica a rebalance is moving to another holder, or "".
func (c *Decider) rebalanceSource(id api.Cid, have []peer.ID, limit int) peer.ID {
	from, gives := c.deps.State.Rebalance().Gives(id, have)
	if !gives || limit < 1 || len(have) <= limit {
		return ""
	}
	live := 0
	for _, view := range c.deps.Monitor.View() {
		if !view.State.Lost() && slices.Contains(have, view.Report.Peer) {
			live++
		}
	}
	if live <= limit { // the extra holders are lost peers that may have the last copy
		return ""
	}
	return from
}

// Consider takes one peer snapshot and returns a function that computes a pin's ideal placement from it.
func (c *Decider) Consider() func(api.Pin) (allocator.Decision, error) {
	peers := c.Peers(nil)
	return func(pin api.Pin) (allocator.Decision, error) {
		return c.placeOn(peers, c.requestFor(pin))
	}
}

// Fewer computes the placement of a pin that may be over-replicated. status gives each holder's
// progress, so that complete copies are kept.
func (c *Decider) Fewer(pin api.Pin, status func(peer.ID) api.TrackerStatus) (allocator.Decision, error) {
	return c.Peers(nil).Place(c.withStatuses(c.requestFor(pin), status))
}

// withStatuses adds the holders' statuses to req, and whether one that is not draining has a
// complete copy.
func (c *Decider) withStatuses(req allocator.Request, status func(peer.ID) api.TrackerStatus) allocator.Request {
	req.Status = status
	req.Copied = slices.ContainsFunc(req.Have,
		func(id peer.ID) bool { return status(id) == api.StatusPinned && !c.deps.Peers.Draining(id) })
	return req
}

// newRepinRequest is newRequest for a pin that may already exist. If it has more holders than the
// new maximum, their statuses are fetched so that complete copies are kept.
func (c *Decider) newRepinRequest(ctx context.Context, by placer, current api.Pin, id api.Cid, o api.PinOptions,
	have []peer.ID) allocator.Request {
	if current.Revision != 0 && current.IsEverywhere() {
		have = c.members()
	}
	request := c.newRequest(id, o, have)
	if current.Revision == 0 || len(have) <= o.ReplicationFactorMax {
		return request
	}
	request.Doubted = slices.Concat(request.Doubted, c.replacedHolders(current))
	return c.withStatuses(request, copies.In(by.holders(ctx, current)).ForPlacement)
}

// placer holds the placement functions of a single or a bulk write.
type placer struct {
	place placeFunc
	// members returns the current members, or those at the start of a batch. The log rejects an
	// allocation to a peer removed since.
	members func() []peer.ID
	// holders returns the holders' statuses for an existing pin.
	holders func(context.Context, api.Pin) api.GlobalPinInfo
	// unreadable reports whether the finished shards of a pin are known to lack some block now.
	unreadable func(context.Context, api.Pin) bool
}

func (c *Decider) ask() statusquery.Asker { return statusquery.Over(c.deps.Statuses) }

// holderStatuses fetches the statuses of one pin from its holders.
func (c *Decider) holderStatuses(ctx context.Context, pin api.Pin) api.GlobalPinInfo {
	info, err := c.ask().HoldingsOf(ctx, pin)
	if err != nil {
		return api.GlobalPinInfo{} // no peer is known to have it
	}
	return info
}

// batchHolderStatuses returns a function that fetches the statuses of all pins in batch on first
// use, so that a bulk write does not wait for the peers on every line. Pins with one holder form a
// separate batch, which most writes never need.
func (c *Decider) batchHolderStatuses(batch []api.Pin) func(context.Context, api.Pin) api.GlobalPinInfo {
	known := map[string]api.GlobalPinInfo{}
	return func(ctx context.Context, pin api.Pin) api.GlobalPinInfo {
		if _, ok := known[pin.Cid.KeyString()]; !ok {
			one := len(pin.Allocations) == 1
			group := slices.DeleteFunc(slices.Clone(batch),
				func(p api.Pin) bool { return p.Revision == 0 || one != (len(p.Allocations) == 1) })
			for _, info := range c.ask().Holdings(ctx, group...) {
				known[info.Cid.KeyString()] = info
			}
		}
		return known[pin.Cid.KeyString()] // zero if no peer is known to have it
	}
}

// Replace allocates new replicas for a pin that has lost holders, and returns the command or
// agreement.ErrNothingToDo. Unless copied (a live holder has a complete copy), lost holders stay
// allocated, because one may have the last copy. Live holders are never dropped, because their
// statuses are not known.
//
// If too few peers remain for the pin's minimum, it gets as many replicas as possible and keeps all
// its holders.
func (c *Decider) Replace(ctx context.Context, pin api.Pin, lost map[peer.ID]bool, copied bool) (agreement.Command, error) {
	command, err := c.replaceWhole(ctx, pin, lost, copied)
	if moved, ok := command.(state.PinCommand); ok {
		pin = moved.Pin
	}
	added, failed := c.shallowHolders(pin, lost)
	if len(added) == 0 {
		return command, cmp.Or(err, failed)
	}
	pin.Allocations = appendMissing(pin.Allocations, added)
	return state.PinCommand{Pin: pin, Expect: pin.Revision, RequestID: agreement.NewRequestID(), At: c.deps.Wall()}, nil
}

// replaceWhole is Replace with the peers that can hold the entire pin.
func (c *Decider) replaceWhole(ctx context.Context, pin api.Pin, lost map[peer.ID]bool, copied bool) (agreement.Command, error) {
	peers := c.Peers(lost)
	command, err := c.replace(ctx, pin, peers, copied, pin.ReplicationFactorMin)
	// One claim's minimum must not keep the others from getting their replicas, nor must too few tagged peers.
	if len(lost) == 0 && !pin.Claimed && !pin.HasTags() || !errors.Is(err, api.ErrNotEnoughPeers) {
		return command, err
	}
	for minReplicas := pin.ReplicationFactorMin - 1; minReplicas > 0; minReplicas-- {
		if some, failed := c.replace(ctx, pin, peers, false, minReplicas); failed == nil {
			return some, nil
		}
	}
	return command, err
}

func (c *Decider) replace(ctx context.Context, pin api.Pin, peers *allocator.Peers,
	copied bool, minReplicas int) (agreement.Command, error) {
	request := c.requestFor(pin)
	request.Min, request.Copied = minReplicas, copied
	request.Status = func(peer.ID) api.TrackerStatus { return api.StatusUndefined }
	decision, err := c.placeWithSize(ctx, peers, request)
	if err != nil {
		return nil, err
	}
	if len(decision.Added) == 0 && len(decision.Dropped) == 0 {
		return nil, agreement.ErrNothingToDo
	}
	expect := pin.Revision
	pin.Allocations = decision.Allocations
	return state.PinCommand{Pin: pin, Expect: expect, RequestID: agreement.NewRequestID(), At: c.deps.Wall()}, nil
}

// placeFunc chooses the holders of a pin.
type placeFunc func(context.Context, allocator.Request) (allocator.Decision, error)

// placeMany returns a placeFunc for a batch. It reuses one peer snapshot, and only the first pin
// that finds too few peers waits for their reports.
func (c *Decider) placeMany() placeFunc {
	peers := c.Peers(nil)
	waited := false
	return func(ctx context.Context, req allocator.Request) (allocator.Decision, error) {
		decision, err := c.placeOn(peers, req)
		if errors.Is(err, api.ErrNotEnoughPeers) && !waited {
			waited = true
			decision, err = c.place(ctx, req)
			peers = c.Peers(nil)
			return decision, err
		}
		return decision, asNoSpace(err, peers, &req)
	}
}

// maxOverReplicated limits the list of over-replicated pins to about 1 MB.
const maxOverReplicated = 10000

// overReplicated lists the pins that user writes left above their maximum number of holders,
// because a holder that did not report its status may have the last copy.
type overReplicated struct {
	mu   sync.Mutex
	pins []api.Cid
	more bool // the list overflowed
}

// track records pin if it is over-replicated.
func (s *overReplicated) track(pin api.Pin) {
	if pin.IsEverywhere() || len(pin.Allocations) <= pin.ReplicationFactorMax {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.pins) < maxOverReplicated {
		s.pins = append(s.pins, pin.Cid)
	} else {
		s.more = true
	}
}

// trackCommand records the pin that cmd stores if it is over-replicated. Call it before the commit,
// which may succeed without being acknowledged.
func (s *overReplicated) trackCommand(cmd agreement.Command) {
	switch cmd := cmd.(type) {
	case state.PinCommand:
		s.track(cmd.Pin)
	case state.ClaimCommand:
		if cmd.Pin != nil {
			s.track(*cmd.Pin)
		}
	}
}

// Spares returns and clears the list of over-replicated pins. more means that the list overflowed.
func (s *overReplicated) Spares() (pins []api.Cid, more bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	pins, more = s.pins, s.more
	s.pins, s.more = nil, false
	return pins, more
}
