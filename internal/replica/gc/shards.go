package gc

import (
	"context"
	"slices"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/statusquery"
	"github.com/holdfast-ipfs/holdfast/internal/shard/owner"
	"github.com/holdfast-ipfs/holdfast/internal/shard/siblings"
)

// isShardWithoutPin reports whether pin is a shard that an add has just written, or that has outlasted its pin.
// It depends on no unpinned content, and nobody could unpin it.
func (g *Guard) isShardWithoutPin(pin api.Pin) bool {
	return pin.IsShard() && owner.Of(g.deps.Pinset, pin).IsShard()
}

// addDecodable marks the pins complete whose blocks can all be decoded: coded shards with enough complete siblings,
// and builds that wait only for the repair of such shards. After an error a pin stays as it is.
func (g *Guard) addDecodable(ctx context.Context, pins []api.Pin, infos map[cid.Cid]copies.Reports) {
	pins = slices.DeleteFunc(slices.Clone(pins), func(pin api.Pin) bool { return infos[pin.Cid.Cid].HasCopy() })
	rebuildable, _ := siblings.Rebuildable(ctx, g.deps.Pinset, statusquery.Over(g.deps.Cluster), pins)
	for _, pin := range pins {
		if rebuildable[pin.Cid] || g.isDecodable(ctx, pin.Sharding) {
			infos[pin.Cid.Cid] = asComplete()
		}
	}
}

// isDecodable reports whether all stripes of a layout exist and can be read. layout may be nil.
func (g *Guard) isDecodable(ctx context.Context, layout *api.Sharding) bool {
	if layout == nil || layout.Erasure == "" || layout.Shards == 0 {
		return false
	}
	statusOf := func(shards []api.Pin) []api.GlobalPinInfo {
		return statusquery.Over(g.deps.Cluster).Holdings(ctx, shards...)
	}
	found, readable := uint64(0), true
	err := copies.EachStripe(ctx, g.deps.Pinset, layout.Layout, statusOf, func(s copies.Stripe) {
		found, readable = found+uint64(len(s.Shards)), readable && s.Survives() >= 0
	})
	return err == nil && readable && found >= layout.Shards
}
