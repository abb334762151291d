package peerread

import (
	"context"
	"net/http"
	"sync/atomic"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/maypok86/otter/v2"
)

const (
	// MaxAge is how long an entry is used, however often. A peer does not learn of GC on the holders, so
	// this bounds how long it serves content that they have removed.
	MaxAge = time.Minute
	// entryOverhead is the memory of an entry besides its bytes: our structs, and otter's node, table
	// slot and counters. They have pointers, for which Go's collector gets half as much again.
	entryOverhead = 512
	// cidOverhead is the memory of a CID in a slice besides its bytes.
	cidOverhead = 48
	// requestShare is the inverse of the part of the cache that the blocks of one request can take.
	requestShare = 8
)

// Cache keeps, across requests, verified blocks from other members and what paths resolve to. When it is
// full, an entry replaces only one that is used less often (W-TinyLFU).
//
// It stands in for the members, never for the local store, and only in contexts from Begin. Readers
// apply access rules and denylists to what it returns. It is safe for concurrent use. A nil Cache keeps nothing.
type Cache struct {
	entries    *otter.Cache[key, *entry]
	perRequest int64         // bytes
	epoch      atomic.Uint64 // calls of Clear

	blocks, paths lookups
	shared        shared
}

// key names a block, or with a path what is below it.
type key struct {
	id   cid.Cid
	path string
}

// entry is immutable once it is in the cache.
type entry struct {
	epoch   uint64
	expires time.Time

	block      blocks.Block
	resolution Resolution
}

type lookups struct{ hits, misses atomic.Uint64 }

// NewCache returns a cache that adds at most the given bytes to the memory of the process, or nil for 0. While
// requests read the same root, their latest blocks take up to a quarter more.
func NewCache(memory uint64) *Cache {
	capacity := memory / 3 * 2 // the rest is for fragmentation and the headroom of Go's collector
	if capacity == 0 {
		return nil
	}
	// With its own expiry or its default executor, otter would start goroutines.
	options := otter.Options[key, *entry]{MaximumWeight: capacity, Weigher: weigh, Executor: func(run func()) { run() }}
	options.InitialCapacity = 4096 // without it, otter counts no use until it is half full, and a first scan evicts everything
	return &Cache{entries: otter.Must(&options), perRequest: int64(memory / requestShare),
		shared: shared{limit: int(min(memory/4, maxRecentBytes)), slots: map[cid.Cid]*slot{}, readers: map[cid.Cid]int{}}}
}

func weigh(k key, e *entry) uint32 {
	size := entryOverhead + k.id.ByteLen() + len(k.path) + e.resolution.Target.ByteLen()
	if e.block != nil {
		size += cap(e.block.RawData())
	}
	for _, id := range e.resolution.Via {
		size += cidOverhead + id.ByteLen()
	}
	return uint32(size)
}

// Handler calls Begin for each request.
func (c *Cache) Handler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(w, r.WithContext(c.Begin(r.Context())))
	})
}

// Clear removes all entries. Requests that have already begun add no more.
func (c *Cache) Clear() {
	if c != nil {
		c.epoch.Add(1)
		c.entries.InvalidateAll()
		c.shared.clear()
	}
}

// Sweep frees the memory of expired entries. They are not used even without it. It never fails.
func (c *Cache) Sweep(context.Context) error {
	if c == nil {
		return nil
	}
	for k, e := range c.entries.All() {
		if !c.isValid(e) {
			c.entries.Invalidate(k)
		}
	}
	return nil
}

func (c *Cache) isValid(e *entry) bool { return e.epoch == c.epoch.Load() && time.Until(e.expires) > 0 }

func (c *Cache) get(k key, count *lookups) *entry {
	if e, found := c.entries.GetIfPresent(k); found && c.isValid(e) {
		count.hits.Add(1)
		return e
	}
	count.misses.Add(1)
	return nil
}

// put may race with Clear, which is why get checks the epoch too.
func (c *Cache) put(k key, e *entry) {
	if c.isValid(e) {
		c.entries.Set(k, e)
	}
}

// CacheStats describes a Cache.
type CacheStats struct {
	Bytes, Capacity        uint64 // of the entries, with their overhead
	BlockHits, BlockMisses uint64
	PathHits, PathMisses   uint64
}

// Stats returns the current size, and the lookups so far.
func (c *Cache) Stats() CacheStats {
	if c == nil {
		return CacheStats{}
	}
	return CacheStats{Bytes: c.entries.WeightedSize(), Capacity: c.entries.GetMaximum(),
		BlockHits: c.blocks.hits.Load(), BlockMisses: c.blocks.misses.Load(),
		PathHits: c.paths.hits.Load(), PathMisses: c.paths.misses.Load()}
}
