package asking

import (
	"cmp"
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
	survey := shardSurvey{c: c}
	for pin, err := range c.state.ShardedPins() {
		if err == nil {
			err = survey.discount(ctx, pin, usage)
		}
		if err != nil {
			return err
		}
	}
	pins := all - min(all, shards)
	usage.PinsLeftOut = min(usage.PinsLeftOut, pins)
	usage.Content.Pins = pins - usage.PinsLeftOut
	return nil
}

// discount makes the content of a sharded pin count once, and without parity.
func (s *shardSurvey) discount(ctx context.Context, pin api.Pin, usage *api.Usage) (err error) {
	layouts, content := layoutsOf(pin), &usage.Content
	switch {
	case !pin.RootOnly() && s.c.sizesOf(ctx, []api.Pin{pin})[0].Pins > 0: // a whole copy was counted
	case pin.Sharding.Erasure != "":
		*content = content.Plus(api.Amount{Blocks: pin.Sharding.Blocks, Bytes: pin.Sharding.Bytes})
	default:
		layouts = layouts[1:]
	}
	for _, layout := range layouts {
		err = cmp.Or(err, s.each(ctx, layout, func(shard copies.Summary) {
			if shard.Any(copies.Holder.Finished) {
				content.Blocks -= min(content.Blocks, shard.Blocks)
				content.Bytes -= min(content.Bytes, shard.Bytes)
			} else {
				usage.PinsLeftOut -= min(usage.PinsLeftOut, 1)
			}
		}))
	}
	return err
}

// addShardCopies adds the space that the shards of a pin take on each peer. at indexes usage.Peers by peer ID.
func (s *shardSurvey) addShardCopies(ctx context.Context, pin api.Pin, usage *api.Usage, at map[string]int) (err error) {
	add := func(shard copies.Summary) {
		for _, holder := range shard.Holders() {
			switch i, member := at[holder.Peer]; {
			case member && holder.State() == copies.Unreachable:
				usage.Peers[i].Error = holder.Error
			case member && holder.Finished():
				one := api.Amount{Blocks: holder.Blocks, Bytes: holder.Bytes}
				usage.Peers[i].Copies, usage.Copies = usage.Peers[i].Copies.Plus(one), usage.Copies.Plus(one)
			}
		}
	}
	for _, layout := range layoutsOf(pin) {
		err = cmp.Or(err, s.each(ctx, layout, add))
	}
	return err
}
