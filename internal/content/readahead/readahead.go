package readahead

import (
	"cmp"
	"context"
	"iter"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/node/contract"
)

const (
	// startAfter is how many blocks a read takes before it reads ahead, but see farAfter. Paths and short
	// ranges take fewer.
	startAfter = 48
	// period is how far a read looks ahead: as many blocks as arrived in about this time. A slow link or
	// client therefore gets next to nothing, and the block that it waits for has the link to itself.
	period = time.Second
	// windowBytes and windowBlocks limit the read-ahead among the children of one block.
	windowBytes  = 8 << 20
	windowBlocks = 256
	// requestsPerWindow is how many concurrent requests share a window. Each is a new stream, which
	// takes several round trips to reach its full rate.
	requestsPerWindow = 4
	// readBytes limits the blocks that are requested and not yet taken in one read, and budgetBytes in
	// all reads of a Budget.
	readBytes   = 2 * windowBytes
	budgetBytes = 64 << 20
)

// Budget bounds the memory of concurrent reads. A read that finds it used up continues without
// reading ahead. The zero value is ready to use.
type Budget struct{ used atomic.Int64 }

// Wrap returns a Reading that also requests the siblings that follow the wanted blocks. They are
// kept until they are wanted or ctx ends, which it must when the read is over.
func (b *Budget) Wrap(ctx context.Context, source contract.Reading) contract.Reading {
	r := &reader{source: source, budget: b, local: localOf(ctx), ahead: map[cid.Cid]*slot{}}
	r.start = func(batch map[cid.Cid]*slot, ids []cid.Cid, of *parent) { go r.prefetch(ctx, batch, ids, of) }
	context.AfterFunc(ctx, r.close)
	return r.read
}

// reader is the state of one read.
type reader struct {
	source contract.Reading
	budget *Budget
	local  *local                                                   // may be nil
	start  func(batch map[cid.Cid]*slot, ids []cid.Cid, of *parent) // runs prefetch in the background

	mu      sync.Mutex
	parents parents
	ahead   map[cid.Cid]*slot // nil after close
	held    int               // bytes reserved for ahead
	taken   int               // blocks yielded
	far     bool              // a request has waited farAfter for its first block

	// The blocks and bytes that arrived in about one period before recentAt. Counting them when they are
	// yielded would mistake a backlog for a fast link.
	recentBlocks, recentBytes float64
	recentAt                  time.Time
}

// slot is a block that was requested before it was wanted.
type slot struct {
	done     chan struct{}
	block    blocks.Block // valid once done is closed; nil if the request failed
	reserved int          // bytes; an estimate until the block arrives
}

func (r *reader) read(ctx context.Context, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
	return func(yield func(blocks.Block, error) bool) {
		of := r.begin(wanted)
		var rest []cid.Cid
		for _, id := range wanted {
			b := r.take(ctx, id)
			if ctx.Err() != nil { // a denylist may have ended the request, so b must not be yielded
				yield(nil, ctx.Err())
				return
			}
			if b == nil {
				rest = append(rest, id)
				continue
			}
			if r.record(b, of); !yield(b, nil) {
				return
			}
		}
		if len(rest) == 0 {
			return
		}
		began, waited := time.Now(), time.Duration(0)
		for b, err := range r.source(ctx, rest) {
			if err == nil {
				waited = cmp.Or(waited, time.Since(began))
				r.countArrival(b, waited)
				r.record(b, of)
			}
			if !yield(b, err) {
				return
			}
		}
	}
}

// begin moves the read's position to the wanted blocks. It returns their parent, or nil.
func (r *reader) begin(wanted []cid.Cid) *parent {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.local.handTo(r)
	of := r.parents.advance(wanted)
	r.extend(of)
	return of
}

// take waits for a block that was requested ahead. It returns nil if there is none.
func (r *reader) take(ctx context.Context, id cid.Cid) blocks.Block {
	r.mu.Lock()
	s := r.ahead[id]
	r.mu.Unlock()
	if s == nil {
		return nil
	}
	select {
	case <-s.done:
	case <-ctx.Done():
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.drop(id, s)
	return s.block
}

// record counts a block that is about to be yielded. of is its parent, or nil.
func (r *reader) record(b blocks.Block, of *parent) {
	var above cid.Cid
	if of != nil {
		above = of.id
	}
	asParent := parentOf(b, above)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.taken++
	if r.parents.add(asParent); of == nil {
		return
	}
	of.largest = max(of.largest, len(b.RawData()))
	of.taken, of.takenBytes = of.taken+1, of.takenBytes+len(b.RawData())
	r.extend(of)
}

// countArrival takes how long the request has waited for its first block, if that is known.
func (r *reader) countArrival(b blocks.Block, waited time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.far = r.far || waited >= farAfter
	r.decay()
	r.recentBlocks, r.recentBytes = r.recentBlocks+1, r.recentBytes+float64(len(b.RawData()))
}

func (r *reader) decay() {
	now := time.Now()
	left := math.Exp(-float64(now.Sub(r.recentAt)) / float64(period))
	r.recentBlocks, r.recentBytes, r.recentAt = r.recentBlocks*left, r.recentBytes*left, now
}

// request starts one request, and reports whether there was memory for it.
func (r *reader) request(links []cid.Cid, of *parent, estimate int) bool {
	if !r.reserve(len(links) * estimate) {
		return false
	}
	batch, ids := map[cid.Cid]*slot{}, []cid.Cid(nil)
	for _, id := range links {
		if r.ahead[id] != nil || id.Prefix().MhType == multihash.IDENTITY {
			r.reserve(-estimate)
			continue
		}
		s := &slot{done: make(chan struct{}), reserved: estimate}
		r.ahead[id], batch[id], ids = s, s, append(ids, id)
	}
	if len(ids) > 0 {
		r.start(batch, ids, of)
	}
	return true
}

// prefetch fills the slots of a batch. It reports no error: the reader requests a block that did
// not arrive again if it needs it.
func (r *reader) prefetch(ctx context.Context, batch map[cid.Cid]*slot, ids []cid.Cid, of *parent) {
	failed := false
	for b, err := range r.source(ctx, slices.Clone(ids)) {
		if failed = err != nil; failed {
			break
		}
		if r.countArrival(b, 0); !r.fill(batch[b.Cid()], b, of) {
			break
		}
		delete(batch, b.Cid())
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	of.failed = of.failed || failed
	for id, s := range batch {
		r.drop(id, s)
		close(s.done)
	}
}

// fill puts a block in its slot, unless it is larger than the estimate and there is no memory for it.
func (r *reader) fill(s *slot, b blocks.Block, of *parent) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	of.largest = max(of.largest, len(b.RawData()))
	if s != nil && r.ahead != nil && r.ahead[b.Cid()] != s { // skipped
		close(s.done)
		return true
	}
	if s == nil || !r.reserve(len(b.RawData())-s.reserved) {
		return false
	}
	s.block, s.reserved = b, len(b.RawData())
	close(s.done)
	return true
}

func (r *reader) drop(id cid.Cid, s *slot) {
	if r.ahead[id] == s {
		delete(r.ahead, id)
		r.reserve(-s.reserved)
	}
}

// reserve takes bytes from the limits, or returns them if bytes is negative. It fails after close.
func (r *reader) reserve(bytes int) bool {
	if r.ahead == nil || r.held+bytes > readBytes {
		return false
	}
	if r.budget.used.Add(int64(bytes)) > budgetBytes && bytes > 0 {
		r.budget.used.Add(-int64(bytes))
		return false
	}
	r.held += bytes
	return true
}

func (r *reader) close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reserve(-r.held)
	r.ahead = nil
}
