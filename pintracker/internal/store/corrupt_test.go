package store

import (
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/faultfs"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
)

// If any file is missing, empty, truncated or has a flipped bit, the store opens with fewer records
// or none, and never returns wrong data.
func TestStoreLosesFiles(t *testing.T) {
	base := readableStore(t)
	intact, err := storeOn(crashClone(base))
	if err != nil {
		t.Fatal(err)
	}
	all, err := intact.Page(api.StatusUndefined, "", faultyRecords*2)
	if err := errors.Join(err, intact.Close()); err != nil {
		t.Fatal(err)
	}
	told := map[string]string{}
	for _, e := range all {
		told[e.Cid] = fmt.Sprint(e.Rec)
	}
	names, err := base.List("tracker")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		for _, loss := range faultfs.Losses {
			t.Run(name+" "+loss, func(t *testing.T) {
				t.Parallel()
				fs := crashClone(base)
				if lost, err := faultfs.Lose(fs, "tracker/"+name, loss); err != nil || !lost {
					if err != nil {
						t.Error(err)
					}
					return
				}
				// Corruption that Open does not read is hit here, and detected at the next start.
				found := all[:0:0]
				for n := range 3 {
					s, err := storeOn(fs)
					if err != nil {
						t.Fatalf("start %d: %v", n, err)
					}
					found, err = s.Page(api.StatusUndefined, "", faultyRecords*2)
					if closed := s.Close(); closed != nil {
						t.Error(closed)
					}
					if err == nil {
						break
					}
					if n > 0 {
						t.Errorf("start %d met the same damage again: %v", n, err)
					}
				}
				for _, e := range found {
					if fmt.Sprint(e.Rec) != told[e.Cid] {
						t.Errorf("another record of %x: %v", e.Cid, e.Rec)
					}
				}
				t.Logf("%d of %d records are left", len(found), len(all))
			})
		}
	}
}

// A manifest with a flipped bit describes an earlier state. The store must then be empty, not partial.
func TestCorruptManifest(t *testing.T) {
	fs := vfs.NewCrashableMem()
	s, err := storeOn(fs)
	if err != nil {
		t.Fatal(err)
	}
	const flushes, each = 5, 4
	for n := range flushes * each {
		rec := record.Record{Status: api.StatusPinned, Mode: api.ModeRecursive, Revision: uint64(n + 1)}
		b := s.Batch()
		if err := errors.Join(b.Put(nthCid(n).KeyString(), nil, &rec), b.Commit()); err != nil {
			t.Fatal(err)
		}
		if n%each == 1 {
			if err := s.db.Flush(); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	at, err := pebble.Peek("tracker", fs)
	if err != nil {
		t.Fatal(err)
	}
	file, err := fs.Open(at.ManifestFilename)
	if err != nil {
		t.Fatal(err)
	}
	list, err := io.ReadAll(file)
	if err := errors.Join(err, file.Close()); err != nil {
		t.Fatal(err)
	}
	for spot := 3; spot < len(list); spot += 11 {
		broken := crashClone(fs)
		file, err := broken.OpenReadWrite(at.ManifestFilename, vfs.WriteCategoryUnspecified)
		if err != nil {
			t.Fatal(err)
		}
		_, err = file.WriteAt([]byte{list[spot] ^ 4}, int64(spot))
		if err := errors.Join(err, file.Sync(), file.Close()); err != nil {
			t.Fatal(err)
		}
		s, err := storeOn(broken)
		if err != nil {
			t.Errorf("byte %d: %v", spot, err)
			continue
		}
		page, err := s.Page(api.StatusUndefined, "", flushes*each*2)
		if err := errors.Join(err, s.Close()); err != nil || len(page) != 0 {
			t.Errorf("byte %d: %d records of %d, %v", spot, len(page), flushes*each, err)
		}
	}
}
