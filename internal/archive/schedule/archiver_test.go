package schedule

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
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

// inlinePins is a cluster whose pins need no blocks.
type inlinePins struct {
	archive.Source
	count int
}

func (c inlinePins) BackupPinset(context.Context) (api.BackupInfo, io.ReadCloser, error) {
	var export bytes.Buffer
	packed := gzip.NewWriter(&export)
	_, err := packed.Write(bytes.Repeat([]byte(`{"cid":"bafkqaaa"}`+"\n"), c.count))
	return api.BackupInfo{Cluster: "ours"}, io.NopCloser(&export), errors.Join(err, packed.Close())
}

func TestShrinkHoldsThePruneForAPerson(t *testing.T) {
	dir, keep := t.TempDir(), api.BackupRetention{Last: 2}
	manual, err := archive.Open(t.Context(), target.Directory(vfs.Default, dir), archive.Options{Cache: t.TempDir(), Create: true})
	if err != nil {
		t.Fatal(err)
	}
	a := Archiver{Cache: t.TempDir(), Logger: slog.New(slog.DiscardHandler)}
	req := api.BackupScheduleRequest{BackupSchedule: api.BackupSchedule{Target: dir, Archive: manual.ID(), Keep: keep}}
	scheduled := func(pins int) error {
		a.Source = func() archive.Source { return inlinePins{count: pins} }
		_, err := a.Backup(t.Context(), req, nil)
		return errors.Join(err, a.Prune(t.Context(), req, "ours", nil))
	}
	if err := scheduled(3); err != nil {
		t.Fatal(err)
	}
	for range 3 {
		targettest.WantError(t, scheduled(0), "from 3 to 0 pins")
	}
	if result, err := manual.Prune(t.Context(), archive.PruneOptions{Keep: keep}); err != nil || len(result.Removed) != 2 {
		t.Fatalf("a manual prune gave %+v, %v", result, err)
	}
	if err := scheduled(0); err != nil {
		t.Error(err)
	}
}
