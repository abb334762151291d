package readahead

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

// maxLocalBytes limits the local blocks that a read keeps undecoded.
const maxLocalBytes = 256 << 10

// local is what a read has found in the local store. Most reads find everything there, so the blocks are
// decoded only once another one is missing.
type local struct {
	whole atomic.Bool // see ReadsWhole

	mu      sync.Mutex
	parents []blocks.Block // oldest first
	bytes   int
	reader  *reader // nil until a block is missing
}

type localKey struct{}

// WithLocal returns the context for Wrap and NoteLocal in a read of a DAG that may be partly local, as a sharded one is.
func WithLocal(ctx context.Context) context.Context {
	return context.WithValue(ctx, localKey{}, new(local))
}

func localOf(ctx context.Context) *local {
	l, _ := ctx.Value(localKey{}).(*local)
	return l
}

// ReadsWhole tells the read in ctx, if any, that it goes through an entire tree, as for an archive.
func ReadsWhole(ctx context.Context) {
	if l := localOf(ctx); l != nil {
		l.whole.Store(true)
	}
}

// NoteLocal tells the read in ctx, if any, of a block that it has taken from the local store.
func NoteLocal(ctx context.Context, b blocks.Block) {
	l := localOf(ctx)
	if l == nil {
		return
	}
	l.mu.Lock()
	if b.Cid().Type() == cid.DagProtobuf && !dag.IsLeaf(b) {
		l.parents, l.bytes = append(l.parents, b), l.bytes+len(b.RawData())
		for l.bytes > maxLocalBytes || len(l.parents) > maxParents {
			l.bytes -= len(l.parents[0].RawData())
			l.parents = slices.Delete(l.parents, 0, 1)
		}
	}
	r := l.reader
	l.mu.Unlock()
	if r != nil {
		r.skip(b.Cid())
	}
}

// handTo passes the parents to r, whose lock is held. l may be nil.
func (l *local) handTo(r *reader) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, b := range l.parents {
		r.parents.add(parentOf(b, cid.Undef))
	}
	l.parents, l.bytes, l.reader = nil, 0, r
}

// skip forgets a block that will not be wanted. A failed request may have been for it, because no other
// peer need have a local block.
func (r *reader) skip(id cid.Cid) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.ahead[id]; s != nil {
		r.drop(id, s)
	}
	for _, of := range r.parents {
		of.failed = of.failed && !slices.Contains(of.links, id)
	}
}
