package gc

import (
	"context"
	"fmt"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// maxSpareWatches limits the blocks that a run watches for pins which the Guard does not track, such as those of
// a single block or with too few copies. Each takes about 200 bytes.
const maxSpareWatches = 65_536

// Watch makes the running GC keep the local blocks of a pin from the time that an absent block is stored.
type Watch func(ctx context.Context, block cid.Cid, pin api.Pin) error

// arrivals tells the node of the DAGs that the first listing leaves out because a block is absent, since no later
// listing has them (INV-SOURCE). Keeping them at once would stop GC at a lost block, which nothing repairs here.
type arrivals struct {
	watch      Watch
	incomplete map[cid.Cid]bool // pins that are always watched
	spare      int              // watches left for the others
}

// await has the node keep a source from when the absent block arrives.
func (a *arrivals) await(ctx context.Context, absent cid.Cid, one source) error {
	if a.watch == nil {
		return nil
	}
	if !a.incomplete[one.pin.Cid.Cid] {
		if a.spare == 0 {
			return nil
		}
		a.spare--
	}
	if err := a.watch(ctx, absent, one.blocks); err != nil {
		return fmt.Errorf("watch for block %s of pin %s: %w", absent, one.pin.Cid, err)
	}
	return nil
}
