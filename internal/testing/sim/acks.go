package sim

import "sync"

// acks are the log indexes of acknowledged writes: what a peer must still have after a
// crash.
type acks struct {
	mu      sync.Mutex
	indexes []uint64
}

// wrote notes the log index of an acknowledged write.
func (a *acks) wrote(index uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.indexes = append(a.indexes, index)
}

// upTo returns the index of the last acknowledged write up to a log index.
func (a *acks) upTo(index uint64) uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	last := uint64(0)
	for _, acked := range a.indexes {
		if acked <= index {
			last = max(last, acked)
		}
	}
	return last
}
