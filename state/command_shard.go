package state

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// ShardLeaseKind is the kind of the cluster-wide records that keep the shards of an add in progress. Each is
// named after a layout.
const ShardLeaseKind = "shard_lease"

// ShardingChange replaces the Sharding of a pin. Its command fails with invalid if To is malformed, if
// another pin has the layout, or if the pin is a shard.
type ShardingChange struct {
	To *api.Sharding // nil clears it
	// Leased makes the command fail with invalid unless To.Layout has a record of ShardLeaseKind.
	Leased bool
}

// ValidateSharding returns why Apply would reject the Sharding or ShardOf of a pin as malformed, or nil.
func ValidateSharding(pin api.Pin) error {
	stored := layout.PinToProto(pin)
	stored.Sharding, stored.ShardOf = layout.ShardingToProto(pin.Sharding), []byte(pin.ShardOf)
	return layout.CheckSharding(stored)
}

func (c *ShardingChange) toProto() *statepb.ShardingChange {
	if c == nil {
		return nil
	}
	return &statepb.ShardingChange{To: layout.ShardingToProto(c.To), Leased: c.Leased}
}

func hasSharding(pin *statepb.Pin) bool { return pin.GetSharding() != nil || layout.IsShard(pin) }

func claimUsesSharding(op *statepb.ClaimOp) bool {
	return op.GetSharding() != nil || hasSharding(op.GetPin()) ||
		slices.ContainsFunc(op.GetPut(), func(claim *statepb.Claim) bool { return hasSharding(claim.GetOptions()) })
}

// appendSharding is appendParts for a change, which may be nil.
func appendSharding(parts []proto.Message, change *statepb.ShardingChange) []proto.Message {
	switch {
	case change == nil:
		return parts
	case change.To == nil:
		return append(parts, change)
	}
	return append(parts, change, change.To)
}
