package store

import (
	"errors"
	"fmt"
	"log/slog"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/countfs"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
)

// A lookup must not read a table's entire Bloom filter once the filters have outgrown the cache.
func TestLookupsBeyondTheCacheReadLittle(t *testing.T) {
	const records, lookups, cacheBytes = 40_000, 100, 32 << 10
	disk := countfs.New(vfs.NewMem())
	s, err := Open(disk, "tracker", cacheBytes, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	var wanted []cid.Cid
	b := s.Batch()
	for n := range records {
		hash, hashErr := multihash.Encode(fmt.Appendf(nil, "%08d", n), multihash.IDENTITY)
		c := cid.NewCidV1(cid.Raw, hash)
		err = errors.Join(err, hashErr, b.Put(c.KeyString(), nil, &record.Record{Status: api.StatusPinned, Mode: api.ModeRecursive}))
		if n%(records/lookups) == 0 {
			wanted = append(wanted, c)
		}
	}
	if err := errors.Join(err, b.Commit(), s.db.Compact(t.Context(), []byte{0}, []byte{0xff}, false)); err != nil {
		t.Fatal(err)
	}
	defer s.cache.Reserve(2 * memTableBytes)() // as the memtables of a busy store do
	disk.Reset()
	found := 0
	err = s.Each(wanted, func(_ int, _ record.Record, known bool) error {
		if known {
			found++
		}
		return nil
	})
	if each := disk.Counts().BytesRead / lookups; err != nil || found != lookups || each == 0 || each > 8<<10 {
		t.Errorf("found %d of %d records, and read %d bytes for each; %v", found, lookups, each, err)
	}
}
