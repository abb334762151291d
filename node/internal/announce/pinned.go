package announce

import (
	"context"
	"iter"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"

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
	read := func(ctx context.Context, c cid.Cid) (blocks.Block, error) { return readStored(ctx, store, c) }
	return func(ctx context.Context) iter.Seq2[cid.Cid, error] {
		return func(yield func(cid.Cid, error) bool) {
			for pin, err := range store.Pins(ctx) {
				if err != nil {
					yield(cid.Undef, err)
					return
				}
				if pin.Recursive && pin.Cid.Type() != cid.Raw && !yieldBelow(ctx, read, dir, pin.Cid, yield) {
					return
				}
			}
		}
	}
}

// A readFunc returns a block whose links are to be followed, or nil for any other block that is present.
type readFunc func(context.Context, cid.Cid) (blocks.Block, error)

// yieldBelow lists the blocks of one pin up to its first error, and reports whether to continue with the next.
func yieldBelow(ctx context.Context, read readFunc, dir *scratch.Dir, root cid.Cid, yield func(cid.Cid, error) bool) bool {
	w, err := dag.NewWalk(root, -1)
	if err != nil {
		return yield(cid.Undef, err)
	}
	w.Scratch = dir
	defer w.Close()
	for c, more := w.Next(); more; c, more = w.Next() {
		b, err := read(ctx, c)
		if err == nil && b != nil {
			err = w.Visit(b)
		}
		switch {
		case ctx.Err() != nil:
			return yield(cid.Undef, ctx.Err())
		case blockrepo.IsMissing(err):
		case err != nil:
			return yield(cid.Undef, err)
		case c != root && !yield(c, nil):
			return false
		}
	}
	return true
}

// Store is the part of blockrepo.Store that a walk reads.
type Store interface {
	Get(context.Context, ds.Key) ([]byte, error)
	GetSize(context.Context, ds.Key) (int, error)
	IsLeaf(context.Context, ds.Key) bool
}

// readStored returns a block, or nil if its codec or the index shows that it has no links.
func readStored(ctx context.Context, store Store, c cid.Cid) (blocks.Block, error) {
	if b, inline := dag.Identity(c); inline {
		return b, nil
	}
	key := blockrepo.Key(c)
	if c.Type() == cid.Raw {
		_, err := store.GetSize(ctx, key)
		return nil, err
	}
	if c.Type() == cid.DagProtobuf && store.IsLeaf(ctx, key) {
		return nil, nil
	}
	data, err := store.Get(ctx, key)
	if err != nil {
		return nil, err
	}
	return blocks.NewBlockWithCid(data, c)
}
