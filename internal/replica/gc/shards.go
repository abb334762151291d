package gc

import (
	"context"
	"slices"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/statusquery"
	"github.com/holdfast-ipfs/holdfast/internal/shard/owner"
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
