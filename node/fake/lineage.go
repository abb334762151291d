package fake

import (
	"context"
	"iter"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/dag"
)

// Has reports for each CID whether its block is on the disk.
func (n *works) Has(ctx context.Context, cids []cid.Cid) ([]bool, error) {
	_, done, err := n.begin(ctx, "has", cid.Undef)
	if err != nil {
		return nil, err
	}
	defer done()
	has := make([]bool, len(cids))
	for i, c := range cids {
		if _, has[i], err = n.local(c); err != nil {
			return nil, err
		}
	}
	return has, nil
}

// Below behaves like that of the embedded node.
func (n *works) Below(ctx context.Context, roots iter.Seq2[api.Pin, error], visit func(root, below cid.Cid) bool) error {
	ctx, done, err := n.begin(ctx, "below", cid.Undef)
	if err != nil {
		return err
	}
	defer done()
	read := func(_ context.Context, c cid.Cid) (blocks.Block, error) {
		b, _, err := n.local(c)
		return b, err
	}
	descent := dag.Descent{Read: read, Size: func(ctx context.Context, c cid.Cid) (int, error) {
		b, err := read(ctx, c)
		if err != nil || b == nil {
			return -1, err
		}
		return len(b.RawData()), nil
	}}
	for pin, err := range roots {
		if err != nil {
			return err
		}
		more, err := descent.Below(ctx, pin.Cid.Cid, pin.Mode.MaxDepth(), func(c cid.Cid) bool { return visit(pin.Cid.Cid, c) })
		if err != nil || !more {
			return withCause(ctx, err)
		}
	}
	return nil
}

// Files returns cid.Undef: a fake node has no MFS.
func (n *works) Files(context.Context) (cid.Cid, error) { return cid.Undef, nil }

// FilesChanged returns a channel that never receives.
func (n *works) FilesChanged() <-chan struct{} { return nil }
