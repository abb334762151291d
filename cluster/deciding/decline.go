package deciding

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

const (
	// declineBackoff is the minimum time before a peer that could not store a pin is offered it again.
	// minDeclineBackoff applies instead if the pin's size is known.
	declineBackoff    = 10 * time.Minute
	minDeclineBackoff = time.Minute
	// declineRetention is how long the leader remembers that a peer could not store a pin.
	declineRetention = 30 * 24 * time.Hour
	// maxDeclinedPins limits the pins for which the leader remembers the peers that could not store them.
	maxDeclinedPins = 1 << 16
)

// attempt records the allocation of a pin to one peer.
type attempt struct {
	at       time.Time // when the peer declined the pin, or else when it was allocated
	declined bool
	free     uint64 // estimated bytes that were free for the pin; 0 if unknown
}

// declines records, on the leader, which peers could not store which pins. Without it, a pin that
// fits nowhere would move between peers forever, and each would fetch part of it again and again.
type declines struct {
	mu       sync.Mutex
	swept    time.Time
	attempts map[string]map[peer.ID]attempt // keyed by Cid.KeyString
}

// add records a decline and returns all attempts for the pin. limit is the peer's size limit per pin.
//
// It also records how much space proved insufficient: what was free at allocation, capped at twice
// the bytes fetched, since other pins used the rest. That is 0 if the pin hit the size limit, so
// that the peer can be chosen again once the limit changes.
func (d *declines) add(req api.DeclineRequest, limit uint64, now time.Time) map[peer.ID]attempt {
	d.mu.Lock()
	defer d.mu.Unlock()
	peers := d.attemptsFor(req.Cid, now)
	free := uint64(0)
	if limit == 0 || req.Bytes < limit {
		free = max(req.Bytes, min(peers[req.Peer].free, 2*req.Bytes))
	}
	peers[req.Peer] = attempt{now, true, free}
	return maps.Clone(peers)
}

// allocated records that a pin was allocated to peers with the given free space.
func (d *declines) allocated(id api.Cid, free map[peer.ID]uint64, now time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	peers := d.attemptsFor(id, now)
	for to, bytes := range free {
		peers[to] = attempt{now, false, bytes}
	}
}

// attemptsFor returns the attempts for a pin and evicts old entries. The caller holds d.mu.
func (d *declines) attemptsFor(id api.Cid, now time.Time) map[peer.ID]attempt {
	if now.Sub(d.swept) > declineBackoff {
		maps.DeleteFunc(d.attempts, func(_ string, peers map[peer.ID]attempt) bool {
			maps.DeleteFunc(peers, func(_ peer.ID, a attempt) bool { return now.Sub(a.at) > declineRetention })
			return len(peers) == 0
		})
		d.swept = now
	}
	if d.attempts == nil {
		d.attempts = map[string]map[peer.ID]attempt{}
	}
	key := id.KeyString()
	if d.attempts[key] == nil {
		for other := range d.attempts {
			if len(d.attempts) < maxDeclinedPins {
				break
			}
			delete(d.attempts, other)
		}
		d.attempts[key] = map[peer.ID]attempt{}
	}
	return d.attempts[key]
}

// recordFreeSpace records the free space of the peers to which a pin has just moved.
func (c *Decider) recordFreeSpace(id api.Cid, before, now []peer.ID) {
	free := map[peer.ID]uint64{}
	for _, v := range c.deps.Monitor.View() {
		if to := v.Report.Peer; slices.Contains(now, to) && !slices.Contains(before, to) {
			free[to] = v.Report.FreeBytes
		}
	}
	c.declines.allocated(id, free, time.Now())
}

// rulesOut reports whether a peer has declined a pin, and would probably do so again.
func (a attempt) rulesOut(candidate allocator.Candidate, req *allocator.Request) bool {
	backoff := declineBackoff
	if req.Bytes > 0 {
		backoff = minDeclineBackoff
	}
	candidate.Garbage = 0
	return a.declined && (time.Since(a.at) <= backoff || !mayFit(candidate, req) || candidate.Free < a.free+a.free/4)
}

