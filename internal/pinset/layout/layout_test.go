package layout

import (
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
)

func in(state api.ShardingState, code api.Erasure) api.Pin {
	return api.Pin{PinOptions: api.PinOptions{Mode: api.ModeRecursive}, Sharding: &api.Sharding{State: state, Layout: "L", Erasure: code}}
}

func TestHoldings(t *testing.T) {
	shallow := in(api.ShardsStored, "")
	shallow.Mode = api.ModeDirect
	for name, test := range map[string]struct {
		pin           api.Pin
		stored        uint64
		part, derived bool
	}{
		"whole":          {stored: 9},
		"building":       {pin: in(api.ShardsBuilding, "")},
		"splitting":      {pin: in(api.ShardsSplitting, ""), stored: 9},
		"sharded":        {pin: in(api.ShardsStored, ""), derived: true},
		"joining":        {pin: in(api.ShardsJoining, ""), stored: 9},
		"a shallow view": {pin: shallow, stored: 9},
		"a shard":        {pin: api.Pin{ShardOf: "L"}, stored: 9, part: true},
		"a coded shard":  {pin: api.Pin{ShardOf: "L", Stripe: &api.Stripe{}}, stored: 9, part: true, derived: true},
	} {
		if l := Of(test.pin); l.Stored(9) != test.stored || l.IsPart() != test.part || l.Derived() != test.derived {
			t.Errorf("%s: stores %d, part %t, derived %t", name, l.Stored(9), l.IsPart(), l.Derived())
		}
	}
}

type pinset map[cid.Cid]api.Pin

func (p pinset) Get(c cid.Cid) (api.Pin, bool, error) { return p[c], true, nil }

// INV-CALM: a stripe and the holders of its root are urgent at the same point, and never with one parity shard.
func TestSurvival(t *testing.T) {
	for _, code := range []api.Erasure{"2+1", "4+2", "3+3"} {
		pins, stripe := pinset{}, &api.Stripe{Erasure: code}
		for i := range code.Width() {
			hash, _ := multihash.Sum([]byte{byte(i)}, multihash.SHA2_256, -1)
			c := api.NewCid(cid.NewCidV1(cid.Raw, hash))
			stripe.Shards, pins[c.Cid] = append(stripe.Shards, c), api.Pin{Cid: c, Stripe: stripe, Revision: uint64(i)}
		}
		for lost := range code.Parity() + 2 {
			for _, s := range []Survival{
				Of(pins[stripe.Shards[0].Cid]).OfStripe(pins, func(shard api.Pin) bool { return shard.Revision >= uint64(lost) }),
				Of(in(api.ShardsStored, code)).OfHolders(code.Copies() - lost),
			} {
				left := code.Parity() - lost
				if s.Readable() != (left >= 0) || s.Margin() != max(0, left) || s.Urgent() != (left <= 0 && code.Parity() > 1) {
					t.Errorf("%s after %d losses: %+v", code, lost, s)
				}
			}
		}
	}
	if Of(api.Pin{}).OfHolders(1).Urgent() {
		t.Error("the last whole copy ends the grace period")
	}
}
