package state

import (
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// ShardLeaseKind is the kind of the cluster-wide records that keep the shards of an add in progress. Each is
// named after a layout.
const ShardLeaseKind = "shard_lease"

// ShardingChange replaces the Sharding of a pin. Its command fails with invalid if To is malformed, if
// another pin has one of its layouts, or if the pin is a shard. Erasure, Verified and Next need api.ErasureSince.
type ShardingChange struct {
	To *api.Sharding // nil clears it
	// Leased makes the command fail with invalid unless To.Layout, or that of a Next with shards, has a record of
	// ShardLeaseKind.
	Leased bool
}

// StripeCommand creates all shards of a stripe, or none. It fails with conflict if one exists or two have the
// same holder. Its result is the first shard.
type StripeCommand struct {
	Shards []api.Pin // in the order of their Stripe
	At     time.Time
}

// Version returns the command version that introduced this command.
func (c StripeCommand) Version() uint32 { return api.ErasureSince }

// Encode returns the command as stored in the log.
func (c StripeCommand) Encode() []byte {
	op := &statepb.StripeOp{At: c.At.Unix()}
	for _, pin := range c.Shards {
		op.Shards = append(op.Shards, shardToProto(pin))
	}
	return encode(&statepb.Command{Op: &statepb.Command_Stripe{Stripe: op}})
}

// shardToProto converts a pin with the fields that only the command that creates a shard has.
func shardToProto(pin api.Pin) *statepb.Pin {
	out := layout.PinToProto(pin)
	out.ShardOf, out.Stripe = []byte(pin.ShardOf), layout.StripeToProto(pin.Stripe)
	return out
}

// ValidateSharding returns why Apply would reject the Sharding, ShardOf or Stripe of a pin as malformed, or nil.
func ValidateSharding(pin api.Pin) error {
	stored := shardToProto(pin)
	stored.Sharding = layout.ShardingToProto(pin.Sharding)
	return layout.CheckSharding(stored.Cid, stored)
}

func (c *ShardingChange) toProto() *statepb.ShardingChange {
	if c == nil {
		return nil
	}
	return &statepb.ShardingChange{To: layout.ShardingToProto(c.To), Leased: c.Leased}
}

// shardingVersion returns the command version that a change and the sharding fields of a pin need, or 0 if
// there are none. Either may be nil.
func shardingVersion(change *statepb.ShardingChange, pin *statepb.Pin) uint32 {
	switch {
	case usesErasure(change.GetTo()) || usesErasure(pin.GetSharding()) || pin.GetStripe() != nil:
		return api.ErasureSince
	case change != nil || pin.GetSharding() != nil || layout.IsShard(pin):
		return api.ShardingSince
	}
	return 0
}

func usesErasure(s *statepb.Sharding) bool {
	return s != nil && (len(s.Erasure) > 0 || s.Verified || s.Next != nil)
}

func claimShardingVersion(op *statepb.ClaimOp) uint32 {
	version := max(shardingVersion(op.GetSharding(), op.GetPin()), lastRequestVersion(op.GetPin()))
	for _, claim := range op.GetPut() {
		if len(claim.GetForm()) > 0 {
			version = max(version, api.PromisesSince)
		}
		version = max(version, shardingVersion(nil, claim.GetOptions()), lastRequestVersion(claim.GetOptions()))
	}
	return version
}

// appendSharding is appendParts for a change, which may be nil.
func appendSharding(parts []proto.Message, change *statepb.ShardingChange) []proto.Message {
	switch {
	case change == nil:
		return parts
	case change.To == nil:
		return append(parts, change)
	case change.To.Next != nil:
		parts = append(parts, change.To.Next)
	}
	return append(parts, change, change.To)
}