// formerDecliners returns the peers other than its holders that a pin should not move to.
func (c *Decider) formerDecliners(req *allocator.Request) (ids []peer.ID) {
	c.declines.mu.Lock()
	attempts := maps.Clone(c.declines.attempts[req.Cid.KeyString()])
	c.declines.mu.Unlock()
	if len(attempts) == 0 {
		return nil
	}
	candidates, _ := c.Look(nil)
	for _, candidate := range candidates {
		if attempts[candidate.ID].rulesOut(candidate, req) && !slices.Contains(req.Have, candidate.ID) {
			ids = append(ids, candidate.ID)
		}
	}
	return ids
}

// unablePeers returns the peers that should not get a pin because they declined it, including the
// peer that declines it now. Their estimated garbage is ignored, since it has proved insufficient.
func (c *Decider) unablePeers(ctx context.Context, pin api.Pin, req *allocator.Request, now peer.ID, attempts map[peer.ID]attempt) map[peer.ID]bool {
	out := map[peer.ID]bool{}
	candidates, _ := c.Look(nil)
	for _, candidate := range candidates {
		if attempts[candidate.ID].rulesOut(candidate, req) {
			out[candidate.ID] = true
		}
	}
	// An earlier decliner may have completed the pin and have the last copy. Exclude it only if it
	// reports an error.
	if slices.ContainsFunc(req.Have, func(id peer.ID) bool { return id != now && out[id] }) {
		info, err := c.ask().HoldingsOf(ctx, pin)
		for _, id := range req.Have {
			if id != now && (err != nil || copies.In(info).Holder(id).State() != copies.Failed) {
				delete(out, id)
			}
		}
	}
	return out
}

// Decline moves a replica away from a peer that cannot store it. A pin that exceeds its own
// max-size is not moved, because every peer would decline it; if some peer already has it, the
// limit is removed instead. Errors: no_space if no other peer has enough free space;
// not_enough_peers.
func (c *Decider) Decline(ctx context.Context, req api.DeclineRequest) error {
	if pin, _, err := c.deps.State.Get(req.Cid.Cid); err != nil || pin.Exceeded(req.Bytes) {
		return cmp.Or(err, c.dropMaxSize(ctx, pin))
	} else if pin.RootOnly() {
		req.Bytes = 0 // that is the size of the content, which the peer did not try to store
	}
	var before []peer.ID // previous holders; nil unless the pin moved
	view, _ := c.deps.Peers.View(req.Peer)
	attempts := c.declines.add(req, view.Report.PinMost, time.Now())
	c.sizes.update(req.Cid, pinSize{req.Bytes, true})
	result, err := c.Decide(ctx, req.Cid, func(ctx context.Context) (agreement.Command, error) {
		pin, exists, err := c.deps.State.Get(req.Cid.Cid)
		if err != nil {
			return nil, err
		}
		if !exists || pin.IsEverywhere() || !pin.AllocatedTo(req.Peer) {
			return nil, agreement.ErrNothingToDo
		}
		if sharded := c.shardsInstead(ctx, pin); sharded != nil { // before failed copies have filled the other peers too
			return sharded, nil
		}
		request := c.requestFor(pin)
		unable := c.unablePeers(ctx, pin, &request, req.Peer, attempts)
		cmd, err := c.reallocateBesideReplaced(ctx, pin, unable)
		if err == nil {
			cmd, err = c.keepShallowHolders(pin, cmd)
		}
		if err == nil {
			before = pin.Allocations
		}
		if err == nil && pin.Stripe != nil {
			c.overReplicated.trackCommand(cmd)
		}
		if errors.Is(err, api.ErrNotEnoughPeers) || errors.Is(err, agreement.ErrNothingToDo) {
			err = cmp.Or(c.noSpaceError(pin, unable), err)
		}
		return cmd, err
	})
	if errors.Is(err, agreement.ErrNothingToDo) {
		return nil
	}
	if before != nil && err == nil {
		c.recordFreeSpace(req.Cid, before, result.Pin.Allocations)
		c.deps.Logger.Info("moved a replica away from a peer that cannot store it", "cid", req.Cid, "peer", req.Peer, "reason", req.Reason)
	}
	return err
}

