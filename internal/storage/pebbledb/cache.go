package pebbledb

import (
	"time"

	"github.com/cockroachdb/pebble/v2"
)

const (
	// A cache has its smallest size up to cachedPins, and then grows in proportion, in steps of cacheStep.
	cachedPins = 1_000_000
	cacheStep  = 1 << 20
	// memTableCheck is how often OffsetMemTables reads a database's metrics, which may wait for a sync.
	memTableCheck = time.Second
)

// Cache is a block cache whose size follows the number of pins. What must be cached are the tables'
// filters and indexes, which grow with the pins. A bulk write or a listing fills the rest of any cache
// with blocks that are not read again, and that the operating system caches too.
type Cache struct {
	*pebble.Cache
	least, most int64
	size        int64  // the bytes that blocks may take
	release     func() // ends the reservation of the rest

	usual     int64     // the bytes of memtables that the cache was created with
	checked   time.Time // by OffsetMemTables
	endOffset func()
}

// NewCache returns a cache that holds between least and most bytes of blocks, for a database with
// memtables of the given size. Pebble charges those to the cache, and usually has two.
func NewCache(least, most, memTableBytes int64) *Cache {
	c := &Cache{Cache: pebble.NewCache(most + 2*memTableBytes), least: least, most: most, size: most, release: func() {},
		usual: 2 * memTableBytes, endOffset: func() {}}
	c.Fit(0)
	return c
}

// Fit sizes the cache for a number of pins. It is cheap, and not safe for concurrent use.
func (c *Cache) Fit(pins uint64) {
	size := c.least * int64(pins) / cachedPins / cacheStep * cacheStep
	if size = min(max(size, c.least), c.most); size != c.size {
		c.release()
		c.size, c.release = size, c.Reserve(int(c.most-size))
	}
}

// OffsetMemTables enlarges the cache by what db's memtables take beyond the usual two. An open iterator keeps
// those that it began with, so a long scan would otherwise leave no room for blocks, and every lookup would
// read the tables' filters again. Call it regularly. It is not safe for concurrent use.
func (c *Cache) OffsetMemTables(db *pebble.DB) {
	if time.Since(c.checked) < memTableCheck {
		return
	}
	memTables, end := db.Metrics().MemTable, c.endOffset
	extra := max(int64(memTables.Size+memTables.ZombieSize)-c.usual, 0) / cacheStep * cacheStep
	c.checked, c.endOffset = time.Now(), c.Reserve(int(-extra))
	end()
}

// LookupOptions returns the options of an iterator that looks up single keys among that many. It uses the Bloom
// filters of the last level only while they take at most a quarter of the largest cache. A filter that is not cached
// is read in full for each lookup, which costs far more than the read that it may save.
func LookupOptions(keys uint64, cacheBytes int64) *pebble.IterOptions {
	return &pebble.IterOptions{UseL6Filters: keys*filterBits/8 <= uint64(cacheBytes)/4}
}
