package gc

import (
	"context"
	"slices"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/statusquery"
)

// inShards reports whether the shards of a pin are its only form.
func inShards(pin api.Pin) bool { return pin.RootOnly() && pin.Sharding.Complete() }

// mayBeInShards reports whether a pin has another state than sharded, and a layout that may have every block. An
// import gives these states to a layout whose blocks may have been removed.
func mayBeInShards(pin api.Pin) bool {
	s := pin.Sharding
	return s != nil && s.Shards > 0 && (s.State == api.ShardsBuilding || s.State == api.ShardsJoining)
}

// statusWithShards asks the holders of the selected pins, and those of their shards.
func statusWithShards(ctx context.Context, cluster Cluster, pins []api.Pin, selected func(api.Pin) bool) map[cid.Cid]api.GlobalPinInfo {
	infos := map[cid.Cid]api.GlobalPinInfo{}
	if pins = slices.DeleteFunc(slices.Clone(pins), func(pin api.Pin) bool { return !selected(pin) }); len(pins) > 0 {
		for _, info := range statusquery.Over(cluster).Durability(ctx, pins...) {
			infos[info.Cid.Cid] = info
		}
	}
	return infos
}

// shardsReadable reports whether every block of a pin is known to be in a shard, or to be decodable.
func shardsReadable(info api.GlobalPinInfo) bool {
	return info.Sharding != nil && info.Sharding.Unavailable == 0
}

// shardsSuffice reports whether a pin needs no blocks besides its shards. A full disk may be what keeps degraded
// shards from being repaired.
func shardsSuffice(info api.GlobalPinInfo, full bool) bool {
	return shardsReadable(info) && (full || info.Sharding.Degraded == 0)
}
