package peerread

import (
	"bytes"
	"context"
	"iter"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/content/trail"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// CacheView is one request's use of a Cache. Its entries date from the start of the request, so a block
// that was in transit during GC does not outlast it. A nil CacheView keeps nothing.
type CacheView struct {
	cache   *Cache
	epoch   uint64
	expires time.Time
	read    atomic.Int64 // bytes of the blocks so far, cached or not
	enter   func()       // counts the request as a reader of its root, once

	mu       sync.Mutex
	root     cid.Cid
	earliest time.Time // when the first of the entries that the request has used expires
}

type viewKey struct{}

// Begin returns the context of a request that may use the cache. ctx must end with the request.
func (c *Cache) Begin(ctx context.Context) context.Context {
	if c == nil {
		return ctx
	}
	expires := time.Now().Add(MaxAge)
	v := &CacheView{cache: c, epoch: c.epoch.Load(), expires: expires, earliest: expires}
	var entered sync.Once
	v.enter = func() { entered.Do(func() { context.AfterFunc(ctx, c.shared.enter(v.Root())) }) }
	return context.WithValue(ctx, viewKey{}, v)
}

// CacheOf returns the view that Begin has put in ctx, or nil.
func CacheOf(ctx context.Context) *CacheView {
	v, _ := ctx.Value(viewKey{}).(*CacheView)
	return v
}

// Root returns the first CID that the request has looked up, if any. After a hit the members' session does
// not see it, but needs it to find the holders.
func (v *CacheView) Root() cid.Cid {
	if v == nil {
		return cid.Undef
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.root
}

func (v *CacheView) get(k key, count *lookups) *entry {
	e := v.cache.get(k, count)
	v.mu.Lock()
	defer v.mu.Unlock()
	if !v.root.Defined() {
		v.root = k.id
	}
	if e != nil && e.expires.Before(v.earliest) {
		v.earliest = e.expires
	}
	return e
}

// Wrap returns a Reading that asks source only for the blocks that are neither cached nor being fetched by another
// request. It caches only the start of a large read. Read-ahead must wrap the result, because it has to see
// cached parents too.
func (v *CacheView) Wrap(source contract.Reading) contract.Reading {
	if v == nil {
		return source
	}
	return func(ctx context.Context, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
		ctx = context.WithValue(ctx, viewKey{}, v) // for Root; a download continues in other contexts
		return func(yield func(blocks.Block, error) bool) {
			missing, more := wanted, true
			if v.read.Load() < v.cache.perRequest {
				missing = v.yieldCached(ctx, wanted, yield)
			}
			if len(missing) == 0 {
				return
			}
			v.enter()
			err := v.cache.shared.read(ctx, v.Root(), missing, v.caching(ctx, source), func(b blocks.Block) bool {
				more = yield(b, nil)
				return more
			})
			if err != nil && more {
				yield(nil, err)
			}
		}
	}
}

// caching returns a function that caches what it fetches. A request does not cache the blocks of another's fetch,
// which may have begun before it.
func (v *CacheView) caching(ctx context.Context, source contract.Reading) fetchFrom {
	return func(ids []cid.Cid, arrived func(blocks.Block), deliver func(blocks.Block) bool) error {
		for b, err := range source(ctx, ids) {
			if err != nil {
				return err
			}
			for _, fetched := range append(trail.Ahead(ctx), b) {
				if v.count(fetched) {
					v.addBlock(fetched)
				}
			}
			if arrived(b); !deliver(b) {
				break
			}
		}
		return nil
	}
}

// yieldCached returns the blocks that are not cached, or none if the sequence has ended.
func (v *CacheView) yieldCached(ctx context.Context, wanted []cid.Cid, yield func(blocks.Block, error) bool) (missing []cid.Cid) {
	for _, id := range wanted {
		if ctx.Err() != nil { // boxo asks for a denied block as if it were missing, but the denial has ended ctx
			yield(nil, ctx.Err())
			return nil
		}
		if e := v.get(key{id: id}, &v.cache.blocks); e == nil {
			missing = append(missing, id)
		} else if v.count(e.block); !yield(e.block, nil) {
			return nil
		}
	}
	return missing
}

// count reports whether a block is within the request's share of the cache.
func (v *CacheView) count(b blocks.Block) bool {
	return v.read.Add(int64(len(b.RawData())+entryOverhead)) <= v.cache.perRequest
}

// addBlock copies the bytes, which may be part of a larger buffer.
func (v *CacheView) addBlock(b blocks.Block) {
	if own, err := blocks.NewBlockWithCid(bytes.Clone(b.RawData()), b.Cid()); err == nil {
		v.cache.put(key{id: b.Cid()}, &entry{epoch: v.epoch, expires: v.expires, block: own})
	}
}

// Resolution is where a path leads.
type Resolution struct {
	Target cid.Cid
	Via    []cid.Cid // the blocks that were read to find it, to which the denylists apply
}

// Path returns the resolution of a path below root. The path must not be empty.
func (v *CacheView) Path(root cid.Cid, path string) (_ Resolution, found bool) {
	if v != nil {
		if e := v.get(key{root, path}, &v.cache.paths); e != nil {
			return e.resolution, true
		}
	}
	return Resolution{}, false
}

// AddPath caches a resolution for Path. It expires with the cached blocks that it may come from.
func (v *CacheView) AddPath(root cid.Cid, path string, to Resolution) {
	if v == nil {
		return
	}
	v.mu.Lock()
	e := &entry{epoch: v.epoch, expires: v.earliest, resolution: to}
	v.mu.Unlock()
	v.cache.put(key{root, strings.Clone(path)}, e) // path may be part of a long URL
}
