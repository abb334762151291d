package index

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/shard/manifest"
	"github.com/holdfast-ipfs/holdfast/internal/storage/fencefs"
	"github.com/holdfast-ipfs/holdfast/internal/storage/pebbledb"
)

// A place is a layout's ID, a zero byte and a shard's CID. All keys of a shard are written in one batch.
const (
	prefixBlock    = "b" // multihash, place: size
	prefixManifest = "m" // place: the manifest, which lists the keys to delete
	prefixShard    = "s" // place: nothing
)

const (
	saveTimeout   = 2 * time.Second
	memTableBytes = 4 << 20
	cacheBytes    = 8<<20 + 2*memTableBytes // Pebble charges the memtables to the cache
)

var (
	errClosed    = api.Errorf(api.CodeUnavailable, "the shard index is closed or being rebuilt; try again")
	errMalformed = errors.New("malformed entry")
)

// store is one database. After a failure it only returns errors.
type store struct {
	fence  *fencefs.Fence
	failed func()
	dirty  atomic.Bool // there are changes to flush

	mu sync.RWMutex
	db *pebble.DB // nil after close
}

func openStore(d Deps, failed func()) (*store, error) {
	if err := pebbledb.CheckManifest(d.FS, d.Dir); err != nil {
		return nil, err
	}
	cache := pebble.NewCache(cacheBytes)
	defer cache.Unref()
	db, fence, err := pebbledb.Open(d.Dir, pebbledb.Config{FS: d.FS, Name: "shard index", Cache: cache, Format: pebble.FormatNewest, Logger: d.Logger,
		Tune: func(o *pebble.Options) {
			o.MemTableSize, o.L0CompactionThreshold = memTableBytes, 8 // a lookup reads every sublevel
			o.DisableWAL = true                                        // the logs would take more space than the tables of most indexes
		}})
	if err != nil {
		return nil, err
	}
	return &store{db: db, fence: fence, failed: failed}, nil
}

// flush starts to write the changes to disk. After a crash, those that were not written are made again.
func (s *store) flush() {
	if s.dirty.Swap(false) {
		_ = s.use(func() error { _, err := s.db.AsyncFlush(); return err }) // use reports a failure
	}
}

// save is like flush, but waits a while for the result.
func (s *store) save() {
	var flushed <-chan struct{}
	if s.use(func() (err error) { flushed, err = s.db.AsyncFlush(); return err }) == nil {
		select {
		case <-flushed:
		case <-time.After(saveTimeout):
		}
	}
}

func (s *store) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	_ = s.db.Close() // what it has lost is loaded again
	s.db = nil
}

func (s *store) use(f func() error) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.db == nil {
		return errClosed
	}
	err := s.fence.Err()
	if err == nil {
		err = cmp.Or(f(), s.fence.Err())
	}
	if err == nil {
		return nil
	}
	s.fence.Fail(err)
	s.failed()
	return api.Errorf(api.CodeUnavailable, "the shard index has failed and will be rebuilt; check the disk of the data directory: %w", err)
}

// scan calls visit with the rest of each key that has the prefix. No rest begins with 0xff.
func (s *store) scan(prefix string, visit func(rest []byte, at *pebble.Iterator) error) error {
	return s.use(func() error {
		it, err := s.db.NewIter(&pebble.IterOptions{LowerBound: []byte(prefix), UpperBound: []byte(prefix + "\xff")})
		if err != nil {
			return err
		}
		for ok := it.First(); ok && err == nil; ok = it.Next() {
			err = visit(it.Key()[len(prefix):], it)
		}
		return cmp.Or(err, it.Close())
	})
}

type place struct {
	layout string
	shard  cid.Cid
}

func (p place) key() string { return p.layout + "\x00" + p.shard.KeyString() }

func parsePlace(key []byte) (place, error) {
	layout, id, _ := bytes.Cut(key, []byte{0})
	shard, err := cid.Cast(id)
	return place{string(layout), shard}, err
}

// maxPlaces limits a lookup. A common block, such as one of zeros, may be in every shard.
const maxPlaces = 8

// find returns the size of a block and some of its places, in one layout or, if that is "", in any.
func (s *store) find(layout string, c cid.Cid) (size int, places []place, err error) {
	block := prefixBlock + string(c.Hash())
	prefix := block
	if layout != "" {
		prefix += layout + "\x00"
	}
	err = s.scan(prefix, func(_ []byte, at *pebble.Iterator) error {
		p, err := parsePlace(at.Key()[len(block):])
		if err != nil || len(at.Value()) != 4 {
			return errMalformed
		}
		size, places = int(binary.BigEndian.Uint32(at.Value())), append(places, p)
		if len(places) == maxPlaces {
			at.Last()
		}
		return nil
	})
	return size, places, err
}

// shards returns the indexed shards of a layout.
func (s *store) shards(layout string) (map[cid.Cid]bool, error) {
	shards := map[cid.Cid]bool{}
	return shards, s.scan(prefixShard+layout+"\x00", func(rest []byte, _ *pebble.Iterator) error {
		c, err := cid.Cast(rest)
		shards[c] = true
		return err
	})
}

func (s *store) layouts() (layouts []string, err error) {
	err = s.scan(prefixShard, func(rest []byte, _ *pebble.Iterator) error {
		p, err := parsePlace(rest)
		layouts = append(layouts, p.layout)
		return err
	})
	return slices.Compact(layouts), err
}

func (s *store) add(p place, entries []manifest.Entry, encoded []byte) error {
	return s.use(func() error {
		batch, key := s.db.NewBatch(), p.key()
		err := cmp.Or(batch.Set([]byte(prefixShard+key), nil, nil), batch.Set([]byte(prefixManifest+key), encoded, nil))
		for _, entry := range entries {
			err = cmp.Or(err, batch.Set([]byte(prefixBlock+string(entry.Hash)+key), binary.BigEndian.AppendUint32(nil, entry.Size), nil))
		}
		return s.commit(batch, err)
	})
}

func (s *store) remove(p place) error {
	return s.use(func() error {
		key := p.key()
		encoded, closer, err := s.db.Get([]byte(prefixManifest + key))
		if errors.Is(err, pebble.ErrNotFound) {
			return nil
		} else if err != nil {
			return err
		}
		m, err := manifest.Decode(encoded)
		batch := s.db.NewBatch()
		err = cmp.Or(err, closer.Close(), batch.Delete([]byte(prefixShard+key), nil), batch.Delete([]byte(prefixManifest+key), nil))
		for _, entry := range m.Blocks {
			err = cmp.Or(err, batch.Delete([]byte(prefixBlock+string(entry.Hash)+key), nil))
		}
		return s.commit(batch, err)
	})
}

// commit closes a batch, after applying it unless err is set.
func (s *store) commit(batch *pebble.Batch, err error) error {
	if err == nil {
		err = batch.Commit(pebble.NoSync)
		s.dirty.Store(true)
	}
	return cmp.Or(err, batch.Close())
}
