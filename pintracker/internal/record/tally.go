package record

import (
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Part selects the total that a pin counts toward on this peer. Each pin has one first holder, so
// summing that part over all peers counts each pin once.
type Part byte

const (
	partOther      Part = iota // another peer is the first holder
	partFirst                  // this peer is the first holder
	partEverywhere             // every peer holds the pin
	partCount
)

func partOf(pin api.Pin, self peer.ID) Part {
	switch {
	case pin.IsEverywhere():
		return partEverywhere
	case len(pin.Allocations) > 0 && pin.Allocations[0] == self:
		return partFirst
	}
	return partOther
}

// Tally holds totals over records: one count per kind, then pins, blocks and bytes for each Part of
// the pinned records, then the same for pins under repair.
type Tally [KindCount + 3*int(partCount+1)]uint64

// Tally returns the record's contribution to the totals.
func (r *Record) Tally() (out Tally) {
	for i, is := range r.Kinds() {
		if is {
			out[i] = 1
		}
	}
	part := r.Part
	if r.Loss != "" {
		part = partCount
	}
	if r.Status == api.StatusPinned || r.Loss != "" {
		at := KindCount + 3*int(part)
		out[at], out[at+1], out[at+2] = 1, r.Blocks, r.Bytes
		if r.Form != "" { // the shards count the content, including its root
			out[at+1], out[at+2] = 0, 0
		}
	}
	return out
}

func (t Tally) of(p Part) api.Amount {
	at := KindCount + 3*int(p)
	return api.Amount{Pins: t[at], Blocks: t[at+1], Bytes: t[at+2]}
}

// Held returns the pins, blocks and bytes of the pinned records, for each Part.
func (t Tally) Held() api.Held {
	return api.Held{First: t.of(partFirst), Everywhere: t.of(partEverywhere), Other: t.of(partOther)}
}

// Needed returns the pins, blocks and bytes of the pinned records plus those being fetched again
// after losing blocks.
func (t Tally) Needed() api.Amount { return t.Held().All().Plus(t.of(partCount)) }
