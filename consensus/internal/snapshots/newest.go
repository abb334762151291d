package snapshots

import "sync/atomic"

// newest caches facts about the newest snapshot, to serve frequent queries without disk access.
type newest struct {
	last atomic.Uint64 // log index, or 0
	size atomic.Int64  // bytes
	id   atomic.Pointer[string]
}

// set records meta as the newest snapshot.
func (n *newest) set(meta Meta) {
	for last := n.last.Load(); last < meta.Index && !n.last.CompareAndSwap(last, meta.Index); last = n.last.Load() {
	}
	var size int64
	for _, file := range meta.Files {
		size += file.Size
	}
	n.size.Store(size)
	n.id.Store(&meta.ID)
}

// Last returns the index of the newest snapshot, or 0 if there is none.
func (n *newest) Last() uint64 { return n.last.Load() }

// ResetLast sets Last to 0. It is safe only before Raft has started.
func (n *newest) ResetLast() { n.last.Store(0) }

// Size returns the size of the newest snapshot in bytes.
func (n *newest) Size() int64 { return n.size.Load() }
