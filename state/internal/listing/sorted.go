package listing

import (
	"cmp"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// ByTime is like Pins but orders by the exact time of creation, and then by CID.
func (s *Selection) ByTime(oldestFirst bool, fn func(api.Pin) (bool, error)) error {
	read := func(t *table, fn func(row) (bool, error)) error { return t.byTime(oldestFirst, fn) }
	return s.views(read, func(a, b api.Pin) int {
		if !oldestFirst {
			a, b = b, a
		}
		return cmp.Or(a.Timestamp.Compare(b.Timestamp), strings.Compare(a.Cid.KeyString(), b.Cid.KeyString()))
	}, fn)
}

// Charges calls fn, in CID order, with the CID and charged size of each matching pin that has claim records.
func (s *Selection) Charges(fn func(api.SizedPin) (bool, error)) error {
	if s.claims == nil {
		return nil
	}
	if s.filter.SelectsAll() {
		return s.allCharges(fn)
	}
	return s.eachView((*table).each, func(r row, _ *statepb.Pin, own []*statepb.Claim) (bool, error) {
		out := api.SizedPin{Pin: api.Pin{Cid: api.NewCid(r.cid)}}
		for _, claim := range own {
			raiseCharge(&out, claim)
		}
		return fn(out)
	})
}

// allCharges is Charges without conditions. It reads no pins, because the claims on a CID are adjacent.
func (s *Selection) allCharges(fn func(api.SizedPin) (bool, error)) error {
	var out api.SizedPin
	more := true
	err := s.claims.each(func(r row) (_ bool, err error) {
		if out.Cid.Defined() && out.Cid.Cid != r.cid {
			more, err = fn(out)
			out.Bytes = nil
		}
		out.Cid = api.NewCid(r.cid)
		raiseCharge(&out, r.claim)
		return more, err
	})
	if err == nil && more && out.Cid.Defined() {
		_, err = fn(out)
	}
	return err
}

func raiseCharge(pin *api.SizedPin, claim *statepb.Claim) {
	if size := claim.Bytes + layout.Exempt(claim); !claim.Pending && (pin.Bytes == nil || size > *pin.Bytes) {
		pin.Bytes = new(size)
	}
}