// dropMaxSize removes the max-size of a pin that is larger than that limit although a peer holds
// it, or held it before losing blocks. This happens only if that peer was unreachable when the
// limit was set. With the limit, no other peer could ever fetch a copy.
func (c *Decider) dropMaxSize(ctx context.Context, pin api.Pin) error {
	info, err := c.ask().HoldingsOf(ctx, pin)
	if err != nil {
		return err
	}
	held := copies.In(info).Any(func(h copies.Holder) bool {
		return pinnedLargerThan(h, pin.MaxSize) || h.ErrorCode == api.CodeTooLarge && h.Reason == api.ReasonIncomplete
	})
	if !held {
		return nil
	}
	_, err = c.Decide(ctx, pin.Cid, func(context.Context) (agreement.Command, error) {
		current, _, err := c.deps.State.Get(pin.Cid.Cid)
		if err != nil {
			return nil, err
		}
		if current.Revision != pin.Revision {
			return nil, agreement.ErrNothingToDo
		}
		return c.dropClaimedMaxSize(current)
	})
	if errors.Is(err, agreement.ErrNothingToDo) {
		return nil
	}
	if err == nil {
		c.deps.Logger.Warn("removed a pin's max-size: one peer already holds the pin, and the limit kept others from copying it",
			"cid", pin.Cid, "max-size", pin.MaxSize)
	}
	return err
}

// dropClaimedMaxSize returns the command that removes the max-size of the claims on a pin. It
// leaves the limits of pending claims, which end once the pin is complete and its size is counted.
func (c *Decider) dropClaimedMaxSize(pin api.Pin) (agreement.Command, error) {
	set, err := claims.Load(c.deps.State, pin.Cid, pin)
	if err != nil {
		return nil, err
	}
	var put []api.Claim
	for _, claim := range set.Claims {
		if claim.Options.MaxSize > 0 && claim.Options.Mode == pin.Mode && !claim.Pending {
			claim.Options.MaxSize = 0
			put = append(put, claim)
		}
	}
	if len(put) == 0 || set.Pin.Revision != pin.Revision {
		return nil, agreement.ErrNothingToDo
	}
	cmd := set.Change(put, nil, c.members, c.deps.Wall())
	cmd.NoQuota = true
	return c.encode(&set, &cmd), nil
}

// reallocate moves a pin off the peers that cannot store it. If the pin's size is known, it accepts
// fewer replicas than the minimum. Otherwise it requires the minimum, because a pin that fits
// nowhere would fill one peer after another.
func (c *Decider) reallocate(ctx context.Context, pin api.Pin, unable map[peer.ID]bool) (agreement.Command, error) {
	// A coded shard has no other copy, so its holder stays until the new one is complete (INV-LAST).
	live := pin.Stripe == nil && c.allLive(pin, unable)
	cmd, err := c.replace(ctx, pin, c.Peers(unable), live, pin.ReplicationFactorMin)
	for n := pin.ReplicationFactorMin - 1; n > 0 && errors.Is(err, api.ErrNotEnoughPeers) && c.requestFor(pin).Bytes > 0; n-- {
		cmd, err = c.replace(ctx, pin, c.Peers(unable), live, n)
	}
	return cmd, err
}

// noSpaceError returns a no_space error if no eligible non-holder has space for pin. It returns nil
// if one has, or if the size is unknown.
func (c *Decider) noSpaceError(pin api.Pin, unable map[peer.ID]bool) error {
	req := c.requestFor(pin)
	candidates, _ := c.Look(nil)
	free := uint64(0)
	for _, candidate := range candidates {
		if candidate.Usable && !candidate.Leaving && !pin.AllocatedTo(candidate.ID) && !req.HasSibling(candidate.ID) {
			if !unable[candidate.ID] && mayFit(candidate, &req) {
				return nil
			}
			free = max(free, candidate.Free)
		}
	}
	if req.Bytes == 0 {
		return nil
	}
	if free == 0 {
		return api.Errorf(api.CodeNoSpace, "the pin's size is %s; no other eligible peer has free space", req.Size())
	}
	return api.Errorf(api.CodeNoSpace, "the pin's size is %s; the emptiest other peer has %s free", req.Size(), humanize.IBytes(free))
}

// allLive reports whether all holders of pin are live, ignoring those in without.
func (c *Decider) allLive(pin api.Pin, without map[peer.ID]bool) bool {
	candidates, _ := c.Look(nil)
	return !slices.ContainsFunc(pin.Allocations, func(id peer.ID) bool {
		return !without[id] && !slices.ContainsFunc(candidates, func(o allocator.Candidate) bool { return o.ID == id && o.Live })
	})
}
