package blockrepo

import (
	"context"
	"sync/atomic"
	"testing"

	ds "github.com/ipfs/go-datastore"
	pebbleds "github.com/ipfs/go-ds-pebble"
)

// Disk usage is the same after a restart, and small once everything is deleted. Pebble's own figure
// omits blob files after opening.
func TestUsageAfterRestart(t *testing.T) {
	ctx, dir := context.Background(), t.TempDir()
	open := func() *pebbleStore {
		inner, err := pebbleds.NewDatastore(dir, pebbleds.WithPebbleOpts(pebbleOptions(new(atomic.Bool))))
		if err != nil {
			t.Fatal(err)
		}
		return newPebbleStore(inner, new(atomic.Bool))
	}
	usage := func(s *pebbleStore) uint64 {
		size, err := s.DiskUsage(ctx)
		if err != nil {
			t.Fatal(err)
		}
		return size
	}
	const values, size = 20, 1 << 20
	store := open()
	key := func(i int) ds.Key { return ds.NewKey(string(rune('a' + i))) }
	for i := range values {
		if err := store.Put(ctx, key(i), random(size)); err != nil {
			t.Fatal(err)
		}
	}
	for range 2 { // the first Close flushes the last values
		if err := store.Close(); err != nil {
			t.Fatal(err)
		}
		store = open()
	}
	defer store.Close()
	if got := usage(store); got < values*size || got > 4*values*size {
		t.Errorf("after restarts the store takes %d bytes, want %d or a bit more", got, values*size)
	}
	for i := range values {
		if err := store.Delete(ctx, key(i)); err != nil {
			t.Fatal(err)
		}
	}
	if err := store.DB.Flush(); err != nil {
		t.Fatal(err)
	}
	if err := store.DB.Compact(ctx, []byte{0}, []byte{0xff}, false); err != nil {
		t.Fatal(err)
	}
	if got := usage(store); got > 4*values*size {
		t.Errorf("without its values the store takes %d bytes", got)
	}
}
