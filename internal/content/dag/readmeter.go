package dag

import (
	"context"
	"hash/maphash"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/share"
)

// Retention says which blocks a reader keeps in memory.
type Retention int

// The kinds of readers.
const (
	// KeepsPath is a depth-first traversal. It keeps the nodes above the current one, and reads ahead in files.
	KeepsPath Retention = iota
	// KeepsSiblings also reads all children of a node at once.
	KeepsSiblings
	// KeepsCopies also converts each node, to render it.
	KeepsCopies
	// KeepsFiles is like KeepsPath for UnixFS. It reads other blocks in batches, and only for their links.
	KeepsFiles
	// KeepsNothing passes on a block without decoding it.
	KeepsNothing
)

const (
	readAheadBlocks   = 12 // boxo has 5 to 15 blocks of a file in memory
	renderedCopies    = 3
	pendingLinkMemory = 56
	levelMemory       = 1 << 10 // the stack frames of a recursive traversal
)

// readMeter estimates the memory of a reader whose code is not ours, from the blocks that it gets.
type readMeter struct {
	retention Retention
	seed      maphash.Seed

	lock    chan struct{} // held while waiting for memory, which stops the reader's other goroutines too
	growth  Growth
	pending map[uint64]position // links that were not read yet, by their hash
	parents int32               // blocks with links so far
	levels  []level             // by depth
	total   int64               // of all levels, and of what has accumulated
	peak    share.Peak

	reserved int64 // the most that ReserveChunks has taken for chunks
}

// position is the place of a block in a DAG. That of a root is zero.
type position struct {
	depth, parent int32
	shardOf       *directory // nil unless the block is a shard below the root of a directory
	paced         bool       // the reader gets it without its siblings
}

// level is the memory for the blocks at one depth.
type level struct {
	parent   int32
	siblings int64 // of the children of parent that were read
	peak     int64
	entries  int64 // of the largest directory
}

type readMeterKey struct{}

// MeterReads returns a context in which CountRead charges memory to the request of ctx, until release is called.
func MeterReads(ctx context.Context, retention Retention) (metered context.Context, release func()) {
	if share.Of(ctx) == nil {
		return ctx, func() {}
	}
	m := &readMeter{retention: retention, seed: maphash.MakeSeed(), lock: make(chan struct{}, 1), pending: map[uint64]position{}}
	return context.WithValue(ctx, readMeterKey{}, m), func() {
		m.lock <- struct{}{}
		defer func() { <-m.lock }()
		m.peak.Release(ctx)
	}
}

// CountRead takes the memory for a block that is about to be decoded, or refuses the request.
func CountRead(ctx context.Context, b blocks.Block) error {
	m, _ := ctx.Value(readMeterKey{}).(*readMeter)
	if m == nil || m.retention == KeepsNothing {
		return nil
	}
	m.lock <- struct{}{}
	defer func() { <-m.lock }()
	if m.retention == KeepsFiles && !isUnixFS(b.Cid()) {
		return m.peak.Raise(ctx, m.total+readAheadBlocks*int64(len(b.RawData()))+DecodeMemory(b.Cid(), b.RawData()))
	}
	shape, err := Measure(ctx, b.Cid().Type(), b.RawData())
	if err != nil {
		return err
	}
	at := m.place(b.Cid(), shape.Memory)
	m.countVisit()
	if err := m.charge(ctx); err != nil || IsLeaf(b) {
		return err
	}
	m.parents++
	m.expect(b, position{depth: at.depth + 1, parent: m.parents})
	m.countEntries(b, at)
	return m.charge(ctx)
}

func (m *readMeter) charge(ctx context.Context) error {
	return m.peak.Raise(ctx, m.total+int64(len(m.pending))*pendingLinkMemory)
}

func (m *readMeter) countVisit() {
	if m.growth.Visited {
		m.total += visitedMemory
	}
}

func (m *readMeter) keyOf(c cid.Cid) uint64 { return maphash.String(m.seed, c.KeyString()) }

// expect records the position of the children of b. Inline blocks may not be read, so their children stand for them.
func (m *readMeter) expect(b blocks.Block, at position) {
	links, _ := Links(b) // the reader reports a malformed block
	for _, link := range links {
		if inline, ok := Identity(link); ok && len(inline.RawData()) <= maxInline {
			m.countVisit()
			m.expect(inline, at)
		} else {
			m.pending[m.keyOf(link)] = at
		}
	}
}

// maxInline is the largest inline block that Kubo reads, in bytes.
const maxInline = 128

// place adds a block to its level, and returns its position.
func (m *readMeter) place(c cid.Cid, memory int64) position {
	key := m.keyOf(c)
	at := m.pending[key]
	delete(m.pending, key)
	if int(at.depth) == len(m.levels) {
		m.levels, m.total = append(m.levels, level{}), m.total+levelMemory
	}
	l := &m.levels[at.depth]
	if l.parent != at.parent || at.depth == 0 { // a block that is read again counts as a root
		l.parent, l.siblings = at.parent, 0
	}
	l.siblings += memory
	switch {
	case m.retention == KeepsCopies:
		memory *= renderedCopies
	case m.retention == KeepsSiblings:
		memory = l.siblings
	case at.paced, m.growth.NoReadAhead && isUnixFS(c):
		memory = min(l.siblings, pacedBlocks*memory)
	case isUnixFS(c):
		memory = min(l.siblings, readAheadBlocks*memory)
	}
	if memory > l.peak {
		m.total, l.peak = m.total+memory-l.peak, memory
	}
	return at
}

func isUnixFS(c cid.Cid) bool { return c.Type() == cid.Raw || c.Type() == cid.DagProtobuf }
