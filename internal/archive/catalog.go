package archive

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/archive/ownership"
	"github.com/holdfast-ipfs/holdfast/internal/storage/fencefs"
	"github.com/holdfast-ipfs/holdfast/internal/storage/pebbledb"
)

// location is an entry with its pack.
type location struct {
	entry
	pack    packID
	ordinal int // its number among the pack's entries in the catalog
}

// packInfo describes a pack whose entries are in the catalog.
type packInfo struct {
	size    int64
	indexed bool // it has an index file
}

// The prefixes of the catalog's keys.
const (
	blockKeys = 'b' // followed by the codec and the multihash
	packKeys  = 'p' // followed by the pack's ID; written after the pack's blocks, once it is in the target
)

// catalog is a local, disposable database of the archived blocks. It keeps memory use independent of their
// number. It has no write-ahead log: a crash loses only the latest writes. It is safe for concurrent use.
type catalog struct {
	dir    string
	db     *pebble.DB
	fence  *fencefs.Fence
	failed atomic.Bool
	fresh  bool // it is known to have nothing from an earlier session

	mu    sync.RWMutex
	packs map[packID]packInfo // a block in any other pack counts as absent
}

// openCatalog opens the catalog of a target that has packs of the given sizes. It starts empty if it is
// unusable, or if one of its packs has changed: another pack may have copies of those blocks.
func openCatalog(dir string, sizes map[packID]int64) (*catalog, error) {
	c := &catalog{dir: dir}
	if c.open() == nil {
		if c.readPacks(sizes) {
			return c, nil
		}
		_ = c.db.Close() // it is deleted next
	}
	return newCatalog(dir)
}

// newCatalog replaces the catalog in dir by an empty one.
func newCatalog(dir string) (*catalog, error) {
	c := &catalog{dir: dir, fresh: true}
	if err := os.RemoveAll(dir); err != nil {
		return nil, errCache(err)
	}
	if err := c.open(); err != nil {
		return nil, errCache(err)
	}
	return c, nil
}

func (c *catalog) open() (err error) {
	cache := pebble.NewCache(24 << 20)
	defer cache.Unref()
	c.packs = map[packID]packInfo{}
	c.db, c.fence, err = pebbledb.Open(c.dir, pebbledb.Config{FS: vfs.Default, Name: "backup cache", Cache: cache,
		Format: pebble.FormatVirtualSSTables, Tune: func(o *pebble.Options) {
			o.DisableWAL, o.MemTableSize = true, 4<<20
			for i := range o.Levels {
				o.Levels[i].FilterPolicy = bloom.FilterPolicy(10)
			}
		}})
	ownership.Inherit(c.dir) // so that the owner can replace the catalog if this process is killed
	return err
}

// readPacks reports whether the target still has every pack of the catalog.
func (c *catalog) readPacks(sizes map[packID]int64) bool {
	it, err := c.db.NewIter(&pebble.IterOptions{LowerBound: []byte{packKeys}, UpperBound: []byte{packKeys + 1}})
	if err != nil {
		return false
	}
	current := true
	for it.First(); it.Valid() && current; it.Next() {
		if current = len(it.Key()) == 1+idBytes && len(it.Value()) == 9; current {
			id := packID(it.Key()[1:])
			c.packs[id] = packInfo{size: int64(binary.BigEndian.Uint64(it.Value())), indexed: it.Value()[8] == 1}
			size, listed := sizes[id]
			current = listed && size == c.packs[id].size
		}
	}
	return it.Close() == nil && current
}

func (c *catalog) close() {
	if c.fence.Err() == nil && !c.failed.Load() {
		_ = c.db.Flush() // what is lost is read from the target again
	}
	if c.db.Close() != nil || c.failed.Load() {
		_ = os.RemoveAll(c.dir)
	}
}

func (c *catalog) fail(err error) error {
	if err = errors.Join(err, c.fence.Err()); err == nil {
		return nil
	}
	c.failed.Store(true)
	return errCache(err)
}

