package state

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/internal/storage/pebbledb"
)

// The pinset directory holds a file, CURRENT, that names the active database directory. Restore
// creates a new database and then rewrites CURRENT.
const (
	currentFile     = "CURRENT"
	currentTemp     = "CURRENT.tmp"
	dbPrefix        = "db-"
	firstGeneration = dbPrefix + "000001"
)

// openDir creates the pinset directory if needed. It returns the name of the active database and
// the leftovers of interrupted restores.
func openDir(fs vfs.FS, dir string) (current string, leftovers []string, err error) {
	if err := atomicfile.MakeDir(fs, dir); err != nil {
		return "", nil, fmt.Errorf("create pinset directory: %w", err)
	}
	names, err := fs.List(dir)
	if err != nil {
		return "", nil, fmt.Errorf("read pinset directory: %w", err)
	}
	if current, err = readCurrent(fs, dir); err != nil {
		return "", nil, err
	}
	databases := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !strings.HasPrefix(name, dbPrefix) })
	if current == "" {
		if len(databases) > 0 {
			return "", nil, fmt.Errorf("pinset directory %s is corrupt: it contains %s but no %s file; "+
				"remove the directory to fetch the pinset from the other peers", dir, databases[0], currentFile)
		}
		// Write CURRENT first: a database without it would look corrupt.
		return firstGeneration, nil, writeCurrent(fs, dir, firstGeneration)
	}
	if len(databases) > 0 && !slices.Contains(databases, current) {
		return "", nil, fmt.Errorf("%s in %s is corrupt: it names %s, but only %s exists; "+
			"remove the directory to fetch the pinset from the other peers", currentFile, dir, current, strings.Join(databases, ", "))
	}
	for _, name := range names {
		if name == currentTemp || strings.HasPrefix(name, dbPrefix) && name != current {
			leftovers = append(leftovers, name)
		}
	}
	return current, leftovers, nil
}

// nextName returns the database name that follows name, such as db-000002 after db-000001.
func nextName(name string) (string, error) {
	n, err := strconv.ParseUint(strings.TrimPrefix(name, dbPrefix), 10, 64)
	if err != nil {
		return "", fmt.Errorf("invalid database directory name %q: %w", name, err)
	}
	return dbName(n + 1), nil
}

func dbName(number uint64) string { return fmt.Sprintf("%s%06d", dbPrefix, number) }

// readCurrent returns the name in CURRENT, or "" when there is no such file.
func readCurrent(fsys vfs.FS, dir string) (string, error) {
	data, err := atomicfile.Read(fsys, fsys.PathJoin(dir, currentFile))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("read %s: %w", currentFile, err)
	}
	// Require the exact format: a truncated name could be that of another database.
	var number uint64
	if _, err := fmt.Sscanf(string(data), dbPrefix+"%d\n", &number); err != nil || string(data) != dbName(number)+"\n" {
		return "", fmt.Errorf("%s in %s is corrupt: it contains %q; "+
			"remove the directory to fetch the pinset from the other peers", currentFile, dir, data)
	}
	return dbName(number), nil
}

// writeCurrent atomically and durably replaces CURRENT. After an error the file may hold either the
// old or the new name.
func writeCurrent(fs vfs.FS, dir, name string) error {
	if err := atomicfile.Replace(fs, fs.PathJoin(dir, currentFile), []byte(name+"\n")); err != nil {
		return fmt.Errorf("write %s: %w", currentFile, err)
	}
	return nil
}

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

// createEmpty creates an empty pinset database in dbDir.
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
