package dag

import (
	"encoding/binary"
	"fmt"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/share"
	"github.com/holdfast-ipfs/holdfast/internal/storage/scratch"
)

// Memory limits of a walk. Pinned content is untrusted: a chain of nodes with many links each could
// otherwise exhaust the memory of every holder.
const (
	// stackLimit caps the bytes of pending CIDs: about seven million links of 40 bytes. Growing the
	// stack briefly takes up to 2.25 times as much.
	stackLimit = 256 << 20
	// seenLimit caps the non-raw blocks of a walk without Scratch. With 256 KiB chunks that is 4 TiB with dag-pb
	// leaves, or 174 times as much with raw leaves.
	seenLimit = 16 << 20
	// leafLimit caps the raw blocks that a walk remembers: 256 GiB of default chunks, in under 50 MB.
	leafLimit = 1 << 20
)

// Walk is a DAG traversal whose blocks may be visited in any order. It holds the pending CIDs,
// depth first to keep them few, and the blocks already seen, so each block counts once. Only a raw
// block that first appears after leafLimit others is visited and counted for each of its parents.
//
// A depth-limited walk may return an inner block again after finding a shorter path to it, and then
// continues deeper from there. It counts the block once.
type Walk struct {
	// Decoders, if not nil, is a semaphore that limits how many walks decode a large block at once.
	Decoders chan struct{}
	// Pending, if not nil, pays for the pending links and the seen blocks beyond freeMemory bytes.
	Pending *share.Lease
	paid    int
	// Scratch, if not nil, takes the seen blocks of a large DAG. The caller must then call Close, and check Err before
	// it relies on the end of the walk.
	Scratch *scratch.Dir

	root   cid.Cid
	levels uint8    // levels to visit, counting the root; AllLevels if unlimited
	stack  []byte   // per entry: the CID, its levels (depth-limited walks only), the CID's length as a uint32
	seen   LevelSet // non-raw blocks already returned, with their levels in a depth-limited walk
	leaves Set      // raw blocks already returned
	base   *Base    // DAG whose shared subtrees are skipped; unlimited walks only; may be nil
	blocks uint64
	bytes  uint64

	choose func(parent blocks.Block, links []cid.Cid) []cid.Cid // returns the links to follow; may be nil

	stackLimit, seenLimit, leafLimit int
}

// NewWalk returns a walk down to depth levels below root; -1 means unlimited. It fails with
// api.CodeInvalid if root is undefined or malformed, or if its links are needed and its codec is
// unsupported.
func NewWalk(root cid.Cid, depth int) (*Walk, error) {
	if !root.Defined() {
		return nil, api.Errorf(api.CodeInvalid, "the pin has no CID")
	}
	if _, err := cid.Cast(root.Bytes()); err != nil {
		return nil, api.Errorf(api.CodeInvalid, "the pin has an invalid CID: %w", err)
	}
	w := &Walk{root: root, levels: LevelsOf(depth), stackLimit: stackLimit, seenLimit: seenLimit, leafLimit: leafLimit}
	if w.levels != 1 {
		if err := CheckCodec(root); err != nil {
			return nil, err
		}
	}
	w.push(root, w.levels)
	return w, nil
}

func (w *Walk) push(c cid.Cid, levels uint8) {
	text := c.KeyString()
	w.stack = append(w.stack, text...)
	if w.levels != AllLevels {
		w.stack = append(w.stack, levels)
	}
	w.stack = binary.BigEndian.AppendUint32(w.stack, uint32(len(text)))
}

func (w *Walk) pop() (c cid.Cid, levels uint8) {
	end := len(w.stack) - 4
	size := int(binary.BigEndian.Uint32(w.stack[end:]))
	if w.levels != AllLevels {
		end--
		levels = w.stack[end]
	}
	c, err := cid.Cast(w.stack[end-size : end])
	if err != nil {
		panic(err) // push stored a valid CID
	}
	w.stack = w.stack[:end-size]
	return c, levels
}

// Progress returns the number and total size of the blocks visited so far.
func (w *Walk) Progress() (blocks, bytes uint64) { return w.blocks, w.bytes }

// Next returns the next CID to visit. It reports false if none is pending; Visit may add more.
func (w *Walk) Next() (cid.Cid, bool) { return w.NextSince(0) }

// Mark separates the CIDs that are pending from those that later visits add. It is valid until Next is called.
func (w *Walk) Mark() int { return len(w.stack) }

// Peek returns up to n of the CIDs that NextSince considers next. Some may have been seen already.
func (w *Walk) Peek(mark, n int) (next []cid.Cid) {
	for rest := (Walk{stack: w.stack, levels: w.levels}); len(rest.stack) > mark && len(next) < n; {
		c, _ := rest.pop()
		next = append(next, c)
	}
	return next
}

// NextSince is Next for the CIDs that were added after Mark returned mark.
func (w *Walk) NextSince(mark int) (cid.Cid, bool) {
	for len(w.stack) > mark {
		c, levels := w.pop()
		if w.base != nil && w.base.shared.Has(c) {
			continue
		}
		if w.markSeen(c, levels) {
			return c, true
		}
	}
	return cid.Undef, false
}

// markSeen records a block, and reports whether it needs a visit.
func (w *Walk) markSeen(c cid.Cid, levels uint8) bool {
	if c.Type() == cid.Raw {
		if w.leaves.Len() >= w.leafLimit {
			return !w.leaves.Has(c)
		}
		return c == w.root || w.leaves.Visit(c) // a pin of one block needs no set
	}
	if w.levels == AllLevels {
		levels = 1 // every path needs the same
	}
	w.seen.spill(w.Scratch)
	return w.seen.Request(c, levels)
}