// blockKey is the same for both CID versions. It has the codec, because that determines the links.
func blockKey(c cid.Cid) []byte {
	key := append(make([]byte, 0, 4+c.ByteLen()), blockKeys)
	if c.Version() == 0 {
		key = append(key, 1, cid.DagProtobuf)
	}
	return append(key, c.KeyString()...)
}

// find returns where a block is.
func (c *catalog) find(id cid.Cid) (at location, found bool, err error) {
	value, closer, err := c.db.Get(blockKey(id))
	if errors.Is(err, pebble.ErrNotFound) {
		return at, false, nil
	} else if err != nil {
		return at, false, c.fail(err)
	}
	defer closer.Close()
	const fixed = idBytes + 8 + 4
	if len(value) < fixed {
		return at, false, c.fail(errCorrupt)
	}
	at.cid, at.pack = id, packID(value)
	at.offset, at.ordinal = int64(binary.BigEndian.Uint64(value[idBytes:])), int(binary.BigEndian.Uint32(value[idBytes+8:]))
	if _, err := at.readFields(value[fixed:]); err != nil {
		return at, false, c.fail(err)
	}
	at.links = bytes.Clone(at.links)
	return at, c.has(at.pack), nil
}

func (c *catalog) has(id packID) bool {
	_, ok := c.info(id)
	return ok
}

func (c *catalog) info(id packID) (packInfo, bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	info, ok := c.packs[id]
	return info, ok
}

func (c *catalog) setInfo(id packID, info packInfo) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.packs[id] = info
}

// addBlocks makes blocks known. Until commit is called for their pack, only this session finds them.
func (c *catalog) addBlocks(blocks []location) error {
	batch := c.db.NewBatch()
	defer batch.Close()
	var value []byte
	for _, at := range blocks {
		if !c.has(at.pack) {
			c.setInfo(at.pack, packInfo{})
		}
		value = binary.BigEndian.AppendUint64(append(value[:0], at.pack[:]...), uint64(at.offset))
		value = at.appendFields(binary.BigEndian.AppendUint32(value, uint32(at.ordinal)))
		if err := batch.Set(blockKey(at.cid), value, nil); err != nil {
			return c.fail(err)
		}
	}
	return c.fail(batch.Commit(pebble.NoSync))
}

// commit records that a pack is in the target, and that all its blocks have been added.
func (c *catalog) commit(id packID, info packInfo) error {
	c.setInfo(id, info)
	value := append(binary.BigEndian.AppendUint64(nil, uint64(info.size)), 0)
	if info.indexed {
		value[8] = 1
	}
	return c.fail(c.db.Set(append([]byte{packKeys}, id[:]...), value, pebble.NoSync))
}

// addRetired adds a pack without an index. Because it may soon be deleted, only its blocks that no other pack has count.
func (c *catalog) addRetired(id packID, size int64, entries []entry) error {
	var sole []entry
	for _, e := range entries {
		if _, found, err := c.find(e.cid); err != nil {
			return err
		} else if !found {
			sole = append(sole, e)
		}
	}
	return c.addPack(id, size, sole, false)
}

// addPack adds a pack of the target.
func (c *catalog) addPack(id packID, size int64, entries []entry, indexed bool) error {
	// These entries may replace those of another pack. If a crash keeps only some, this size makes the catalog start over.
	if err := c.commit(id, packInfo{size: -1}); err != nil {
		return err
	}
	const perBatch = 1024
	blocks := make([]location, 0, perBatch)
	for i, e := range entries {
		if blocks = append(blocks, location{entry: e, pack: id, ordinal: i}); len(blocks) == perBatch || i == len(entries)-1 {
			if err := c.addBlocks(blocks); err != nil {
				return err
			}
			blocks = blocks[:0]
		}
	}
	return c.commit(id, packInfo{size: size, indexed: indexed})
}
