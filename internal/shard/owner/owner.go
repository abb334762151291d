package owner

import (
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Pinset is this peer's copy of the pinset.
type Pinset interface {
	Get(cid.Cid) (api.Pin, bool, error)
	PinOfLayout(layout string) (api.Pin, bool, error)
}

// Of returns the pin of which pin is a shard. If there is none, as during an add, it returns pin.
func Of(pinset Pinset, pin api.Pin) api.Pin {
	if pin.IsShard() {
		if root, found, err := pinset.PinOfLayout(pin.ShardOf); err == nil && found {
			return root
		}
	}
	return pin
}

// Cid is Of for a CID.
func Cid(pinset Pinset, c api.Cid) api.Cid {
	if pin, found, err := pinset.Get(c.Cid); err == nil && found {
		return Of(pinset, pin).Cid
	}
	return c
}

// Describe returns c as text, or "PIN (shard C)".
func Describe(pinset Pinset, c api.Cid) string {
	if root := Cid(pinset, c); root != c {
		return root.String() + " (shard " + c.String() + ")"
	}
	return c.String()
}

// Set counts a pin and its shards once. It stores nothing for other pins.
type Set map[string]bool

// Add reports whether pin is the first of its layout, or has none.
func (s Set) Add(pin api.Pin) bool {
	layout := pin.ShardOf
	if pin.Sharding != nil {
		layout = pin.Sharding.Layout
	}
	first := !s[layout]
	if layout != "" {
		s[layout] = true
	}
	return first
}
