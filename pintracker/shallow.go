package pintracker

import (
	"context"
	"slices"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

// claimSource is a Source that has the claims from which its pins are derived.
type claimSource interface {
	ClaimsOn(cid.Cid) ([]api.Claim, error) // oldest first
}

// maxUnmeasured is the number of pins that can wait for a measurement.
const maxUnmeasured = 1024

// shallowCopies keeps each claim on a pin at its own depth, whatever becomes of deeper ones (INV-ISOLATED).
type shallowCopies struct {
	reconciler *reconciler
	node       Node
	unpinner   *unpinner
	current    func(context.Context) error // Deps.Current
	unmeasured chan api.Pin

	measureSharded func(context.Context, api.Pin) (api.Amount, error) // Deps.MeasureSharded
}

// atDepth returns pin in another mode, without a size limit.
func atDepth(pin api.Pin, mode api.PinMode) api.Pin {
	pin.Mode, pin.MaxDepth, pin.MaxSize = mode, mode.MaxDepth(), 0
	return pin
}

// claimsFor returns the claims on the pin of o, or nil if the fetch does not depend on them.
func (s *shallowCopies) claimsFor(o *op) ([]api.Claim, error) {
	if have := &o.rec.Claims; have.Revision == 0 || !have.Shared && o.pin.MaxSize == 0 && len(o.pin.Origins) < 2 && len(have.List()) == 0 {
		return nil, nil
	}
	return s.reconciler.policy.ClaimsOn(o.pin.Cid.Cid)
}

// complete fetches and pins the copies that are shallower than the pin of o.
func (s *shallowCopies) complete(ctx context.Context, o *op, claims []api.Claim, fetch func(api.Pin) error) error {
	if o.rec.InShards() {
		return s.completeInShards(ctx, o, fetch)
	}
	floor := api.PinMode("")
	for _, one := range o.rec.Claims.List() {
		if one.Mode.Covers(o.pin.Mode) {
			break
		}
		pin := atDepth(o.pin, one.Mode)
		own := slices.DeleteFunc(slices.Clone(claims), func(claim api.Claim) bool { return claim.Options.Mode != one.Mode })
		if len(own) > 0 && one.Mode != api.ModeDirect { // every claim needs the root
			options, _ := api.MergeClaims(own)
			pin.MaxSize = options.MaxSize
		}
		switch err := s.completeOne(ctx, o, pin, one.Complete, fetch); {
		case err == nil:
			floor = one.Mode
		case api.CodeOf(err) != api.CodeTooLarge && api.CodeOf(err) != api.CodeUnsupported: // neither concerns deeper claims
			return err
		}
	}
	if s.reconciler.policy.Oversized(&o.rec, o.pin, claims) {
		return s.shrink(ctx, o, floor)
	}
	return nil
}

// completeOne fetches and pins one copy, unless it is held already and still intact.
func (s *shallowCopies) completeOne(ctx context.Context, o *op, pin api.Pin, held bool, fetch func(api.Pin) error) error {
	if held {
		if size, intact, err := s.measure(ctx, pin, func() { o.fetch.progress(0, 0) }); err != nil {
			return err
		} else if intact {
			return s.record(o, func(c *record.Claims) { c.Complete(pin.Mode, size.Blocks, size.Bytes) })
		}
		if err := s.record(o, func(c *record.Claims) { c.Lose(pin.Mode) }); err != nil {
			return err
		}
	}
	kept, err := s.node.Kept(ctx, []cid.Cid{pin.Cid.Cid})
	if err != nil {
		return err
	}
	if err := s.reconciler.syncQueued([]*op{o}); err != nil { // rule T2 in DESIGN.md
		return err
	}
	if err := fetch(pin); err != nil {
		return err
	}
	// Pin would replace a deeper pin that is under repair.
	if covered := kept[0] && (pin.Mode == api.ModeDirect || o.rec.Loss != ""); !covered {
		if err := s.node.Pin(ctx, []api.Pin{pin}); err != nil {
			return err
		}
	}
	return s.record(o, func(c *record.Claims) { c.Complete(pin.Mode, o.fetch.blocks.Load(), o.fetch.bytes.Load()) })
}

// shrink reduces the node's pin to floor, or removes it if floor is empty. The fetch then fails at the
// pin's size limit, which the node does not apply to content that it has pinned.
func (s *shallowCopies) shrink(ctx context.Context, o *op, floor api.PinMode) error {
	if err := s.current(ctx); err != nil {
		return api.Errorf(api.CodeUnavailable, "the pin is too large, but stays until the leader confirms its limits: %w", err)
	}
	if pin, _, err := s.reconciler.desired(o.cid); err != nil {
		return err
	} else if pin.Revision != o.rec.Claims.Revision {
		s.reconciler.mu.Lock()
		defer s.reconciler.mu.Unlock()
		o.cancelFetch() // the next attempt decides with the current claims
		return errObsolete
	}
	root := []cid.Cid{o.pin.Cid.Cid}
	if needed := s.unpinner.needed; needed != nil && needed(ctx, root)[0] {
		return api.Errorf(api.CodeUnavailable, "the pin is too large, but stays until earlier pins are complete, because they may link to it")
	}
	if err := s.unpinner.mayUnpin(ctx); err != nil {
		return err
	}
	if err := s.record(o, func(c *record.Claims) { c.Lose(o.pin.Mode) }); err != nil {
		return err
	}
	if err := s.reconciler.syncQueued([]*op{o}); err != nil { // rule T1 in DESIGN.md
		return err
	}
	if floor == "" {
		return s.node.Unpin(ctx, root)
	}
	return s.node.Pin(ctx, []api.Pin{atDepth(o.pin, floor)})
}

// record changes the record of a running operation.
func (s *shallowCopies) record(o *op, change func(*record.Claims)) error {
	return s.reconciler.update(func(b *store.Batch) error {
		old := o.rec
		change(&o.rec.Claims)
		return b.Put(o.cid, &old, &o.rec)
	})
}

// measure reads the local blocks of pin. It calls active as it goes.
func (s *shallowCopies) measure(ctx context.Context, pin api.Pin, active func()) (size api.Amount, intact bool, err error) {
	missing, err := s.node.Check(ctx, pin, 0, func(ctx context.Context, blocks int, bytes uint64) error {
		size = size.Plus(api.Amount{Blocks: uint64(blocks), Bytes: bytes})
		active()
		return ctx.Err()
	})
	return size, err == nil && !missing.Defined(), err
}

// requestSizes queues the measurement of the copies in infos that were complete before their claim
// arrived, and so had no fetch. If the queue is full, the next request for their status does it.
func (s *shallowCopies) requestSizes(infos []api.PinInfo) {
	for i := range infos {
		for _, one := range infos[i].Shallow {
			if one.Complete && !one.Measured {
				select {
				case s.unmeasured <- atDepth(api.Pin{Cid: infos[i].Cid}, one.Mode):
				default:
				}
			}
		}
	}
}

// run measures the queued copies until ctx is cancelled.
func (s *shallowCopies) run(ctx context.Context) error {
	for {
		select {
		case pin := <-s.unmeasured:
			if err := s.recordSize(ctx, pin); err != nil {
				return err
			}
		case <-ctx.Done():
			return nil
		}
	}
}

func (s *shallowCopies) recordSize(ctx context.Context, pin api.Pin) error {
	r, key := s.reconciler, pin.Cid.KeyString()
	awaits := func(rec record.Record) bool {
		return slices.Contains(rec.Claims.Copies[:], api.ShallowCopy{Mode: pin.Mode, Complete: true})
	}
	before, _, err := r.store.Get(key)
	if err != nil || !awaits(before) {
		return err
	}
	size, intact := s.sizeOf(ctx, pin, before)
	if !intact {
		r.onRepeated(key) // the scrubber finds and logs the cause
		return nil
	}
	return r.update(func(b *store.Batch) error {
		rec, _, err := r.store.Get(key)
		if err != nil || !awaits(rec) || r.ops[key] != nil {
			return err
		}
		next := rec
		next.Claims.Complete(pin.Mode, size.Blocks, size.Bytes)
		return b.Put(key, &rec, &next)
	})
}
