package asking

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// discountShards corrects the sum of the peers' reports, in which a shard is a pin, and content that is being
// converted has both forms.
func (c *Statuses) discountShards(ctx context.Context, usage *api.Usage) error {
	shards, all := c.state.ShardCount(), c.state.Size()
	if shards == 0 {
		return nil
	}
	pins, content := all-min(all, shards), &usage.Content
	usage.PinsLeftOut = min(usage.PinsLeftOut, pins)
	content.Pins = pins - usage.PinsLeftOut
	survey := shardSurvey{c: c}
	for pin, err := range c.state.ShardedPins() {
		if err == nil && !pin.RootOnly() && c.sizesOf(ctx, []api.Pin{pin})[0].Pins > 0 {
			err = survey.each(ctx, pin.Sharding.Layout, func(shard copies.Summary) {
				if shard.HasCopy() {
					content.Blocks -= min(content.Blocks, shard.Blocks)
					content.Bytes -= min(content.Bytes, shard.Size)
				}
			})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// addShardCopies adds the space that the shards of a layout take on each peer. at indexes usage.Peers by peer ID.
func (s *shardSurvey) addShardCopies(ctx context.Context, layout string, usage *api.Usage, at map[string]int) error {
	return s.each(ctx, layout, func(shard copies.Summary) {
		for _, holder := range shard.Holders() {
			switch i, member := at[holder.Peer]; {
			case member && holder.State() == copies.Unreachable:
				usage.Peers[i].Error = holder.Error
			case member && holder.Finished():
				one := api.Amount{Blocks: holder.Blocks, Bytes: holder.Bytes}
				usage.Peers[i].Copies, usage.Copies = usage.Peers[i].Copies.Plus(one), usage.Copies.Plus(one)
			}
		}
	})
}
