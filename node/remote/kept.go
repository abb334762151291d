package remote

import (
	"context"

	"github.com/ipfs/go-cid"
	"golang.org/x/sync/errgroup"
)

// Kept reports for each CID whether the node has pinned it for the cluster.
func (p *pinning) Kept(ctx context.Context, cids []cid.Cid) ([]bool, error) {
	ctx, done, err := p.begin(ctx, "look up pins")
	if err != nil {
		return nil, err
	}
	defer done()
	names, err := p.pinNames(ctx, cids)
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
			root, err := p.pinnedWrapper(ctx, c)
			kept[i] = root.Defined()
			return withCause(ctx, err)
		})
	}
	return kept, group.Wait()
}

// rootOf returns the root under which the node has pinned c for the cluster, or cid.Undef.
func (p *pinning) rootOf(ctx context.Context, c cid.Cid) (cid.Cid, error) {
	names, err := p.pinNames(ctx, []cid.Cid{c})
	if err != nil || names[c] == clusterPinName {
		return c, err
	}
	return p.pinnedWrapper(ctx, c)
}

// pinnedWrapper returns the pinned wrapper of c, or cid.Undef.
func (p *pinning) pinnedWrapper(ctx context.Context, c cid.Cid) (cid.Cid, error) {
	for _, to := range []cid.Cid{c, asRaw(c)} {
		root, err := wrapperOf(to)
		if err != nil {
			continue // c cannot be wrapped
		}
		names, err := p.pinNames(ctx, []cid.Cid{root})
		if err != nil {
			return cid.Undef, err
		}
		if _, pinned := names[root]; pinned {
			return root, nil
		}
	}
	return cid.Undef, nil
}

// Pinned is Kept for one CID.
func (p *pinning) Pinned(ctx context.Context, c cid.Cid) (bool, error) {
	if !c.Defined() {
		return false, errUndefined
	}
	kept, err := p.Kept(ctx, []cid.Cid{c})
	return err == nil && kept[0], err
}
