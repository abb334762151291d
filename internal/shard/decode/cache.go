package decode

import (
	"sync"
	"time"
)

// entryBytes is the approximate overhead of a cache entry.
const entryBytes = 512

// cache keeps its newest cacheBytes of values, each for at most maxAge.
type cache[K, V comparable] struct {
	maxAge time.Duration

	mu       sync.Mutex
	entries  map[K]*entry[K, V]
	queue    []*entry[K, V] // oldest first, including replaced ones
	bytes    int
	sweeping bool
}

type entry[K, V comparable] struct {
	key     K
	value   V
	bytes   int
	expires time.Time
}

// get returns the zero value if the key is absent.
func (c *cache[K, V]) get(key K) (value V) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.entries[key]; e != nil && time.Now().Before(e.expires) {
		return e.value
	}
	return value
}

func (c *cache[K, V]) put(key K, value V, bytes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.sweeping {
		c.entries, c.sweeping = map[K]*entry[K, V]{}, true
		time.AfterFunc(c.maxAge, c.sweep)
	}
	e := &entry[K, V]{key, value, bytes + entryBytes, time.Now().Add(c.maxAge)}
	c.entries[key], c.queue, c.bytes = e, append(c.queue, e), c.bytes+e.bytes
	for c.bytes > cacheBytes && len(c.queue) > 1 {
		c.dropOldest()
	}
}

func (c *cache[K, V]) dropOldest() {
	e := c.queue[0]
	if c.entries[e.key] == e {
		delete(c.entries, e.key)
	}
	c.queue[0] = nil
	c.queue, c.bytes = c.queue[1:], c.bytes-e.bytes
}

func (c *cache[K, V]) sweep() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(c.queue) > 0 && !time.Now().Before(c.queue[0].expires) {
		c.dropOldest()
	}
	if c.sweeping = len(c.queue) > 0; c.sweeping {
		time.AfterFunc(c.maxAge, c.sweep)
	} else {
		c.entries, c.queue = nil, nil
	}
}
