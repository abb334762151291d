package schedule

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/archive"
	"github.com/holdfast-ipfs/holdfast/internal/archive/target"
	"github.com/holdfast-ipfs/holdfast/internal/archive/target/targettest"
)

func TestArchiverWritesOnlyToItsArchive(t *testing.T) {
	ours, other, empty := t.TempDir(), t.TempDir(), t.TempDir()
	created, err := archive.Open(t.Context(), target.Directory(vfs.Default, ours), archive.Options{Create: true})
	_, err2 := archive.Open(t.Context(), target.Directory(vfs.Default, other), archive.Options{Create: true})
	if err != nil || err2 != nil {
		t.Fatal(errors.Join(err, err2))
	}
	a := Archiver{Cache: t.TempDir(), Logger: slog.New(slog.DiscardHandler)}
	req := api.BackupScheduleRequest{BackupSchedule: api.BackupSchedule{Target: ours, Archive: created.ID()}}
	if err := a.Check(t.Context(), req); err != nil {
		t.Error(err)
	}
	for location, want := range map[string]string{other: "another backup", empty: "mounted", filepath.Join(empty, "backup"): "mounted", "backup": "relative"} {
		req.Target = location
		_, err := a.Backup(t.Context(), req, nil)
		for _, err := range []error{err, a.Check(t.Context(), req), a.Prune(t.Context(), req, "ours", nil)} {
			targettest.WantError(t, err, want)
		}
	}
	for _, dir := range []string{ours, other} {
		targettest.WantNames(t, target.Directory(vfs.Default, dir), "", "holdfast-backup.json")
	}
	if entries, err := os.ReadDir(empty); err != nil || len(entries) > 0 {
		t.Errorf("created %v, %v", entries, err)
	}
}
