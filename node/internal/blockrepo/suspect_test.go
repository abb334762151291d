package blockrepo

import (
	"errors"
	"io/fs"
	"syscall"
	"testing"
)

// A table that a compaction removes after a failed read is not missing.
func TestSuspectIsCompactedAway(t *testing.T) {
	for _, reportFirst := range []bool{true, false} {
		r := newClosedRepo(t)
		table, s := r.file(".sst"), openTestHybrid(t, r.fs)
		report := func() { s.db.suspects.reportError(&fs.PathError{Op: "read", Path: table, Err: syscall.EIO}) }
		if reportFirst {
			report()
		}
		must(t, errors.Join(s.db.DB.Compact(t.Context(), []byte("/"), []byte("z"), false), s.Close()))
		if _, err := r.fs.Stat(table); err == nil {
			t.Fatal("the table is still there")
		}
		if !reportFirst {
			report()
		}
		if err := s.db.suspects.checkSuspect(true); err != nil {
			t.Error(err)
		}
	}
}
