package gc

import (
	"context"
	"maps"
	"slices"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/statusquery"
	"github.com/holdfast-ipfs/holdfast/internal/shard/owner"
	"github.com/holdfast-ipfs/holdfast/internal/shard/siblings"
)

// isShardWithoutPin reports whether pin is a shard that an add has just written, or that has outlasted its pin.
// It depends on no unpinned content, and nobody could unpin it.
func (g *Guard) isShardWithoutPin(pin api.Pin) bool {
	return layout.Of(owner.Of(g.deps.Pinset, pin)).IsPart()
}

// noteShard remembers the pin of a shard of this peer. It ignores other pins, and errors.
func (in *incomplete) noteShard(pin api.Pin) {
	if !in.remembers(pin) {
		return
	}
	if root := owner.Of(in.pinset, pin); root.Cid != pin.Cid {
		in.rootOf[pin.Cid.Cid] = root.Cid.Cid
	}
}

func (in *incomplete) remembers(pin api.Pin) bool {
	return in.rootOf != nil && len(in.rootOf) < maxShards && layout.Of(pin).IsPart() && pin.AllocatedTo(in.self)
}

// noteShardsOf is noteShard for the shards of a pin, which an add writes before it.
func (in *incomplete) noteShardsOf(pin api.Pin) {
	if form := layout.Of(pin); in.rootOf != nil && form.HasShards() {
		for shard := range in.pinset.Shards(form.ID()) {
			if in.remembers(shard) {
				in.rootOf[shard.Cid.Cid] = pin.Cid.Cid
			}
		}
	}
}

// addDecodable marks the pins complete whose blocks can all be decoded: coded shards with enough complete siblings,
// and builds that wait only for the repair of such shards. After an error a pin stays as it is.
func (g *Guard) addDecodable(ctx context.Context, pins []api.Pin, infos map[cid.Cid]copies.Reports) {
	pins = slices.DeleteFunc(slices.Clone(pins), func(pin api.Pin) bool { return infos[pin.Cid.Cid].HasCopy() })
	ask := statusquery.Over(g.deps.Cluster)
	rebuildable, _ := layout.Rebuildable(ctx, g.deps.Pinset, ask, pins)
	for _, pin := range pins {
		if rebuildable[pin.Cid] || layout.Of(pin).Decodable(ctx, g.deps.Pinset, ask) {
			infos[pin.Cid.Cid] = asComplete()
		}
	}
}

// unplaced returns the coded shards without a copy whose holders were removed, and for which repair has no spare peer.
// Nothing fetches them until a peer joins.
func (g *Guard) unplaced(ctx context.Context, pins []api.Pin, infos map[cid.Cid]copies.Reports) map[cid.Cid]bool {
	siblingsOf, toAsk := map[cid.Cid][]api.Pin{}, map[cid.Cid]api.Pin{}
	for _, pin := range pins {
		if reports := infos[pin.Cid.Cid]; reports.Remote == 0 || reports.HasCopy() || len(memberHolders(pin, reports)) > 0 {
			continue
		}
		for _, other := range siblings.Of(g.deps.Pinset, pin) {
			if len(other.Allocations) > 0 {
				siblingsOf[pin.Cid.Cid], toAsk[other.Cid.Cid] = append(siblingsOf[pin.Cid.Cid], other), other
			}
		}
	}
	answers, unplaced := map[cid.Cid]copies.Reports{}, map[cid.Cid]bool{}
	for batch := range slices.Chunk(slices.Collect(maps.Values(toAsk)), batchSize) {
		for _, info := range statusquery.Over(g.deps.Cluster).Holdings(ctx, batch...) {
			answers[info.Cid.Cid] = copies.In(info)
		}
	}
	for c, others := range siblingsOf {
		unplaced[c] = neededPeers(others, answers) == infos[c].Remote+infos[c].Total()
	}
	return unplaced
}

// neededPeers counts the members that repair cannot take from the shards of a stripe, leaving out the shards with a
// silent holder. It takes a peer from a shard with several holders only if one of them is complete.
func neededPeers(shards []api.Pin, infos map[cid.Cid]copies.Reports) int {
	needed := map[peer.ID]bool{}
	for _, shard := range shards {
		reports := infos[shard.Cid.Cid]
		if holders := memberHolders(shard, reports); reports.Unreachable == 0 && (len(holders) == 1 || !reports.HasCopy()) {
			for _, id := range holders {
				needed[id] = true
			}
		}
	}
	return len(needed)
}

// memberHolders returns the allocations of a pin without the removed peers.
func memberHolders(pin api.Pin, reports copies.Reports) []peer.ID {
	return slices.DeleteFunc(slices.Clone(pin.Allocations), func(id peer.ID) bool { return reports.Holder(id).State() == copies.Absent })
}

// statusWithShards asks the holders of the selected pins, and those of their shards.
func statusWithShards(ctx context.Context, cluster Cluster, pins []api.Pin, selected func(layout.Layout) bool) map[cid.Cid]api.GlobalPinInfo {
	infos := map[cid.Cid]api.GlobalPinInfo{}
	if pins = slices.DeleteFunc(slices.Clone(pins), func(pin api.Pin) bool { return !selected(layout.Of(pin)) }); len(pins) > 0 {
		for _, info := range statusquery.Over(cluster).Durability(ctx, pins...) {
			infos[info.Cid.Cid] = info
		}
	}
	return infos
}
