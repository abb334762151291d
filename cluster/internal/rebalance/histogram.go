package rebalance

import (
	"context"
	"math/bits"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
)

// sizeHistogram sums the bytes of a peer's pins by size. Bucket n holds the sizes in [2^(n-1), 2^n).
type sizeHistogram struct {
	bytes   [65]uint64
	total   uint64 // bytes of all pins except those counted in leaving
	leaving uint64 // bytes of pins whose move has already started
	held    bool   // some pins must first be repaired or drained
}

func (s *sizeHistogram) add(bytes uint64) {
	s.bytes[bits.Len64(bytes)] += bytes
	s.total += bytes
}

// minSizeToMove returns the size of the smallest pins to move in order to free toGo bytes. Larger
// pins mean fewer moves. It picks the largest sizes not above toGo until they sum to twice toGo,
// because some pins cannot be placed.
func (s *sizeHistogram) minSizeToMove(toGo uint64) uint64 {
	sum := uint64(0)
	for n := bits.Len64(toGo) - 1; n > 0; n-- {
		if sum += s.bytes[n]; sum/2 >= toGo {
			return 1 << (n - 1)
		}
	}
	return 1
}

// readSizes returns the histogram of a peer's complete pins.
func (r *Rebalancer) readSizes(ctx context.Context, id peer.ID, order api.RebalanceOrder) (*sizeHistogram, error) {
	s := &sizeHistogram{}
	for info, err := range r.Statuses.StatusesAt(ctx, id, api.StatusQuery{Filter: api.StatusPinned}) {
		if err != nil {
			return nil, err
		}
		pin, _, err := r.State.Get(info.Cid.Cid)
		if err != nil {
			return nil, err
		}
		switch {
		case info.Form != "": // its bytes are in shards
		case r.isBeingReplaced(pin) && pin.AllocatedTo(id):
			s.add(info.Bytes)
			s.held = true
		case isLeaving(pin, id, order):
			s.leaving += info.Bytes
		case pin.IsEverywhere() || slices.Contains(pin.Allocations, id): // skip a pin that is no longer allocated here: the peer is about to unpin it
			s.add(info.Bytes)
		}
	}
	return s, ctx.Err()
}

// isLeaving reports whether a rebalance has already given the pin a new holder to replace the peer from.
func isLeaving(pin api.Pin, from peer.ID, order api.RebalanceOrder) bool {
	giver, gives := order.Gives(pin.Cid, pin.Allocations)
	return gives && giver == from && !pin.IsEverywhere() && len(pin.Allocations) > pin.ReplicationFactorMax
}

// isBeingReplaced reports whether a pin has an extra holder because of repair or a drain, which then releases one.
func (r *Rebalancer) isBeingReplaced(pin api.Pin) bool {
	return !pin.IsEverywhere() && len(pin.Allocations) > pin.ReplicationFactorMax &&
		(r.Peers.Suspected(pin.Cid, pin.Allocations) || slices.ContainsFunc(pin.Allocations, func(id peer.ID) bool {
			view, known := r.Peers.View(id)
			return !known || view.State.Lost() || r.Peers.Draining(id)
		}))
}

// forEachMovable calls fn with pins that a peer can give up, until toGo bytes are gone or fn
// returns more == false. Pins whose move has already started are included whatever their size.
func (r *Rebalancer) forEachMovable(ctx context.Context, from peer.ID, order api.RebalanceOrder, s *sizeHistogram,
	toGo uint64, fn func(pin api.Pin, bytes uint64) (gone, more bool)) error {
	minSize := s.minSizeToMove(toGo)
	for info, err := range r.Statuses.StatusesAt(ctx, from, api.StatusQuery{Filter: api.StatusPinned}) {
		if err != nil {
			return err
		}
		pin, exists, err := r.State.Get(info.Cid.Cid)
		if err != nil {
			return err
		}
		if giver, gives := order.Gives(pin.Cid, pin.Allocations); !exists || pin.IsEverywhere() || !gives || giver != from || r.isBeingReplaced(pin) {
			continue
		}
		if info.Bytes = layout.Of(pin).Stored(info.Bytes); info.Form != "" { // moving a root frees nothing
			info.Bytes = 0
		}
		leaving := isLeaving(pin, from, order)
		if !leaving && (len(pin.Allocations) < pin.ReplicationFactorMax || info.Bytes < minSize || info.Bytes > toGo) {
			continue
		}
		gone, more := fn(pin, info.Bytes)
		if !more {
			break
		}
		if gone && !leaving {
			toGo -= min(toGo, info.Bytes)
		}
	}
	return ctx.Err()
}
