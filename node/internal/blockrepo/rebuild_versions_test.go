package blockrepo

import (
	"errors"
	"strings"
	"testing"

	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// A compaction erases the sequence numbers of the latest writes. Tables and logs that are no longer in
// use must not override those, but do stand in for a lost table.
func TestRebuildWithObsoleteFiles(t *testing.T) {
	root, created := ds.NewKey("/local/filesroot"), ds.NewKey("/ipns/created")
	for _, obsolete := range []string{".sst", ".log"} {
		for _, fault := range []string{"footer", "newest table"} {
			t.Run(obsolete+" "+fault, func(t *testing.T) {
				r, ctx := newClosedRepo(t), t.Context()
				// Pebble deletes these in the background. A copy of one could lack the table that deletes its keys.
				initial := r.contents(dbPath)
				s, left := openTestHybrid(t, r.fs), map[string]string{}
				write := func(key ds.Key, value []byte, leave string) {
					if r.values[key] = value; value == nil {
						must(t, s.Delete(ctx, key))
					} else {
						must(t, s.Put(ctx, key, value))
					}
					must(t, errors.Join(s.Sync(ctx, key), s.db.DB.Flush()))
					for name, data := range r.contents(dbPath) {
						if _, old := initial[name]; !old && strings.HasSuffix(name, leave) {
							left[name] = data
						}
					}
				}
				write(created, nil, obsolete)
				write(root, []byte("old"), obsolete)
				write(root, []byte("new"), "nothing")
				write(created, []byte("new"), "nothing")
				must(t, s.db.DB.Compact(ctx, []byte("/"), []byte("z"), false))
				if fault == "newest table" {
					write(root, []byte("newest"), ".log")
				}
				must(t, s.Close())
				replaceLogs(r, left)
				if fault == "footer" {
					r.corrupt(r.file(".sst"), "footer")
				} else {
					r.corrupt(r.file(".sst"), "gone")
				}
				r.recover(true)
				if lost, _ := r.lost(); lost > 0 {
					t.Errorf("%d keys are lost", lost)
				}
			})
		}
	}
}

// replaceLogs deletes the logs, and then restores those of the given files that are absent.
func replaceLogs(r *closedRepo, files map[string]string) {
	fs := r.fs
	for name := range r.contents(dbPath) {
		if strings.HasSuffix(name, ".log") {
			must(r.t, fs.Remove(fs.PathJoin(dbPath, name)))
		}
	}
	for name, data := range files {
		if _, err := fs.Stat(fs.PathJoin(dbPath, name)); err != nil {
			must(r.t, atomicfile.Create(fs, fs.PathJoin(dbPath, name), []byte(data)))
		}
	}
}
