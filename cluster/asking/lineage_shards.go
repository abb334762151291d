package asking

import (
	"context"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// belowShards visits the blocks in this peer's wanted shards, each with the namespace's pin that it belongs to.
// Manifests do not record codecs, so the blocks have raw CIDs.
func (c *Lineage) belowShards(ctx context.Context, namespace string, wanted func(api.Pin) bool, visit func(root, raw cid.Cid) bool) error {
	if c.state.ShardCount() == 0 {
		return nil
	}
	for pin, err := range c.state.ShardedPins() {
		if err == nil && namespace != "" {
			pin, _, err = pinIn(c.state, namespace, pin.Cid.Cid)
		}
		if err != nil {
			return err
		}
		if !pin.Sharding.Complete() || pin.Mode.MaxDepth() >= 0 {
			continue
		}
		held := func(yield func(api.Pin, error) bool) {
			for shard, err := range c.state.Shards(pin.Sharding.Layout) {
				if (err != nil || shard.AllocatedTo(c.cfg.Self) && wanted(shard)) && !yield(shard, err) {
					return
				}
			}
		}
		more, root := true, asRaw(pin.Cid.Cid)
		err = c.node.Below(ctx, held, func(_, raw cid.Cid) bool {
			more = raw == root || visit(pin.Cid.Cid, raw)
			return more
		})
		if err != nil || !more {
			return err
		}
	}
	return nil
}

// searchShards visits the blocks in left that are in this peer's shards.
func (c *Lineage) searchShards(ctx context.Context, namespace string, left map[cid.Cid]bool, visit func(root, below cid.Cid) bool) error {
	if c.state.ShardCount() == 0 {
		return nil
	}
	sought := map[cid.Cid][]cid.Cid{}
	for one := range left {
		sought[asRaw(one)] = append(sought[asRaw(one)], one)
	}
	return c.belowShards(ctx, namespace, func(api.Pin) bool { return true }, func(root, raw cid.Cid) bool {
		for _, one := range sought[raw] {
			if !visit(root, one) {
				return false
			}
		}
		delete(sought, raw)
		return len(sought) > 0
	})
}

func asRaw(c cid.Cid) cid.Cid { return cid.NewCidV1(cid.Raw, c.Hash()) }
