package dag

import (
	"context"

	blocks "github.com/ipfs/go-block-format"
)

const (
	maxChunk = 2 << 20 // a larger child of a file's node has children itself
	// smallReadAhead is the memory up to which a reader always reads ahead. It covers chunks of the default size.
	smallReadAhead = 4 << 20
	// pacedBlocks is what a reader that does not read ahead keeps: the current chunk and the next.
	pacedBlocks = 2
)

// ReserveChunks takes the memory for reading the children of a file's node, which have the given sizes, so that a
// refusal precedes the response. If the namespace has none to spare for reading ahead, it returns false, and
// the reader must get them one at a time. CountRead must have seen parent.
func ReserveChunks(ctx context.Context, parent blocks.Block, sizes []uint64) (readAhead bool, _ error) {
	var largest, sum int64
	for _, size := range sizes {
		if size <= maxChunk {
			largest, sum = max(largest, int64(size)), sum+int64(size)
		}
	}
	m, _ := ctx.Value(readMeterKey{}).(*readMeter)
	window := min(sum, readAheadBlocks*largest)
	if m == nil || window <= smallReadAhead {
		return true, nil
	}
	m.lock <- struct{}{}
	defer func() { <-m.lock }()
	// Either reservation has one more chunk, for further nodes and for a chunk that is read again.
	if window <= m.reserved || m.peak.RaiseIfSpare(ctx, m.total+window+largest) {
		m.reserved = max(m.reserved, window)
		return true, nil
	}
	links, _ := Links(parent) // the reader reports a malformed block
	for _, link := range links {
		if at, expected := m.pending[m.keyOf(link)]; expected {
			at.paced = true
			m.pending[m.keyOf(link)] = at
		}
	}
	if pacedBlocks*largest <= m.reserved {
		return false, nil
	}
	m.reserved = pacedBlocks * largest
	return false, m.peak.Raise(ctx, m.total+m.reserved+largest)
}
