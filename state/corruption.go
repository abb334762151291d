package state

import (
	"errors"
	"fmt"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/internal/storage/pebbledb"
)

// ErrDamaged is returned by Open if the database is corrupt. Unlike other disk errors, it is permanent.
var ErrDamaged = pebbledb.ErrDamaged

// StartOver replaces a corrupt pinset with an empty one, which the peer then rebuilds from its
// snapshots and log. The corrupt database is moved to the returned directory and kept until the next call.
func StartOver(fs vfs.FS, dir string) (kept string, err error) {
	current, leftovers, err := openDir(fs, dir)
	if err != nil {
		return "", err
	}
	last := current
	for _, name := range leftovers {
		if strings.HasPrefix(name, dbPrefix) {
			last = max(last, name) // never reuse a name
		}
	}
	name, err := nextName(last)
	if err != nil {
		return "", err
	}
	kept = fs.PathJoin(dir, "damaged")
	if err := fs.RemoveAll(kept); err != nil {
		return "", err
	}
	// Create the new database before switching to it, so a crash leaves one or the other.
	if err := createEmpty(fs, fs.PathJoin(dir, name)); err != nil {
		return "", err
	}
	if err := atomicfile.SyncDir(fs, dir); err != nil {
		return "", err
	}
	if err := writeCurrent(fs, dir, name); err != nil {
		return "", err
	}
	return kept, errors.Join(fs.Rename(fs.PathJoin(dir, current), kept), atomicfile.SyncDir(fs, dir))
}

// createEmpty creates an empty pinset database in dir.
func createEmpty(fs vfs.FS, dbDir string) error {
	if err := fs.MkdirAll(dbDir, 0o700); err != nil {
		return err
	}
	cache := pebble.NewCache(1 << 20)
	defer cache.Unref()
	g, err := openGeneration(fs, dbDir, cache, true, CommandVersion)
	if err != nil {
		return err
	}
	if err := g.db.Close(); err != nil {
		return fmt.Errorf("create pinset database in %s: %w", dbDir, err)
	}
	return nil
}
