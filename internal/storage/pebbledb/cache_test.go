package pebbledb

import (
	"encoding/binary"
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestCacheFollowsThePins(t *testing.T) {
	const least, most, memTable = 2 << 20, 8 << 20, 256 << 10
	cache := NewCache(least, most, memTable)
	defer cache.Unref()
	db, _, err := Open("db", Config{FS: vfs.NewMem(), Cache: cache.Cache, Tune: func(o *pebble.Options) { o.MemTableSize = memTable }})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	batch := db.NewBatch()
	for i := range uint32(2 * most >> 10) {
		err = errors.Join(err, batch.Set(binary.BigEndian.AppendUint32(nil, i), make([]byte, 1<<10), nil))
	}
	if err := errors.Join(err, batch.Commit(pebble.NoSync), db.Flush()); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		pins uint64
		want int64
	}{{0, least}, {2 * cachedPins, 2 * least}, {100 * cachedPins, most}, {cachedPins, least}} {
		cache.Fit(c.pins)
		all, err := db.NewIter(nil)
		if err != nil {
			t.Fatal(err)
		}
		for ok := all.First(); ok; ok = all.Next() {
		}
		if err := all.Close(); err != nil {
			t.Fatal(err)
		}
		if got := cache.Metrics().Size; got < c.want-1<<20 || got > c.want+1<<20 {
			t.Errorf("%d bytes are cached for %d pins, want about %d", got, c.pins, c.want)
		}
	}
}

func TestOpenIteratorsLeaveRoomInTheCache(t *testing.T) {
	const size = 2 << 20
	cache := NewCache(size, size, size)
	defer cache.Unref()
	db, _, err := Open("db", Config{FS: vfs.NewMem(), Cache: cache.Cache, Tune: func(o *pebble.Options) { o.MemTableSize = size }})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	const keys = 6 * size >> 10
	for i := range uint32(keys) {
		if err = errors.Join(err, db.Set(binary.BigEndian.AppendUint32(nil, i), make([]byte, 1<<10), pebble.NoSync)); i%1000 == 0 {
			scan, err := db.NewIter(nil)
			if err != nil {
				t.Fatal(err)
			}
			defer scan.Close()
		}
	}
	if err := errors.Join(err, db.Flush()); err != nil {
		t.Fatal(err)
	}
	cached := func() int64 {
		for i := range uint32(keys) {
			if _, value, err := db.Get(binary.BigEndian.AppendUint32(nil, i)); err != nil || value.Close() != nil {
				t.Fatal(i, err)
			}
		}
		return cache.Metrics().Size
	}
	before := cached()
	cache.OffsetMemTables(db)
	if after := cached(); before > size/8 || after < size/3 || after > size+size/8 {
		t.Errorf("%d bytes are cached without the offset, and %d with it; want about 0 and up to %d", before, after, size)
	}
}