// Err reports a failure of Scratch. Blocks may then have been counted twice, and Visit fails.
func (w *Walk) Err() error {
	err := w.seen.table.Err()
	if err != nil && (api.CodeOf(err) == api.CodeTooLarge || api.CodeOf(err) == api.CodeRateLimited) { // as in pay
		return api.Errorf(api.CodeUnavailable, "record the visited blocks of this DAG: %v", err)
	}
	return err
}

// Close removes what the walk has in Scratch.
func (w *Walk) Close() { w.seen.table.Close() }

// NeedsContent reports whether the block of c may have links to follow. If not, Leaf can be called
// instead of Visit.
func (w *Walk) NeedsContent(c cid.Cid) bool {
	return c.Prefix().Codec != cid.Raw && (w.levels == AllLevels || w.seen.Requested(c) > 1 || w.Err() != nil)
}

// Leaf adds a block of size bytes to the progress without reading it. Use it if NeedsContent is false.
func (w *Walk) Leaf(c cid.Cid, size int) { w.count(c, size) }

// count counts a block unless it was counted before. It returns the levels needed from the block
// and those already followed; both are 0 in an unlimited walk.
func (w *Walk) count(c cid.Cid, size int) (levels, followed uint8) {
	if w.levels != AllLevels && c.Prefix().Codec != cid.Raw {
		if levels, followed = w.seen.Follow(c); followed > 0 {
			return levels, followed
		}
	}
	w.blocks++
	w.bytes += uint64(size)
	return levels, followed
}

// Visit counts a stored block and schedules its links. It fails with api.CodeInvalid if the links
// cannot be decoded or the DAG exceeds the limits.
func (w *Walk) Visit(b blocks.Block) error {
	if w.needsDecoder(b) {
		w.Decoders <- struct{}{}
		defer func() { <-w.Decoders }()
	}
	return w.visit(b)
}

// VisitStored is like Visit. If it has to wait for a decoder, it lets go of the block and then calls reread.
func (w *Walk) VisitStored(b blocks.Block, reread func() (blocks.Block, error)) (err error) {
	if !w.needsDecoder(b) {
		return w.visit(b)
	}
	select {
	case w.Decoders <- struct{}{}:
	default:
		w.Decoders <- struct{}{}
		b, err = reread()
	}
	defer func() { <-w.Decoders }()
	if err != nil {
		return err
	}
	return w.visit(b)
}

func (w *Walk) visit(b blocks.Block) error {
	levels, followed := w.count(b.Cid(), len(b.RawData()))
	if !w.NeedsContent(b.Cid()) || followed > 0 && followed == levels {
		return w.Err()
	}
	links, err := Links(b)
	if err != nil {
		return err
	}
	if w.base != nil {
		if err := w.base.compare(b, links, &w.seen); err != nil {
			return err
		}
	}
	if w.choose != nil {
		links = w.choose(b, links)
	}
	var previous cid.Cid
	for i := len(links) - 1; i >= 0; i-- { // in reverse, so that the first link is popped first
		c := links[i]
		if c == previous { // skip consecutive links to the same block, as in a file of zeroes
			continue
		}
		previous = c
		if levels != 2 { // at the last level, the links of c are not needed
			if err := CheckCodec(c); err != nil {
				return fmt.Errorf("follow a link of block %s: %w", b.Cid(), err)
			}
		}
		if followed < 2 || c.Prefix().Codec != cid.Raw { // on a revisit, skip raw leaves: the previous visit scheduled them
			w.push(c, levels-1)
		}
	}
	switch {
	case w.Err() != nil:
		return w.Err()
	case len(w.stack) > w.stackLimit:
		return api.Errorf(api.CodeInvalid, "DAG is too wide and deep: its pending links exceed %d MiB; pin its parts separately",
			w.stackLimit>>20)
	case w.Scratch == nil && w.seen.Len() > w.seenLimit:
		return api.Errorf(api.CodeInvalid, "DAG has more than %d non-raw blocks; pin its parts separately", w.seenLimit)
	}
	return w.pay()
}

// freeMemory is enough for the walk of a file of a gigabyte, and of most directories.
const freeMemory = 256 << 10

// pay fails with api.CodeUnavailable, because a later attempt or a larger peer may have the memory.
func (w *Walk) pay() error {
	memory := len(w.stack) + SetEntryMemory*w.leaves.Len() + w.Scratch.Memory(SetEntryMemory*w.seen.Len())
	more := memory - freeMemory - w.paid
	if w.Pending == nil || more <= 0 {
		return nil
	}
	if w.Pending.Grow(int64(more)) != nil {
		return api.Errorf(api.CodeUnavailable, "the %s of visited and pending links in this DAG exceed its namespace's share of this peer's memory; "+
			"pin fewer such DAGs at a time, or pin its parts separately", api.Bytes(memory))
	}
	w.paid += more
	return nil
}

// largeBlock is the size in bytes above which decoding a block can take more than a few MiB.
const largeBlock = 64 << 10

func (w *Walk) needsDecoder(b blocks.Block) bool {
	return w.Decoders != nil && len(b.RawData()) > largeBlock && !IsLeaf(b) && w.NeedsContent(b.Cid())
}
