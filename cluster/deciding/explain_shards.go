package deciding

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// explainShards adapts the explanation of a sharded pin or of a shard.
func (c *Decider) explainShards(ctx context.Context, e *api.Explanation, shards *api.ShardStatus) error {
	if shards != nil {
		domains, err := c.describeDomains(ctx, e, shards)
		if err != nil {
			return err
		}
		e.Summary = copies.DescribeShards(*shards) + domains + "; " + e.Summary
	}
	for i, p := range e.Peers {
		switch {
		case !e.Pin.RootOnly():
		case p.Status.Trusted() == api.StatusPinned:
			e.Peers[i].Does = "has the root block, and reads the others from the shards"
		case p.Status.Status == api.StatusRemote:
			e.Peers[i].Does = "may hold shards; other peers hold the root"
		case e.Pin.Sharding.Complete() && p.Status.Error != "":
			e.Peers[i].Does = "reports " + p.Status.Status.String() + ": " + p.Status.Error
		}
	}
	if !e.Pin.IsShard() {
		return nil
	}
	if e.Pin.Stripe != nil {
		if err := c.explainStripe(ctx, e); err != nil {
			return err
		}
	}
	owner := "an add in progress or a removed pin"
	pin, exists, err := c.deps.State.PinOfLayout(e.Pin.ShardOf)
	if exists {
		owner = pin.Cid.String()
	}
	e.Summary = "a shard of " + owner + "; " + e.Summary
	return err
}
