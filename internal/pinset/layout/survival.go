package layout

import (
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/shard/siblings"
)

// Survival says how far a pin is from becoming unreadable.
type Survival struct {
	Have   int // sources that are left: holders, or for a coded shard the shards of its stripe
	Needed int // sources that give the pin
	losses int // that its code is meant to survive
}

// OfHolders returns the survival of a pin that is not coded, with a number of live holders.
func (l Layout) OfHolders(live int) Survival {
	return Survival{Have: live, Needed: 1, losses: l.pin.Sharding.RootHolders() - 1} // only they can find the stripe of a block
}

// OfStripe returns the survival of a coded shard if only the usable shards of its stripe are left. Any other pin
// is a stripe of one.
func (l Layout) OfStripe(pinset siblings.Pinset, usable func(api.Pin) bool) Survival {
	s := Survival{Needed: 1}
	if l.Coded() {
		s.Needed, s.losses = l.pin.Stripe.Erasure.Data(), l.pin.Stripe.Erasure.Parity()
	}
	for _, shard := range append(siblings.Of(pinset, l.pin), l.pin) {
		if usable(shard) {
			s.Have++
		}
	}
	return s
}

// Readable reports whether enough sources are left.
func (s Survival) Readable() bool { return s.Have >= s.Needed }

// Margin returns how many more sources can be lost.
func (s Survival) Margin() int { return max(0, s.Have-s.Needed) }

// Urgent reports whether a code has no margin left, so that repair must not wait for lost holders to return. With one
// parity shard the pin's minimum decides, as for two copies, or every restart would move shards (INV-CALM).
func (s Survival) Urgent() bool { return s.Margin() == 0 && s.losses > 1 }
