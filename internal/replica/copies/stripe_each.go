package copies

import (
	"cmp"
	"context"
	"iter"
	"slices"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// stripeBatch is the most shards that EachStripe asks about at once.
const stripeBatch = 1024

// Layouts reads shards from the pinset.
type Layouts interface {
	Get(cid.Cid) (api.Pin, bool, error)
	Shards(layout string) iter.Seq2[api.Pin, error]
}

// EachStripe calls visit with every stripe of a layout, in memory that does not depend on their number.
func EachStripe(ctx context.Context, pinset Layouts, layout string, statusOf func([]api.Pin) []api.GlobalPinInfo, visit func(Stripe)) error {
	var batch []api.Stripe
	flush := func() error {
		stripes, err := OfStripes(batch, pinset.Get, statusOf)
		for _, stripe := range stripes {
			visit(stripe)
		}
		batch = batch[:0]
		return err
	}
	for shard, err := range pinset.Shards(layout) {
		if err == nil && shard.Stripe != nil && slices.Index(shard.Stripe.Shards, shard.Cid) == 0 {
			if batch = append(batch, *shard.Stripe); (len(batch)+1)*len(shard.Stripe.Shards) > stripeBatch {
				err = flush()
			}
		}
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
	}
	return flush()
}
