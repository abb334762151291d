package state

import (
	"fmt"
	"slices"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// pin stores a pin. It does not check options against limits: those may differ between releases,
// and replicas would diverge.
func (t *tx) pin(op *statepb.PinOp, s *txPin) (Result, error) {
	if s.invalid != nil {
		return reject(api.CodeInvalid, "cannot pin an invalid CID: %w", s.invalid), nil
	}
	c := s.c
	if first, repeated, err := t.previousResult(op.Request, s, false); repeated || err != nil {
		return first, err
	}
	old, err := t.pins.stored(s)
	if err != nil {
		return Result{}, err
	}
	if old.GetRevision() != op.Expect {
		return conflict(c, op.Expect, old.GetRevision()), nil
	}
	claims, err := t.claimsOn(s, old)
	if err != nil {
		return Result{}, err
	}
	if refused := t.checkPin(c, op.Pin, old, claims); refused != nil {
		return Result{Err: refused}, nil
	}
	if result, err := t.setSharding(s, old, op.Pin, op.Sharding); result.Err != nil || err != nil {
		return result, err
	}
	if err := t.storePin(s, old, op.Pin, claims, &op.At); err != nil {
		return Result{}, err
	}
	t.requests.record(op.Request, s, s.value, nil, false)
	if layout.IsShard(op.Pin) {
		return t.success(c, op.Pin), nil
	}
	s.changedForDefault = s.changedForDefault || len(claims) == 0
	for _, claim := range claims {
		t.markChangedFor(s, string(claim.Namespace))
	}
	t.audit.add(op.By, api.DefaultNamespace, op.At, s.cidBytes(), nil)
	if len(claims) == 0 && (op.By != nil || isNewOrRecreated(old, op.Pin)) {
		t.pinAccepted(s.cidBytes(), layout.ClaimRef{Namespace: api.DefaultNamespace}, op.Pin, old != nil, op.At)
	}
	return t.success(c, op.Pin), nil
}

// checkPin returns why pin must not replace old, or nil: it is malformed, has no allocations, is
// newly allocated to a non-member, or gives less than one of the claims asks for.
func (t *tx) checkPin(c cid.Cid, pin, old *statepb.Pin, claims []*statepb.Claim) *api.Error {
	if err := t.validatePin(pin); err != nil {
		return api.Errorf(api.CodeInvalid, "pin %s: %w", c, err)
	}
	// Command version 1 did not have this check, and replaying old log entries must give the same result.
	// An imported shard of a stripe keeps its holders, which may have yet to join.
	exempt := t.version() < 2 || old == nil && pin.Stripe != nil
	if id, gone := findNonMember(pin, old, t.members.all, t.g.numbers); gone && !exempt {
		return errNonMember(c, id)
	}
	if len(pin.Allocations) == 0 && pin.ReplicationMin != api.Everywhere {
		return api.Errorf(api.CodeInvalid, "pin %s has no allocations", c)
	}
	for _, claim := range claims { // INV-CLAIM
		if option := layout.Unsatisfied(pin, claim); option != "" {
			return api.Errorf(api.CodeInvalid, "the %s of pin %s would not satisfy all claims on it", option, c)
		}
	}
	return nil
}

// storePin replaces old by a command's pin, which it converts in place to the stored form.
func (t *tx) storePin(s *txPin, old, pin *statepb.Pin, claims []*statepb.Claim, at *int64) error {
	if err := t.toStoredForm(pin, at); err != nil {
		return err
	}
	pin.Claimed, pin.Namespace = len(claims) > 0, layout.OwnerOf(claims)
	if err := checkEnums(pin); err != nil {
		return fmt.Errorf("pin %s: %w", s.c, err)
	}
	if err := t.updateDerived(s, old, pin); err != nil {
		return err
	}
	t.noteDepartures(s.c, old, pin, *at)
	return t.pins.set(s, marshal(pin))
}

func (t *tx) unpin(op *statepb.UnpinOp, s *txPin) (Result, error) {
	if s.invalid != nil {
		return reject(api.CodeInvalid, "cannot unpin an invalid CID: %w", s.invalid), nil
	}
	c := s.c
	if first, repeated, err := t.previousResult(op.Request, s, true); repeated || err != nil {
		return first, err
	}
	old, err := t.pins.stored(s)
	if err != nil {
		return Result{}, err
	}
	if old == nil || layout.IsShard(old) != op.Shard {
		t.requests.record(op.Request, s, nil, nil, true)
		return notPinned(c), nil
	}
	if old.Revision != op.Expect {
		return conflict(c, op.Expect, old.Revision), nil
	}
	if old.Claimed { // INV-CLAIM
		return reject(api.CodeConflict, "pin %s has claims, which must be removed instead", c), nil
	}
	if err := t.updateDerived(s, old, nil); err != nil {
		return Result{}, err
	}
	t.requests.record(op.Request, s, s.value, nil, true)
	if op.Shard {
		return t.success(c, old), t.pins.remove(s)
	}
	s.changedForDefault = true
	t.audit.add(op.By, api.DefaultNamespace, op.At, s.cidBytes(), nil)
	t.pinRemoved(s.cidBytes(), layout.ClaimRef{Namespace: api.DefaultNamespace}, old, op.By, op.At)
	return t.success(c, old), t.pins.remove(s)
}

func errNonMember(c cid.Cid, id peer.ID) *api.Error {
	return api.Errorf(api.CodeConflict, "cannot allocate pin %s to %s, which is not a member of the cluster", c, id)
}

func notPinned(c cid.Cid) Result {
	return reject(api.CodeNotFound, "%s is not pinned", c)
}

func conflict(c cid.Cid, expect, got uint64) Result {
	return reject(api.CodeConflict, "pin %s was modified concurrently: it is at revision %d, expected %d", c, got, expect)
}

// success returns the result of a command that stored or removed a pin.
func (t *tx) success(c cid.Cid, pin *statepb.Pin) Result {
	return Result{cid: c, pin: pin, peers: t.peers.ids}
}

// decodeStored decodes a stored pin. The result aliases value.
func decodeStored(c, value []byte) (*statepb.Pin, error) {
	pin := &statepb.Pin{}
	if err := pin.UnmarshalVTUnsafe(value); err != nil {
		return nil, fmt.Errorf("decode pin %x: %w", c, err)
	}
	return pin, nil
}

// checkEnums fails on enum values that only a newer release could have written.
func checkEnums(pin *statepb.Pin) error {
	if _, known := layout.TypeNames[pin.Type]; !known {
		return fmt.Errorf("unknown pin type %d", pin.Type)
	}
	if !layout.KnownMode(pin.Mode) {
		return fmt.Errorf("unknown pin mode %d", pin.Mode)
	}
	if _, known := statepb.Priority_name[int32(pin.Priority)]; !known {
		return fmt.Errorf("unknown pin priority %d", pin.Priority)
	}
	return nil
}

// validatePin checks the fields that readers must be able to parse later. Its error rejects the
// command and is not fatal, so a faulty proposer cannot stop every peer. It does not check
// addresses, because newer releases support more address types.
func (t *tx) validatePin(pin *statepb.Pin) error {
	for _, data := range pin.Allocations {
		if t.g.numbers[peer.ID(data)] != 0 {
			continue // a peer that has a number was validated earlier
		}
		if _, err := peer.IDFromBytes(data); err != nil {
			return fmt.Errorf("invalid peer ID in the allocations: %w", err)
		}
	}
	if pin.Micros >= 1e6 {
		return fmt.Errorf("creation time has an invalid fraction of %d microseconds", pin.Micros)
	}
	if len(pin.PinUpdate) > 0 {
		if _, err := cid.Cast(pin.PinUpdate); err != nil {
			return fmt.Errorf("invalid pin-update CID: %w", err)
		}
	}
	return nil
}

// findNonMember returns a newly allocated peer that is not a member, for example one removed after
// the leader chose it. Existing holders are exempt: repair replaces them, and other changes need
// not wait for that. A pinset without members belongs to a peer that has never run and is importing
// pins, so it accepts any allocation.
func findNonMember(pin, old *statepb.Pin, members map[peer.ID]api.Member, numbers map[peer.ID]uint32) (id peer.ID, gone bool) {
	if pin.ReplicationMin == api.Everywhere || len(members) == 0 {
		return "", false
	}
	for _, data := range pin.Allocations {
		if _, member := members[peer.ID(data)]; !member && !slices.Contains(old.GetHolders(), numbers[peer.ID(data)]) {
			return peer.ID(data), true
		}
	}
	return "", false
}

// toStoredForm converts a command's pin, in place, to the stored value: the CID moves to the key and
// peer IDs become numbers.
func (t *tx) toStoredForm(pin *statepb.Pin, at *int64) error {
	pin.Holders = nil
	if pin.ReplicationMin != api.Everywhere {
		pin.Holders = make([]uint32, 0, len(pin.Allocations))
		for _, data := range pin.Allocations {
			number, err := t.peers.number(data)
			if err != nil {
				return err
			}
			if !slices.Contains(pin.Holders, number) {
				pin.Holders = append(pin.Holders, number)
			}
		}
	}
	pin.Cid, pin.Allocations, pin.Revision = nil, nil, t.index
	if pin.Timestamp == nil {
		pin.Timestamp = at
	}
	return nil
}

// updateDerived updates the indexes, counters and digest for a pin that changes from old to next.
// Either may be nil.
func (t *tx) updateDerived(s *txPin, old, next *statepb.Pin) error {
	t.pins.markChanged(s)
	s.changedForAll = s.changedForAll || !layout.IsShard(old) && !layout.IsShard(next)
	removed, err := t.hasher.Sum(s.cidBytes(), old, t.peers.ids)
	if err != nil {
		return err
	}
	added, err := t.hasher.Sum(s.cidBytes(), next, t.peers.ids)
	if err != nil {
		return err
	}
	t.digest.pins += added - removed
	for _, number := range layout.Holders(old) {
		t.peers.count(number, -1)
	}
	for _, number := range layout.Holders(next) {
		t.peers.count(number, 1)
	}
	if old != nil {
		t.meta.Pins--
		t.meta.Types[old.Type]--
	}
	if next != nil {
		t.meta.Pins++
		t.meta.Types[next.Type]++
	}
	layout.CountClaimed(t.meta, old, -1)
	layout.CountClaimed(t.meta, next, 1)
	t.oldKeys.Fill(s.cidBytes(), old)
	t.newKeys.Fill(s.cidBytes(), next)
	return t.oldKeys.WriteDiff(&t.newKeys, t.indexes.For)
}
