package asking

import (
	"context"
	"slices"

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
		more, root := true, asRaw(pin.Cid.Cid)
		for shard, err := range c.state.Shards(pin.Sharding.Layout) {
			if err == nil && shard.AllocatedTo(c.cfg.Self) && wanted(shard) {
				err = c.belowShard(ctx, shard, func(_, raw cid.Cid) bool {
					more = raw == root || visit(pin.Cid.Cid, raw)
					return more
				})
			}
			if err != nil || !more {
				return err
			}
		}
	}
	return nil
}

// belowShard visits the blocks of the content that a local shard lists. The head of a coded shard links its own
// manifest and then those of the next shards, whose blocks are visited if their holders are down.
func (c *Lineage) belowShard(ctx context.Context, shard api.Pin, visit func(manifest, raw cid.Cid) bool) error {
	if shard.Stripe == nil {
		return c.linksOf(ctx, []cid.Cid{shard.Cid.Cid}, visit)
	}
	var manifests []cid.Cid
	stripe, live := shard.Stripe, c.reachableMembers()
	position := slices.Index(stripe.Shards, shard.Cid)
	err := c.linksOf(ctx, []cid.Cid{shard.Cid.Cid}, func(_, kept cid.Cid) bool {
		if position < stripe.Erasure.Data() {
			other, _, _ := c.state.Get(stripe.Shards[position].Cid) // after an error it has no holders
			if other.Cid == shard.Cid || len(other.Allocations) != 1 || !slices.Contains(live, other.Allocations[0]) {
				manifests = append(manifests, cid.NewCidV1(cid.DagCBOR, kept.Hash()))
			}
		}
		position = (position + 1) % len(stripe.Shards)
		return true
	})
	if err != nil {
		return err
	}
	return c.linksOf(ctx, manifests, visit)
}

// linksOf visits the links of local blocks, in order.
func (c *Lineage) linksOf(ctx context.Context, blocks []cid.Cid, visit func(block, link cid.Cid) bool) error {
	mode, err := api.ModeOfDepth(1)
	return c.node.Below(ctx, func(yield func(api.Pin, error) bool) {
		for _, block := range blocks {
			if !yield(api.Pin{Cid: api.NewCid(block), PinOptions: api.PinOptions{Mode: mode}}, err) {
				return
			}
		}
	}, visit)
}

// searchShards visits the blocks in left that are in this peer's shards. While a member is down, it also looks
// for the absent ones, which a coded shard may list.
func (c *Lineage) searchShards(ctx context.Context, namespace string, left map[cid.Cid]bool, absent []cid.Cid,
	visit func(root, below cid.Cid) bool) error {
	if c.state.ShardCount() == 0 {
		return nil
	}
	if len(c.reachableMembers()) < len(c.peers.Members()) {
		for _, one := range absent {
			left[one] = true
		}
	}
	if len(left) == 0 {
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
