package listing

import (
	"errors"
	"fmt"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// Pins calls fn with the matching pins in CID order until it returns false.
func (s *Selection) Pins(fn func(api.Pin) (bool, error)) error { return s.each(s.decoded(fn)) }

// Newest is like Pins but orders by creation second, newest first.
func (s *Selection) Newest(fn func(api.Pin) (bool, error)) error {
	return s.eachInRange(timeRange(s.filter.CreatedAfter, s.filter.CreatedBefore), true, fn)
}

// BelowMax calls fn, until it returns false, with the pins whose number of holders is below both
// their maximum and the argument holders. Pins with the fewest come first.
func (s *Selection) BelowMax(holders int, fn func(api.Pin) (bool, error)) error {
	end := layout.PeerKey(layout.PrefixBelowMax, uint32(min(holders, maxHolders)))
	return s.eachInRange(keyRange{[]byte{layout.PrefixBelowMax}, end}, false, fn)
}

// maxHolders exceeds the number of holders of any pin.
const maxHolders = 1 << 30

// eachInRange calls fn with the matching pins of an index range, in key order or in reverse, until
// it returns false.
func (s *Selection) eachInRange(keys keyRange, reverse bool, fn func(api.Pin) (bool, error)) error {
	from, err := s.openRange(keys, cid.Undef)
	if err != nil {
		return err
	}
	from.reverse = reverse
	err = s.visit(from, s.decoded(fn))
	return errors.Join(err, from.close())
}

// decoded adapts fn to take stored pins.
func (s *Selection) decoded(fn func(api.Pin) (bool, error)) func(cid.Cid, *statepb.Pin) (bool, error) {
	return func(c cid.Cid, stored *statepb.Pin) (bool, error) {
		pin, err := layout.PinFromProto(c, stored, s.Peers)
		if err != nil {
			return false, err
		}
		return fn(pin)
	}
}

// visit reads the pins of the given CIDs with one iterator, which is nearly as cheap as a scan if
// they are close together.
func (s *Selection) visit(from cidIterator, fn func(cid.Cid, *statepb.Pin) (bool, error)) error {
	pins, err := newCursor(s.Reader, []byte{layout.PrefixPin}, cid.Undef)
	if err != nil {
		return err
	}
	for {
		data, ok := from.next()
		if !ok {
			return pins.close()
		}
		pins.seek(data)
		if !pins.valid() || string(pins.cid()) != string(data) {
			return errors.Join(fmt.Errorf("an index refers to a pin that does not exist: %x", data), pins.close())
		}
		more, err := s.yieldIfMatch(data, pins, fn)
		if err != nil || !more {
			return errors.Join(err, pins.close())
		}
	}
}

// yieldIfMatch decodes the pin at the cursor and calls fn if it matches.
func (s *Selection) yieldIfMatch(data []byte, pins *cursor, fn func(cid.Cid, *statepb.Pin) (bool, error)) (bool, error) {
	if err := s.Stop(); err != nil {
		return false, err
	}
	c, err := cid.Cast(data)
	if err != nil {
		return false, fmt.Errorf("list pins: key %x: %w", data, err)
	}
	value, err := pins.it.ValueAndErr()
	if err != nil {
		return false, fmt.Errorf("list pins: %w", err)
	}
	stored := &statepb.Pin{}
	if err := stored.UnmarshalVTUnsafe(value); err != nil {
		return false, fmt.Errorf("decode pin %s: %w", c, err)
	}
	if !s.matches(stored) {
		return true, nil
	}
	return fn(c, stored)
}
