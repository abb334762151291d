package consensus

import (
	"sync"

	"github.com/hashicorp/raft"
)

const (
	entriesCached = 512 // more than are logged between two batches for a learner
	bytesCached   = 4 << 20
)

// entryCache keeps the latest entries in memory, because each is read for every follower and once
// to be applied. raft.LogCache has a limit only on their number, and one may take 512 KiB.
type entryCache struct {
	raft.LogStore

	mu          sync.RWMutex
	ring        [entriesCached]raft.Log // by index
	first, next uint64                  // the cached indexes are first to next-1
	bytes       int
}

// GetLog reads an entry.
func (c *entryCache) GetLog(index uint64, out *raft.Log) error {
	c.mu.RLock()
	cached := c.first <= index && index < c.next
	if cached {
		*out = c.ring[index%entriesCached]
	}
	c.mu.RUnlock()
	if cached {
		return nil
	}
	return c.LogStore.GetLog(index, out)
}

// StoreLog stores an entry.
func (c *entryCache) StoreLog(entry *raft.Log) error { return c.StoreLogs([]*raft.Log{entry}) }

// StoreLogs stores entries, and caches them once they are durable.
func (c *entryCache) StoreLogs(entries []*raft.Log) error {
	if err := c.LogStore.StoreLogs(entries); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, entry := range entries {
		if entry.Index != c.next {
			c.restart(entry.Index)
		}
		for c.first < c.next && (c.next-c.first == entriesCached || c.bytes+len(entry.Data) > bytesCached) {
			oldest := &c.ring[c.first%entriesCached]
			c.first, c.bytes, *oldest = c.first+1, c.bytes-len(oldest.Data), raft.Log{}
		}
		c.ring[entry.Index%entriesCached] = *entry
		c.next, c.bytes = entry.Index+1, c.bytes+len(entry.Data)
	}
	return nil
}

// DeleteRange empties the cache and deletes the entries in an inclusive range.
func (c *entryCache) DeleteRange(low, high uint64) error {
	c.mu.Lock()
	c.restart(0)
	c.mu.Unlock()
	return c.LogStore.DeleteRange(low, high)
}

// restart empties the cache, which then expects the entry at index. c.mu must be held.
func (c *entryCache) restart(index uint64) {
	clear(c.ring[:])
	c.first, c.next, c.bytes = index, index, 0
}
