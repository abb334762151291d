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

// pin stores a pin. Nothing of the options is checked against limits here:
// limits may change between versions, and then peers would disagree.
func (t *tx) pin(op *statepb.PinOp, s *subject) (Result, error) {
	if s.invalid != nil {
		return refuse(api.CodeInvalid, "cannot pin what has no valid CID: %w", s.invalid), nil
	}
	c := s.c
	if first, repeated, err := t.repeat(op.Request, c, false); repeated || err != nil {
		return first, err
	}
	old, err := t.pins.stored(s)
	if err != nil {
		return Result{}, err
	}
	if old.GetRevision() != op.Expect {
		return conflict(c, op.Expect, old.GetRevision()), nil
	}
	if err := t.checkForms(op.Pin); err != nil {
		return refuse(api.CodeInvalid, "pin %s: %w", c, err), nil
	}
	// Entries of a cluster of version 1 mean what they meant.
	if id, gone := stranger(op.Pin, old, t.members.all, t.g.numbers); gone && layout.Agreed(t.meta) >= 2 {
		return refuse(api.CodeConflict, "pin %s was to be given to %s, which is no member of the cluster now", c, id), nil
	}
	next, err := t.storedForm(op)
	if err != nil {
		return Result{}, err
	}
	if len(next.Holders) == 0 && next.ReplicationMin != api.Everywhere {
		return refuse(api.CodeInvalid, "pin %s is allocated to no peer", c), nil
	}
	if err := checkKinds(next); err != nil {
		return Result{}, fmt.Errorf("pin %s: %w", c, err)
	}
	if err := t.replace(s, old, next); err != nil {
		return Result{}, err
	}
	t.leave(c, old, next, op.At)
	value := marshal(next)
	t.requests.remember(op.Request, s, value, false)
	return t.success(c, next), t.pins.set(s, value)
}

// unpin removes a pin.
func (t *tx) unpin(op *statepb.UnpinOp, s *subject) (Result, error) {
	if s.invalid != nil {
		return refuse(api.CodeInvalid, "cannot unpin what has no valid CID: %w", s.invalid), nil
	}
	c := s.c
	if first, repeated, err := t.repeat(op.Request, c, true); repeated || err != nil {
		return first, err
	}
	old, err := t.pins.stored(s)
	if err != nil {
		return Result{}, err
	}
	if old == nil {
		t.requests.remember(op.Request, s, nil, true)
		return notPinned(c), nil
	}
	if old.Revision != op.Expect {
		return conflict(c, op.Expect, old.Revision), nil
	}
	if err := t.replace(s, old, nil); err != nil {
		return Result{}, err
	}
	t.requests.remember(op.Request, s, s.value, true)
	return t.success(c, old), t.pins.drop(s)
}

func notPinned(c cid.Cid) Result {
	return refuse(api.CodeNotFound, "%s is not pinned", c)
}

func conflict(c cid.Cid, expect, got uint64) Result {
	return refuse(api.CodeConflict, "pin %s was changed meanwhile: it is at revision %d, the decision was made on %d", c, got, expect)
}

// success is the result of a command that stored or removed a pin.
func (t *tx) success(c cid.Cid, pin *statepb.Pin) Result {
	return Result{cid: c, pin: pin, peers: t.peers.ids}
}

// decodeStored reads a pin; it shares the memory of value.
func decodeStored(c, value []byte) (*statepb.Pin, error) {
	pin := &statepb.Pin{}
	if err := pin.UnmarshalVTUnsafe(value); err != nil {
		return nil, fmt.Errorf("decode pin %x: %w", c, err)
	}
	return pin, nil
}

// checkKinds fails for what a newer program may have meant.
func checkKinds(pin *statepb.Pin) error {
	if _, known := layout.TypeNames[pin.Type]; !known {
		return fmt.Errorf("unknown type %d", pin.Type)
	}
	if !layout.KnownMode(pin.Mode) {
		return fmt.Errorf("unknown mode %d", pin.Mode)
	}
	if _, known := statepb.Priority_name[int32(pin.Priority)]; !known {
		return fmt.Errorf("unknown priority %d", pin.Priority)
	}
	return nil
}

// checkForms checks what must be readable later. It refuses, because a fatal
// error would stop every peer for a fault of the one that proposed. These two
// forms are fixed; addresses are not looked at, because newer versions know
// more kinds of them.
func (t *tx) checkForms(pin *statepb.Pin) error {
	for _, data := range pin.Allocations {
		if t.g.numbers[peer.ID(data)] != 0 {
			continue // it was checked before it got its number
		}
		if _, err := peer.IDFromBytes(data); err != nil {
			return fmt.Errorf("allocation: %w", err)
		}
	}
	if pin.Micros >= 1e6 {
		return fmt.Errorf("its creation time has %d microseconds beyond the second", pin.Micros)
	}
	if len(pin.PinUpdate) > 0 {
		if _, err := cid.Cast(pin.PinUpdate); err != nil {
			return fmt.Errorf("updated from: %w", err)
		}
	}
	return nil
}

// stranger is a peer that a pin would be given to and that is no member, such as
// one that was removed after the decision. Who holds the pin already may have
// left: repair moves it, and other changes need not wait for that. A pinset without
// members is that of a peer which has never run, and takes pins in.
func stranger(pin, old *statepb.Pin, members map[peer.ID]api.Member, numbers map[peer.ID]uint32) (id peer.ID, gone bool) {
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

// storedForm turns the pin of a command into the value: the CID is the key,
// the peers have numbers.
func (t *tx) storedForm(op *statepb.PinOp) (*statepb.Pin, error) {
	pin := op.Pin
	pin.Holders = nil
	if pin.ReplicationMin != api.Everywhere {
		pin.Holders = make([]uint32, 0, len(pin.Allocations))
		for _, data := range pin.Allocations {
			number, err := t.peers.number(data)
			if err != nil {
				return nil, err
			}
			if !slices.Contains(pin.Holders, number) {
				pin.Holders = append(pin.Holders, number)
			}
		}
	}
	pin.Cid, pin.Allocations, pin.Revision = nil, nil, t.index
	if pin.Timestamp == nil {
		pin.Timestamp = &op.At
	}
	return pin, nil
}

// replace brings indexes, counters and the digest from the old value of a pin to the next;
// nil stands for none.
func (t *tx) replace(s *subject, old, next *statepb.Pin) error {
	t.pins.changed(s)
	removed, err := t.hasher.Sum(s.bytes(), old, t.peers.ids)
	if err != nil {
		return err
	}
	added, err := t.hasher.Sum(s.bytes(), next, t.peers.ids)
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
	t.before.Fill(s.bytes(), old)
	t.now.Fill(s.bytes(), next)
	return t.before.ReplaceBy(&t.now, t.indexes.For)
}
