package remote

import (
	"context"

	"github.com/ipfs/go-cid"
	"golang.org/x/sync/errgroup"
)

// Kept reports for each CID whether the node has pinned it for the cluster.
func (n *Node) Kept(ctx context.Context, cids []cid.Cid) ([]bool, error) {
	ctx, done, err := n.begin(ctx, "look up pins")
	if err != nil {
		return nil, err
	}
	defer done()
	names, err := n.pinNames(ctx, cids)
	if err != nil {
		return nil, withCause(ctx, err)
	}
	kept := make([]bool, len(cids))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxConcurrent)
	for i, c := range cids {
		if kept[i] = names[c] == clusterPinName; kept[i] {
			continue
		}
		group.Go(func() error {
			root, err := n.pinnedWrapper(ctx, c)
			kept[i] = root.Defined()
			return withCause(ctx, err)
		})
	}
	return kept, group.Wait()
}

// pinnedWrapper returns the wrapper (see wrapperOf) through which the node pins c, or cid.Undef if
// there is none.
func (n *Node) pinnedWrapper(ctx context.Context, c cid.Cid) (cid.Cid, error) {
	for _, to := range []cid.Cid{c, asRaw(c)} {
		root, err := wrapperOf(to)
		if err != nil {
			continue // c cannot be wrapped
		}
		names, err := n.pinNames(ctx, []cid.Cid{root})
		if err != nil {
			return cid.Undef, err
		}
		if _, pinned := names[root]; pinned {
			return root, nil
		}
	}
	return cid.Undef, nil
}

// Pinned reports whether the node has pinned c for the cluster.
func (n *Node) Pinned(ctx context.Context, c cid.Cid) (bool, error) {
	if !c.Defined() {
		return false, errUndefined
	}
	kept, err := n.Kept(ctx, []cid.Cid{c})
	return err == nil && kept[0], err
}
