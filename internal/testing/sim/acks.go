package sim

import "sync"

// acks records the log indexes of acknowledged writes, which must survive crashes.
type acks struct {
	mu      sync.Mutex
	indexes []uint64
}

func (a *acks) add(index uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.indexes = append(a.indexes, index)
}

// upTo returns the highest acknowledged index that is at most index.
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
