package layout

import (
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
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

func TestPlacementAndPriority(t *testing.T) {
	stripe, one := &api.Stripe{}, []peer.ID{"a"}
	rules, high := api.PinOptions{SpreadBy: []string{"zone"}}, api.PinOptions{Priority: api.PriorityHigh}
	everywhere := rules
	everywhere.ReplicationFactorMin, everywhere.ReplicationFactorMax = api.Everywhere, api.Everywhere
	type answers struct{ constrained, byPolicy, settled, first bool }
	for name, test := range map[string]struct {
		pin  api.Pin
		want answers
	}{
		"one copy":          {api.Pin{Allocations: one}, answers{}},
		"with rules":        {api.Pin{PinOptions: rules}, answers{constrained: true, byPolicy: true}},
		"everywhere":        {api.Pin{PinOptions: everywhere}, answers{}},
		"coded, with rules": {api.Pin{PinOptions: rules, Stripe: stripe, Allocations: one}, answers{constrained: true, settled: true, first: true}},
		"coded, in repair":  {api.Pin{PinOptions: high, Stripe: stripe, Allocations: []peer.ID{"a", "b"}}, answers{constrained: true}},
	} {
		l := Of(test.pin)
		if got := (answers{l.Constrained(), l.PlacedByPolicy(), l.SettledInStripe(), l.NeedsPriority(0)}); got != test.want || l.NeedsPriority(1) {
			t.Errorf("%s: %+v, priority with a margin %t", name, got, l.NeedsPriority(1))
		}
	}
}

func TestFailedRebuilds(t *testing.T) {
	once, often := api.PinInfoShort{Status: api.StatusPinError, AttemptCount: 1}, api.PinInfoShort{Status: api.StatusPinError, AttemptCount: 5}
	away, pinned := api.PinInfoShort{Status: api.StatusClusterError}, api.PinInfoShort{Status: api.StatusPinned}
	for name, test := range map[string]struct {
		a, b           api.PinInfoShort
		missing, fails bool
	}{
		"both keep failing":     {often, often, true, true},
		"one has attempts left": {often, once, true, false},
		"one has it":            {often, pinned, false, false},
		"one does not answer":   {often, away, false, true},
		"none answers":          {away, away, false, false},
	} {
		reports := copies.In(api.GlobalPinInfo{PeerMap: map[string]api.PinInfoShort{"a": test.a, "b": test.b}})
		if l := Of(api.Pin{Stripe: &api.Stripe{}}); l.Missing(reports) != test.missing || l.RebuildFails(reports, 5) != test.fails {
			t.Errorf("%s: missing %t, fails %t", name, l.Missing(reports), l.RebuildFails(reports, 5))
		}
		if l := Of(api.Pin{}); l.Missing(reports) || l.RebuildFails(reports, 5) {
			t.Errorf("%s: a whole copy is taken for a coded shard", name)
		}
	}
}
