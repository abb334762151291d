package layout

import (
	"errors"
	"fmt"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// StripeToProto converts s, which may be nil, to its stored form.
func StripeToProto(s *api.Stripe) *statepb.Stripe {
	if s == nil {
		return nil
	}
	out := &statepb.Stripe{Erasure: []byte(s.Erasure)}
	for _, c := range s.Shards {
		out.Shards = append(out.Shards, c.Bytes())
	}
	return out
}

func stripeFromProto(s *statepb.Stripe) (*api.Stripe, error) {
	if s == nil {
		return nil, nil
	}
	out := &api.Stripe{Erasure: api.Erasure(s.Erasure), Shards: make([]api.Cid, len(s.Shards))}
	for i, data := range s.Shards {
		c, err := cid.Cast(data)
		if err != nil {
			return nil, fmt.Errorf("a shard of its stripe has an invalid CID: %w", err)
		}
		out.Shards[i] = api.NewCid(c)
	}
	return out, nil
}

// CheckErasure validates a code, which may be empty.
func CheckErasure(code []byte) error {
	if len(code) > 0 && api.Erasure(code).Data() == 0 {
		return fmt.Errorf("invalid erasure code %.32q; use one such as 4+2", code)
	}
	return nil
}

// checkStripe validates the stripe, if any, of the shard with the binary CID c.
func checkStripe(c []byte, pin *statepb.Pin) error {
	stripe, err := stripeFromProto(pin.Stripe)
	if stripe == nil {
		return err
	}
	listed := map[string]bool{}
	for _, shard := range stripe.Shards {
		listed[shard.KeyString()] = true
	}
	switch {
	case !listed[string(c)]:
		return errors.New("a shard must be listed in its stripe")
	case len(listed) != len(stripe.Shards):
		return errors.New("its stripe lists a shard twice")
	case len(listed) != stripe.Erasure.Width():
		return fmt.Errorf("a stripe of %d shards cannot have the erasure code %.32q", len(listed), stripe.Erasure)
	case pin.ReplicationMin == api.Everywhere:
		return errors.New("a shard of a stripe cannot be on every peer")
	}
	return nil
}

// ReplicationMax returns the maximum replication factor with which a pin is stored; see api.Sharding.RootHolders.
func ReplicationMax(pin *statepb.Pin) int32 {
	if len(pin.Sharding.GetErasure()) == 0 || pin.ReplicationMin == api.Everywhere {
		return pin.ReplicationMax
	}
	return max(pin.ReplicationMax, int32(shardingFromProto(pin.Sharding).RootHolders()))
}
