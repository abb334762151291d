package layout

import (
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
		ShardSize: s.ShardSize, Shards: s.Shards, Blocks: s.Blocks, Bytes: s.Bytes, Problem: []byte(s.Problem), Base: []byte(s.Base)}
}

func shardingFromProto(s *statepb.Sharding) *api.Sharding {
	if s == nil {
		return nil
	}
	return &api.Sharding{State: shardingState(s), Layout: string(s.Layout),
		ShardSize: s.ShardSize, Shards: s.Shards, Blocks: s.Blocks, Bytes: s.Bytes, Problem: string(s.Problem), Base: string(s.Base)}
}

// shardingState returns "" for an unknown state.
func shardingState(s *statepb.Sharding) api.ShardingState {
	if s.State < 0 || int(s.State) >= len(shardingStates) {
		return ""
	}
	return shardingStates[s.State]
}

// CheckSharding validates a shard or a sharded pin. Apply depends on these rules, so changing them needs a
// new command version.
func CheckSharding(pin *statepb.Pin) error {
	switch {
	case IsShard(pin) && (pin.Sharding != nil || pin.Mode != statepb.Mode_RECURSIVE || pin.ExpireAt != nil):
		return errors.New("a shard must be recursive, and cannot expire or be sharded itself")
	case IsShard(pin):
		return checkLayoutID(pin.ShardOf)
	case pin.Sharding == nil:
		return nil
	case shardingState(pin.Sharding) == "":
		return errors.New("unknown sharding state; use building, splitting, sharded or joining")
	}
	return checkLayoutID(pin.Sharding.Layout)
}

func checkLayoutID(id []byte) error {
	invalid := func(b byte) bool { return (b < '0' || b > '9') && (b < 'A' || b > 'Z') && (b < 'a' || b > 'z') }
	if len(id) == 0 || len(id) > maxLayoutID || slices.ContainsFunc(id, invalid) {
		return fmt.Errorf("invalid layout ID %.80q; use 1 to %d letters and digits", id, maxLayoutID)
	}
	return nil
}
