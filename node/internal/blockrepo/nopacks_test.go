package blockrepo

import (
	"bytes"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestLargeBlocksWithoutPacks(t *testing.T) {
	fs := vfs.NewMem()
	s := openTestHybrid(t, fs)
	defer s.Close()
	for _, step := range []struct {
		name          string
		allow, packed bool
	}{{"forbidden", false, false}, {"still forbidden", false, false}, {"allowed", true, true}, {"forbidden too late", false, true}} {
		if err := AllowPacks(fs, fs.PathDir(dbPath), step.allow); err != nil {
			t.Fatal(err)
		}
		key, data := blockOf(step.name, largeBlockSize)
		if err := s.Put(t.Context(), key, data); err != nil {
			t.Fatal(err)
		}
		if got, err := s.Get(t.Context(), key); err != nil || !bytes.Equal(got, data) {
			t.Errorf("%s: read %d of %d bytes: %v", step.name, len(got), len(data), err)
		}
		if _, err := s.db.Get(t.Context(), key); (err != nil) != step.packed {
			t.Errorf("%s: reading the block from the database: %v", step.name, err)
		}
	}
}
