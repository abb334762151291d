package listing

import (
	"errors"
	"fmt"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// eachInRange calls fn with the matching rows of an index range, in key order or in reverse, until
// it returns false.
func (s *table) eachInRange(keys keyRange, reverse bool, fn func(row) (bool, error)) error {
	from, err := s.openRange(keys, cid.Undef)
	if err != nil {
		return err
	}
	from.reverse = reverse
	err = s.visit(from, fn)
	return errors.Join(err, from.close())
}

// visit reads the given rows with one iterator, which is nearly as cheap as a scan if they are close
// together.
func (s *table) visit(from cidIterator, fn func(row) (bool, error)) error {
	rows, err := newCursor(s.Reader, s.key([]byte{layout.PrefixPin}), cid.Undef)
	if err != nil {
		return err
	}
	for {
		data, ok := from.next()
		if !ok {
			return rows.close()
		}
		rows.seek(data)
		if !rows.valid() || string(rows.cid()) != string(data) {
			return errors.Join(fmt.Errorf("an index refers to a pin that does not exist: %x", data), rows.close())
		}
		more, err := s.yieldIfMatch(data, rows, fn)
		if err != nil || !more {
			return errors.Join(err, rows.close())
		}
	}
}

// yieldIfMatch decodes the row at the cursor and calls fn if it matches. data is its CID or claim ID.
func (s *table) yieldIfMatch(data []byte, rows *cursor, fn func(row) (bool, error)) (bool, error) {
	if err := s.Stop(); err != nil {
		return false, err
	}
	value, err := rows.it.ValueAndErr()
	if err != nil {
		return false, fmt.Errorf("list pins: %w", err)
	}
	r, err := s.decode(data, value)
	if err != nil {
		return false, fmt.Errorf("list pins: decode the record of CID %x: %w", data, err)
	}
	// A claim with a key sorts after the bare CID at which a listing resumes.
	if !s.matches(r.pin) || r.cid == s.filter.After.Cid {
		return true, nil
	}
	return fn(r)
}

func (s *table) decode(data, value []byte) (r row, err error) {
	if s.claimsOf == "" {
		if r.cid, err = cid.Cast(data); err != nil {
			return row{}, err
		}
		r.pin = &statepb.Pin{}
		return r, r.pin.UnmarshalVTUnsafe(value)
	}
	size, c, err := cid.CidFromBytes(data)
	if err != nil {
		return row{}, err
	}
	claim, err := layout.DecodeClaim(layout.ClaimRef{Namespace: s.claimsOf, Key: string(data[size:])}, value)
	return row{cid: c, pin: claim.GetOptions(), claim: claim}, err
}
