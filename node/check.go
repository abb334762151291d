package node

import (
	"context"
	"iter"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/dag"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// looking at what lies here, which changes nothing and asks nobody else.
type looking struct {
	*operations
	descents chan struct{} // has room for those that may go on at a time
}

// maxDescents bounds the memory of all.
const maxDescents = 3

func newLooking(at *operations) looking {
	return looking{operations: at, descents: make(chan struct{}, maxDescents)}
}

// Check looks at so many blocks, or reads so many bytes, between two calls of pace.
const (
	checkStep  = 64
	checkBytes = 1 << 20
)

// lookFurther is how many blocks Check looks at behind the first one that is missing: the large
// blocks of a pack, which one hole in a disk may have hit.
const lookFurther = 256

// lookFurtherFor is how long that may take: who looks is not told of the first one before, and a
// disk that dies takes seconds for a read.
const lookFurtherFor = time.Second

// Check walks what a pin keeps, reading every block, and asks nobody for it. It
// returns the first block that is not in the local store, or is damaged there,
// or the undefined CID if all are well. What a pin of ours lacks is damage from then on: that
// block, and what is missing soon behind it. Of the first from blocks, in the order of the
// walk, it reads only those that have links: they were read before. pace, which may be
// nil, is told how many others and their bytes were read since its last call, and may
// wait; its error ends the walk.
func (n *looking) Check(ctx context.Context, pin api.Pin, from uint64, pace func(ctx context.Context, blocks int, bytes uint64) error) (missing cid.Cid, err error) {
	w, err := dag.NewWalk(pin.Cid.Cid, pin.Mode.MaxDepth())
	if err != nil {
		return cid.Undef, err
	}
	o, ctx, done, err := n.begin(ctx, "check "+pin.Cid.String())
	if err != nil {
		return cid.Undef, err
	}
	defer done()
	told := steps{pace: pace, from: from}
	for {
		c, more := w.Next()
		if err := told.take(ctx, w, !more); err != nil {
			return cid.Undef, ended(ctx, err)
		}
		if !more {
			return cid.Undef, nil
		}
		visit := o.visitWhole
		if blocks, _ := w.Progress(); blocks < from {
			visit = o.visitLocal
		}
		local, err := visit(ctx, w, c)
		if err != nil {
			return cid.Undef, err
		}
		if !local {
			return c, o.lackMore(ctx, pin, w, c)
		}
	}
}

// lackMore is lacks for a block and those that are missing soon behind it in the walk, so that one
// fetch mends them all.
func (o *opened) lackMore(ctx context.Context, pin api.Pin, w *dag.Walk, c cid.Cid) error {
	if err := o.lacks(ctx, pin, c); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, lookFurtherFor)
	defer cancel()
	for range lookFurther {
		c, more := w.Next()
		if !more || ctx.Err() != nil {
			break
		}
		local, err := o.visitWhole(ctx, w, c)
		if err == nil && !local {
			err = o.lacks(ctx, pin, c)
		}
		if err != nil {
			break // what else is wrong is met again when this is mended
		}
	}
	return nil
}

// lacks records that a block is gone that a pin keeps, if it is pinned by us: other pins may
// need it, too.
func (o *opened) lacks(ctx context.Context, pin api.Pin, c cid.Cid) error {
	kept, err := o.keeps(ctx, pin.Cid.Cid, pin.Mode)
	if err == nil && kept {
		err = o.damage.Hole(ctx, blockrepo.Key(c))
	}
	if err != nil {
		return ended(ctx, err)
	}
	return nil
}

// steps tell a pace how far a walk is, every now and then.
type steps struct {
	pace          func(ctx context.Context, blocks int, bytes uint64) error
	from          uint64 // the first blocks of which nothing is told
	blocks, bytes uint64 // told of
	looks         int    // since then
}

// take is called before each block, and at the end.
func (s *steps) take(ctx context.Context, w *dag.Walk, last bool) error {
	blocks, bytes := w.Progress()
	if blocks <= s.from {
		s.blocks, s.bytes = blocks, bytes
	}
	if s.looks++; ctx.Err() != nil || !last && s.looks < checkStep && bytes-s.bytes < checkBytes {
		return ctx.Err()
	}
	read, size := blocks-s.blocks, bytes-s.bytes
	s.blocks, s.bytes, s.looks = blocks, bytes, 0
	if s.pace == nil {
		return nil
	}
	return s.pace(ctx, int(read), size)
}

// Complete is Check without a pace.
func (n *looking) Complete(ctx context.Context, pin api.Pin) (complete bool, missing cid.Cid, err error) {
	missing, err = n.Check(ctx, pin, 0, nil)
	return err == nil && !missing.Defined(), missing, err
}

// Has says which of some blocks are here. It does not read them.
func (n *looking) Has(ctx context.Context, cids []cid.Cid) ([]bool, error) {
	o, ctx, done, err := n.begin(ctx, "look for blocks")
	if err != nil {
		return nil, err
	}
	defer done()
	has := make([]bool, len(cids))
	for i, c := range cids {
		size, err := o.sizeOf(ctx, c)
		if err != nil {
			return nil, ended(ctx, err)
		}
		has[i] = size >= 0
	}
	return has, nil
}

// Below calls visit with what some pins keep below their roots, as far as it is here, until that
// returns false. What is linked more than once may come more than once.
func (n *looking) Below(ctx context.Context, roots iter.Seq2[api.Pin, error], visit func(root, below cid.Cid) bool) error {
	o, ctx, done, err := n.begin(ctx, "look below pins")
	if err != nil {
		return err
	}
	defer done()
	select {
	case n.descents <- struct{}{}:
		defer func() { <-n.descents }()
	case <-ctx.Done():
		return ended(ctx, ctx.Err())
	}
	descent := dag.Descent{Read: o.readLocal, Size: o.sizeOf}
	for pin, err := range roots {
		if err != nil {
			return err
		}
		more, err := descent.Below(ctx, pin.Cid.Cid, pin.Mode.MaxDepth(), func(c cid.Cid) bool { return visit(pin.Cid.Cid, c) })
		if err != nil || !more {
			return ended(ctx, err)
		}
	}
	return nil
}

// sizeOf is the size of a block, negative if it is not here.
func (o *opened) sizeOf(ctx context.Context, c cid.Cid) (int, error) {
	if b, ok := dag.Identity(c); ok {
		return len(b.RawData()), nil
	}
	size, err := o.store.GetSize(ctx, blockrepo.Key(c))
	if blockrepo.IsMissing(err) {
		return -1, nil
	}
	return size, err
}

// readLocal is read that returns nil for a block that is not here.
func (o *opened) readLocal(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	b, err := o.read(ctx, c)
	if blockrepo.IsMissing(err) {
		return nil, nil
	}
	return b, err
}
