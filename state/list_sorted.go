package state

import (
	"context"
	"iter"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/listing"
)

// ByTime lists the pins that match filter by their exact time and then by binary CID, newest first
// unless oldestFirst is set. After is ignored. It reads the time index, or a more selective one.
func (r *reader) ByTime(ctx context.Context, filter api.PinFilter, oldestFirst bool) iter.Seq2[api.Pin, error] {
	filter.After = api.Cid{}
	return list(ctx, r, filter, func(s *listing.Selection, fn func(api.Pin) (bool, error)) error { return s.ByTime(oldestFirst, fn) })
}

// Charges is like Select for a namespace other than the default one, but sets only each pin's CID and,
// unless its claims are pending, the bytes that the largest of them is charged.
func (r *reader) Charges(ctx context.Context, filter api.PinFilter) iter.Seq2[api.SizedPin, error] {
	return list(ctx, r, filter, (*listing.Selection).Charges)
}
