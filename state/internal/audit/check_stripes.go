package audit

import (
	"bytes"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// checkStripe verifies that a shard shares no holder with another one of its stripe (INV-STRIPE).
func (k *checker) checkStripe(c []byte, pin *statepb.Pin) error {
	for _, other := range pin.Stripe.GetShards() {
		if bytes.Equal(other, c) {
			break // each pair is compared once
		}
		key := layout.PinKey(other)
		value, _, err := layout.Get(k.r, key)
		if err != nil {
			return err
		}
		sibling := k.decode(key, value, false)
		shared := func(number uint32) bool { return slices.Contains(pin.Holders, number) }
		if slices.ContainsFunc(sibling.GetHolders(), shared) && proto.Equal(sibling.Stripe, pin.Stripe) {
			k.report("the shards %s and %s of one stripe are allocated to the same peer", cidText(other), cidText(c))
		}
	}
	return nil
}
