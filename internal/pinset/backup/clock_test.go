package backup_test

import (
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
)

func TestBackupsFromTheFutureDoNotDisplaceNewerOnes(t *testing.T) {
	fs, source := vfs.NewMem(), &fakeSource{cluster: "c"}
	k, err := backup.NewKeeper(backup.KeeperConfig{Dir: "backups", Interval: time.Hour, Keep: 3}, source, fs, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	for i, years := range []int{1, 1, 1, 0, 0, 0} {
		source.set(1 + i)
		if err := k.Backup(t.Context(), time.Unix(2e9, 0).AddDate(years, 0, i)); err != nil {
			t.Fatal(err)
		}
	}
	if _, pins := readBackups(t, fs); len(pins) != 3 || slices.Min(pins) != 4 {
		t.Errorf("kept backups of %v pins, want the last three", pins)
	}
}
