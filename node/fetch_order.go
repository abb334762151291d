package node

import (
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

const (
	// maxReorderDelay is the longest time between two writes of leaves that keep arriving. It is well below the
	// silence after which other holders give up on a downloader.
	maxReorderDelay = time.Second
	// A reorder buffer that reaches one of these limits no longer waits for earlier blocks.
	maxReorderBlocks = 4 * fetchWindow
	maxReorderBytes  = 2 * writeBatchBytes
	// minRunBytes is the size from which fewer than writeBatchBlocks ordered leaves are worth a write.
	minRunBytes = 2 << 20
)

// reorderBuffer puts the small leaves of a session back in the order of their requests, so that a directory can
// be read without a seek per file. Bitswap shuffles each request, and the responses of members interleave.
// Blocks with links bypass it, because the traversal waits for them. So do whole chunks, of which too few would fit.
//
// The blocks that it holds are still pending, so discarding it loses only their transfer.
type reorderBuffer struct {
	delay    time.Duration
	queue    []*reorderSlot          // oldest request first
	awaited  map[string]*reorderSlot // by multihash
	held     int                     // blocks
	bytes    int
	deadline time.Time // of the next release
}

// reorderSlot is the position of a requested block.
type reorderSlot struct {
	awaited bool
	block   blocks.Block // nil unless it is held
}

func newReorderBuffer(delay time.Duration) reorderBuffer {
	return reorderBuffer{delay: delay, awaited: map[string]*reorderSlot{}, deadline: time.Now().Add(delay)}
}

// expect gives a requested block the last position.
func (r *reorderBuffer) expect(c cid.Cid) {
	slot := &reorderSlot{awaited: true}
	r.queue, r.awaited[dag.Key(c)] = append(r.queue, slot), slot
}

// settle ends the wait for a block. It returns its slot, or nil if it was not awaited.
func (r *reorderBuffer) settle(c cid.Cid) *reorderSlot {
	slot := r.awaited[dag.Key(c)]
	if slot != nil {
		slot.awaited = false
		delete(r.awaited, dag.Key(c))
	}
	return slot
}

// add takes blocks that have arrived, and returns those to write now. With flush it keeps none.
func (r *reorderBuffer) add(arrived []blocks.Block, flush bool) []blocks.Block {
	var bypass []blocks.Block
	for _, b := range arrived {
		if slot, size := r.settle(b.Cid()), len(b.RawData()); slot != nil && size < usualBlockSize && dag.IsLeaf(b) {
			slot.block, r.held, r.bytes = b, r.held+1, r.bytes+size
		} else {
			bypass = append(bypass, b)
		}
	}
	if flush || len(r.awaited) == 0 || len(r.queue) >= maxReorderBlocks || r.bytes >= maxReorderBytes {
		return append(r.release(len(r.queue)), bypass...)
	}
	return append(r.release(r.run()), bypass...)
}

// run returns the number of slots before the first awaited one, or 0 if they are not worth a write yet.
func (r *reorderBuffer) run() (slots int) {
	bytes := 0
	for ; slots < len(r.queue) && !r.queue[slots].awaited; slots++ {
		if b := r.queue[slots].block; b != nil {
			bytes += len(b.RawData())
		}
	}
	if slots < writeBatchBlocks && bytes < minRunBytes {
		return 0
	}
	return slots
}

// release removes the blocks in the first slots. The awaited ones among those keep their order.
func (r *reorderBuffer) release(slots int) (ordered []blocks.Block) {
	if slots == 0 {
		return nil
	}
	var kept []*reorderSlot
	for i, slot := range r.queue {
		if i >= slots || slot.awaited {
			kept = append(kept, slot)
		} else if slot.block != nil {
			ordered = append(ordered, slot.block)
		}
	}
	r.queue, r.held, r.bytes = kept, r.held-len(ordered), r.bytes-totalSize(ordered)
	if len(ordered) > 0 {
		r.deadline = time.Now().Add(r.delay)
	}
	return ordered
}

// due returns a channel that fires when the buffer must be flushed, or nil if it is empty.
func (r *reorderBuffer) due() <-chan time.Time {
	switch {
	case r.held == 0:
		return nil
	case len(r.awaited) == 0: // the rest was unavailable
		return time.After(0)
	}
	return time.After(time.Until(r.deadline))
}
