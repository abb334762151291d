package layout

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

const maxLayoutID = 64

// shardingStates is indexed by statepb.Sharding_State.
var shardingStates = []api.ShardingState{"", api.ShardsBuilding, api.ShardsSplitting, api.ShardsStored, api.ShardsJoining}

// IsShard reports whether a stored pin, which may be nil, is a shard. Its type does not say: an import may
// have stored any.
func IsShard(pin *statepb.Pin) bool { return len(pin.GetShardOf()) > 0 }

// AppendLayoutKey appends the key of a layout ID under PrefixShard or PrefixSharded, without the trailing CID.
func AppendLayoutKey(key []byte, prefix byte, id []byte) []byte {
	return append(appendName(append(key, prefix), id), nameEnd)
}

// ShardingToProto converts s, which may be nil, to its stored form.
func ShardingToProto(s *api.Sharding) *statepb.Sharding {
	if s == nil {
		return nil
	}
	return &statepb.Sharding{State: statepb.Sharding_State(max(0, slices.Index(shardingStates, s.State))), Layout: []byte(s.Layout),
		ShardSize: s.ShardSize, Shards: s.Shards, Blocks: s.Blocks, Bytes: s.Bytes, Problem: []byte(s.Problem), Base: []byte(s.Base),
		Erasure: []byte(s.Erasure), Verified: s.Verified, Next: nextToProto(s.Next)}
}

func shardingFromProto(s *statepb.Sharding) *api.Sharding {
	if s == nil {
		return nil
	}
	return &api.Sharding{State: shardingState(s), Layout: string(s.Layout),
		ShardSize: s.ShardSize, Shards: s.Shards, Blocks: s.Blocks, Bytes: s.Bytes, Problem: string(s.Problem), Base: string(s.Base),
		Erasure: api.Erasure(s.Erasure), Verified: s.Verified, Next: nextFromProto(s.Next)}
}

func nextToProto(n *api.NextLayout) *statepb.NextLayout {
	if n == nil {
		return nil
	}
	return &statepb.NextLayout{Layout: []byte(n.Layout), ShardSize: n.ShardSize, Erasure: []byte(n.Erasure), Shards: n.Shards,
		Verified: n.Verified, Problem: []byte(n.Problem)}
}

func nextFromProto(n *statepb.NextLayout) *api.NextLayout {
	if n == nil {
		return nil
	}
	return &api.NextLayout{Layout: string(n.Layout), ShardSize: n.ShardSize, Erasure: api.Erasure(n.Erasure), Shards: n.Shards,
		Verified: n.Verified, Problem: string(n.Problem)}
}

// LayoutsOf returns the layout IDs of a pin, which may be nil. The last is the one that it is to have.
func LayoutsOf(pin *statepb.Pin) []string {
	switch s := pin.GetSharding(); {
	case s == nil:
		return nil
	case s.Next == nil:
		return []string{string(s.Layout)}
	default:
		return []string{string(s.Layout), string(s.Next.Layout)}
	}
}

// shardingState returns "" for an unknown state.
func shardingState(s *statepb.Sharding) api.ShardingState {
	if s.State < 0 || int(s.State) >= len(shardingStates) {
		return ""
	}
	return shardingStates[s.State]
}

// CheckSharding validates a shard or a sharded pin with the binary CID c. Apply depends on these rules, so
// changing them needs a new command version.
func CheckSharding(c []byte, pin *statepb.Pin) error {
	switch {
	case IsShard(pin) && (pin.Sharding != nil || pin.Mode != statepb.Mode_RECURSIVE || pin.ExpireAt != nil):
		return errors.New("a shard must be recursive, and cannot expire or be sharded itself")
	case IsShard(pin):
		return cmp.Or(checkLayoutID(pin.ShardOf), checkStripe(c, pin))
	case pin.Stripe != nil:
		return errors.New("only a shard can belong to a stripe")
	case pin.Sharding == nil:
		return nil
	case shardingState(pin.Sharding) == "":
		return errors.New("unknown sharding state; use building, splitting, sharded or joining")
	}
	return cmp.Or(checkLayoutID(pin.Sharding.Layout), CheckErasure(pin.Sharding.Erasure), checkNext(pin.Sharding))
}

func checkNext(s *statepb.Sharding) error {
	switch {
	case s.Next == nil:
		return nil
	case s.State != statepb.Sharding_SHARDED:
		return errors.New("only a pin in the state sharded can have a next layout")
	case slices.Equal(s.Next.Layout, s.Layout):
		return errors.New("the next layout must differ from the current one")
	}
	return cmp.Or(checkLayoutID(s.Next.Layout), CheckErasure(s.Next.Erasure))
}

func checkLayoutID(id []byte) error {
	invalid := func(b byte) bool { return (b < '0' || b > '9') && (b < 'A' || b > 'Z') && (b < 'a' || b > 'z') }
	if len(id) == 0 || len(id) > maxLayoutID || slices.ContainsFunc(id, invalid) {
		return fmt.Errorf("invalid layout ID %.80q; use 1 to %d letters and digits", id, maxLayoutID)
	}
	return nil
}
