package scratch

import (
	"bytes"
	"cmp"
	"errors"
	"hash/maphash"
	"iter"
	"math"
	"strconv"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/greatroar/blobloom"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/share"
	"github.com/holdfast-ipfs/holdfast/internal/storage/fencefs"
	"github.com/holdfast-ipfs/holdfast/internal/storage/pebbledb"
)

const (
	// One Bloom filter of a fixed size replaces those of Pebble, which would outgrow the cache. It answers nine of ten
	// lookups of absent keys in a table of 50 million.
	filterBytes, filterHashes = 28 << 20, 4
	memTableBytes             = 6 << 20
	cacheBytes                = 2*memTableBytes + 8<<20 // Pebble charges its memtables to the cache
	tableMemory               = filterBytes + cacheBytes

	fileBytes    = 32 << 20
	maxOpenFiles = 128
	// pageBytes is what Scan reads at a time. An open iterator would keep memtables and obsolete files.
	pageBytes = 16 << 10

	stepBytes     = 1 << 20 // of writes that are admitted at a time
	entryOverhead = 8       // bytes that Pebble adds to a key
	// Writes wait for compactions while L0 has maxSublevels.
	maxSublevels, compactionPoll = 24, 10 * time.Millisecond
)

// Table is an ordered map on disk. After its first failure it appears empty, so check Err before relying
// on the absence of a key. It is not safe for concurrent use.
type Table struct {
	fs     vfs.FS
	path   string
	db     *pebble.DB
	fence  *fencefs.Fence
	seed   maphash.Seed
	filter *blobloom.Filter
	lease  *share.Lease
	credit int // bytes that are admitted and not yet written
	err    error
}

// Create returns an empty table, which the caller must close.
func (d *Dir) Create() *Table {
	t := &Table{fs: d.fs, path: d.fs.PathJoin(d.path, strconv.FormatUint(d.tables.Add(1), 10)),
		seed: maphash.MakeSeed(), filter: blobloom.New(8*filterBytes, filterHashes), lease: d.Disk.Lease(d.namespace)}
	if t.err = d.fs.MkdirAll(t.path, 0o700); t.err == nil {
		t.db, t.fence, t.err = pebbledb.Open(t.path, pebbledb.Config{FS: d.fs, Name: "temporary", Tune: tune})
	}
	return t
}

func tune(o *pebble.Options) {
	o.DisableWAL, o.ErrorIfExists, o.DisableTableStats = true, true, true
	o.CacheSize, o.MemTableSize, o.MaxOpenFiles = cacheBytes, memTableBytes, maxOpenFiles
	o.L0CompactionThreshold, o.L0StopWritesThreshold = 12, math.MaxInt32 // see admit
	o.EventListener.BackgroundError = o.FS.(*fencefs.Fence).Fail         // Pebble would retry for ever
	for i := range o.Levels {
		o.TargetFileSizes[i] = fileBytes
		o.Levels[i].FilterPolicy = pebble.NoFilterPolicy
		o.Levels[i].Compression = func() *sstable.CompressionProfile { return sstable.NoCompression } // most bytes are hashes
	}
}

func (t *Table) failed() bool {
	if t.err == nil {
		t.err = t.fence.Err()
	}
	return t.err != nil
}

// Err returns the first failure, with api.CodeNoSpace, api.CodeUnavailable or a code of share.Lease.Grow. t may be nil.
func (t *Table) Err() error {
	switch {
	case t == nil || !t.failed():
		return nil
	case api.CodeOf(fencefs.NoSpace(t.path, t.err)) == api.CodeNoSpace:
		return api.Errorf(api.CodeNoSpace, "the disk under %s has no space for temporary files; free some and try again", t.path)
	case errors.As(t.err, new(*api.Error)):
		return t.err
	}
	return api.Errorf(api.CodeUnavailable, "use the temporary files in %s: %w", t.path, t.err)
}

// admit takes disk space for n more bytes, and waits if compactions are behind. Pebble's own wait would not end
// if they fail.
func (t *Table) admit(n int) error {
	for t.fence.Err() == nil && t.db.Metrics().Levels[0].Sublevels >= maxSublevels {
		time.Sleep(compactionPoll)
	}
	// The floor is below that of blocks, so that a peer that is full of them can still check and repair its pins.
	if disk, err := t.fs.GetDiskUsage(t.path); err == nil && disk.AvailBytes < uint64(n)+keepFree(disk.TotalBytes) {
		return syscall.ENOSPC
	}
	t.credit += n
	return t.lease.Grow(int64(n))
}

// Put sets a key for Get and Scan.
func (t *Table) Put(key, value []byte) {
	if t.credit -= len(key) + len(value) + entryOverhead; t.credit < 0 && !t.failed() {
		t.err = t.admit(max(-t.credit, stepBytes))
	}
	if !t.failed() {
		t.err = t.db.Set(key, value, pebble.NoSync)
	}
}

// Get returns the value of a key.
func (t *Table) Get(key []byte) (value []byte, found bool) {
	if t.failed() {
		return nil, false
	}
	value, closer, err := t.db.Get(key)
	if err != nil {
		if !errors.Is(err, pebble.ErrNotFound) {
			t.err = err
		}
		return nil, false
	}
	defer closer.Close()
	return bytes.Clone(value), true
}

// Insert is like Put, and also sets the key for Find.
func (t *Table) Insert(key, value []byte) {
	t.filter.Add(maphash.Bytes(t.seed, key))
	t.Put(key, value)
}

// Find is like Get for the keys of Insert. It rarely reads the disk for an absent one.
func (t *Table) Find(key []byte) (value []byte, found bool) {
	if !t.filter.Has(maphash.Bytes(t.seed, key)) {
		return nil, false
	}
	return t.Get(key)
}

type entry struct{ key, value []byte }

// Scan yields, in order, the keys from start up to but excluding end, with their values.
func (t *Table) Scan(start, end []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		for from := start; from != nil && !t.failed(); {
			var page []entry
			page, from, t.err = t.readPage(from, end)
			for _, e := range page {
				if !yield(e.key, e.value) {
					return
				}
			}
		}
	}
}

// readPage returns the first entries of a range, and the key after them or nil.
func (t *Table) readPage(start, end []byte) (page []entry, next []byte, err error) {
	it, err := t.db.NewIter(&pebble.IterOptions{LowerBound: start, UpperBound: end})
	if err != nil {
		return nil, nil, err
	}
	size := 0
	for it.First(); it.Valid() && size < pageBytes; it.Next() {
		page = append(page, entry{bytes.Clone(it.Key()), bytes.Clone(it.Value())})
		size += len(it.Key()) + len(it.Value())
	}
	if it.Valid() {
		next = bytes.Clone(it.Key())
	}
	return page, next, it.Close()
}

// Close removes the table, or else leaves it to Dir.Clear. t may be nil or closed.
func (t *Table) Close() {
	if t == nil {
		return
	}
	if t.db != nil {
		_ = t.db.Close() // its content is no longer needed
	}
	t.db, t.err = nil, cmp.Or(t.err, pebble.ErrClosed)
	_ = t.fs.RemoveAll(t.path)
	t.lease.Close()
}
