package announce

import (
	"context"
	"iter"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/storage/scratch"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// Roots lists the roots of Kubo's pins.
func Roots(store *blockrepo.Store) Source {
	return func(ctx context.Context) iter.Seq2[cid.Cid, error] {
		return func(yield func(cid.Cid, error) bool) {
			for pin, err := range store.Pins(ctx) {
				if !yield(pin.Cid, err) {
					return
				}
			}
		}
	}
}

// BelowRoots lists the stored blocks below the roots of Kubo's recursive pins, once for each pin.
func BelowRoots(store *blockrepo.Store, dir *scratch.Dir) Source {
	return func(ctx context.Context) iter.Seq2[cid.Cid, error] {
		return func(yield func(cid.Cid, error) bool) {
			for pin, err := range store.Pins(ctx) {
				if err != nil {
					yield(cid.Undef, err)
					return
				}
				if pin.Recursive && pin.Cid.Type() != cid.Raw && !yieldBelow(ctx, store, dir, pin.Cid, yield) {
					return
				}
			}
		}
	}
}

// yieldBelow lists the blocks of one pin up to its first error, and reports whether to continue with the next.
func yieldBelow(ctx context.Context, store *blockrepo.Store, dir *scratch.Dir, root cid.Cid, yield func(cid.Cid, error) bool) bool {
	w, err := dag.NewWalk(root, -1)
	if err != nil {
		return yield(cid.Undef, err)
	}
	w.Scratch = dir
	defer w.Close()
	for c, more := w.Next(); more; c, more = w.Next() {
		switch err := visitStored(ctx, store, w, c); {
		case blockrepo.IsMissing(err):
		case err != nil:
			return yield(cid.Undef, err)
		case c != root && !yield(c, nil):
			return false
		}
	}
	return true
}

// visitStored passes a block to w, unless the index shows that it has no links.
func visitStored(ctx context.Context, store *blockrepo.Store, w *dag.Walk, c cid.Cid) error {
	if b, inline := dag.Identity(c); inline {
		return w.Visit(b)
	}
	key := blockrepo.Key(c)
	if !w.NeedsContent(c) {
		_, err := store.GetSize(ctx, key)
		return err
	}
	if c.Type() == cid.DagProtobuf && store.IsLeaf(ctx, key) {
		return nil
	}
	data, err := store.Get(ctx, key)
	if err != nil {
		return err
	}
	b, err := blocks.NewBlockWithCid(data, c)
	if err != nil {
		return err
	}
	return w.Visit(b)
}
