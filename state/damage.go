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

// ErrDamaged is what Open says of a database whose bytes are not what was written
// to it. Other errors of a disk may pass; this one does not.
var ErrDamaged = pebbledb.ErrDamaged

// StartOver makes an empty pinset of one that Open calls damaged, for a peer that
// makes it anew from its snapshots and its log. What was there is kept in another
// folder, whose path it returns, until it is called again.
func StartOver(fs vfs.FS, dir string) (kept string, err error) {
	current, remains, err := openFolder(fs, dir)
	if err != nil {
		return "", err
	}
	last := current
	for _, name := range remains {
		if strings.HasPrefix(name, folderPrefix) {
			last = max(last, name) // none of their names is used again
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
	// The new database is whole before it counts: a crash leaves the old one, or it.
	if err := makeEmpty(fs, fs.PathJoin(dir, name)); err != nil {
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

// makeEmpty makes a database without pins.
func makeEmpty(fs vfs.FS, folder string) error {
	if err := fs.MkdirAll(folder, 0o700); err != nil {
		return err
	}
	cache := pebble.NewCache(1 << 20)
	defer cache.Unref()
	g, err := openGeneration(fs, folder, cache, true, CommandVersion)
	if err != nil {
		return err
	}
	if err := g.db.Close(); err != nil {
		return fmt.Errorf("make a pinset database in %s: %w", folder, err)
	}
	return nil
}
