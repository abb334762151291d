package node

import (
	"context"
	"errors"
	"fmt"

	pinner "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/dag"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// Kept reports for each CID whether the cluster has pinned it on this node. It is cheap and reads no
// blocks.
func (n *Node) Kept(ctx context.Context, cids []cid.Cid) ([]bool, error) {
	o, ctx, done, err := n.begin(ctx, "look up pins")
	if err != nil {
		return nil, err
	}
	defer done()
	kept := make([]bool, len(cids))
	for i, c := range cids {
		var recorded bool
		recorded, kept[i], err = o.pinState(ctx, c)
		if err == nil && recorded && !kept[i] { // a batch may be replacing Kubo's pin
			n.pinMu.Lock()
			_, kept[i], err = o.pinState(ctx, c)
			n.pinMu.Unlock()
		}
		if err != nil {
			return nil, fmt.Errorf("look up pin %s: %w", c, withCause(ctx, err))
		}
	}
	return kept, nil
}

// pinState reports whether c has a cluster pin record, and whether the pin is still in effect. Kubo
// does not update the records when it is run on the repository: 'ipfs pin rm' removes only its own
// pin, and 'ipfs repo gc' removes the blocks of a depth-limited pin, for which Kubo has no pin.
func (o *openNode) pinState(ctx context.Context, c cid.Cid) (recorded, kept bool, err error) {
	record, err := o.store.Get(ctx, recordKey(c))
	if errors.Is(err, ds.ErrNotFound) {
		return false, false, nil
	}
	if err != nil {
		return false, false, err
	}
	mode := modeOf(record)
	if mode.MaxDepth() > 0 {
		if _, inline := dag.Identity(c); inline || dag.Nothing(c) {
			return true, true, nil
		}
		has, err := o.store.Datastore.Has(ctx, blockrepo.Key(c))
		return true, has || err != nil, nil // Check reports an unreadable root
	}
	kept, err = o.pinnedAs(ctx, c, pinner.Recursive)
	if err == nil && !kept && mode == api.ModeDirect {
		kept, err = o.pinnedAs(ctx, c, pinner.Direct)
	}
	return true, kept, err
}

func (o *openNode) pinnedAs(ctx context.Context, c cid.Cid, mode pinner.Mode) (bool, error) {
	found, err := o.core.Pinning.CheckIfPinnedWithType(ctx, mode, false, c)
	return len(found) == 1 && found[0].Pinned(), err
}
