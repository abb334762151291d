package daemon

import (
	"context"
	"log/slog"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/internal/backup"
	"github.com/holdfast-ipfs/holdfast/state"
)

// openBackups returns the scheduled pinset backups, or nil if they are not configured.
func openBackups(o Options, fs vfs.FS, pinset *state.Pinset, catchUp func(context.Context) error, logger *slog.Logger) (*backup.Keeper, error) {
	c := o.Config
	if c.BackupFolder == "" {
		return nil, nil
	}
	folder := c.BackupFolder
	if !filepath.IsAbs(folder) {
		folder = filepath.Join(o.Dir, folder)
	}
	return backup.NewKeeper(backup.KeeperConfig{Folder: folder, Interval: c.BackupInterval, Keep: c.BackupKeep, CatchUp: catchUp},
		pinset, fs, logger.With("part", "backup"))
}
