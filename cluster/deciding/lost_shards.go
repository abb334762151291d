package deciding

import (
	"context"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/transition"
	"github.com/holdfast-ipfs/holdfast/state"
)

// refetch returns the change with which a pin by CID fetches content whose shards are lost, or nil.
func (c *Decider) refetch(ctx context.Context, w *claimWrite) (*state.ShardingChange, error) {
	byCID := w.req.Revision == 0 && w.req.Shards == nil && len(w.req.Allocations) == 0 && w.claim.Options.Mode.MaxDepth() < 0
	if !byCID || !w.set.RecordsForms || w.set.Pin.Sharding == nil {
		return nil, nil
	}
	return c.nextForm(ctx, w, w.set.Pin, transition.Wanted{}, transition.PinAgain)
}

// hasFinalShards reports whether a pin is stored in shards, and no build or conversion is fetching its blocks.
func hasFinalShards(pin *api.Pin) bool {
	return pin.Sharding != nil && pin.Sharding.Target().State == api.ShardsStored
}

func (c *Decider) unreadable(ctx context.Context, pin api.Pin) bool {
	return c.batchUnreadable([]api.Pin{pin})(ctx, pin)
}

// batchUnreadable returns a placer.unreadable that asks about all of batch on first use.
func (c *Decider) batchUnreadable(batch []api.Pin) func(context.Context, api.Pin) bool {
	var lost map[string]bool // by layout
	return func(ctx context.Context, pin api.Pin) bool {
		if lost == nil {
			lost = map[string]bool{}
			sharded := slices.DeleteFunc(slices.Clone(batch), func(p api.Pin) bool { return !hasFinalShards(&p) })
			for _, info := range c.ask().Durability(ctx, sharded...) {
				if s := info.Sharding; s != nil {
					lost[s.Layout] = s.Unavailable > 0
				}
			}
		}
		return lost[pin.Sharding.Layout]
	}
}
