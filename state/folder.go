package state

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// The folder of a pinset holds CURRENT, a file with the name of the folder of
// the database that counts. Restore makes another and changes CURRENT.
const (
	currentFile     = "CURRENT"
	currentTemp     = "CURRENT.tmp"
	folderPrefix    = "db-"
	firstGeneration = folderPrefix + "000001"
)

// openFolder returns the name of the database's folder, and of what an
// interrupted restore left behind.
func openFolder(fs vfs.FS, dir string) (current string, remains []string, err error) {
	if err := atomicfile.MakeDir(fs, dir); err != nil {
		return "", nil, fmt.Errorf("create folder of the pinset: %w", err)
	}
	names, err := fs.List(dir)
	if err != nil {
		return "", nil, fmt.Errorf("read folder of the pinset: %w", err)
	}
	if current, err = readCurrent(fs, dir); err != nil {
		return "", nil, err
	}
	databases := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !strings.HasPrefix(name, folderPrefix) })
	if current == "" {
		if len(databases) > 0 {
			return "", nil, fmt.Errorf("folder of the pinset %s holds %s but no file %s that names the database: it is damaged; remove the folder to fetch the pinset from the other peers", dir, databases[0], currentFile)
		}
		// CURRENT comes first: a database without it would look like damage.
		return firstGeneration, nil, writeCurrent(fs, dir, firstGeneration)
	}
	if len(databases) > 0 && !slices.Contains(databases, current) {
		return "", nil, fmt.Errorf("%s in %s is damaged: it names %s, and there is only %s; remove the folder to fetch the pinset from the other peers", currentFile, dir, current, strings.Join(databases, ", "))
	}
	for _, name := range names {
		if name == currentTemp || strings.HasPrefix(name, folderPrefix) && name != current {
			remains = append(remains, name)
		}
	}
	return current, remains, nil
}

// nextName is the name of the folder after db-000001 and so on.
func nextName(name string) (string, error) {
	n, err := strconv.ParseUint(strings.TrimPrefix(name, folderPrefix), 10, 64)
	if err != nil {
		return "", fmt.Errorf("folder %q is not named by a number: %w", name, err)
	}
	return folderName(n + 1), nil
}

func folderName(number uint64) string { return fmt.Sprintf("%s%06d", folderPrefix, number) }

// readCurrent returns the name in CURRENT, or "" when there is no such file.
func readCurrent(fsys vfs.FS, dir string) (string, error) {
	f, err := fsys.Open(fsys.PathJoin(dir, currentFile))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("read %s: %w", currentFile, err)
	}
	data, err := io.ReadAll(f)
	if err = errors.Join(err, f.Close()); err != nil {
		return "", fmt.Errorf("read %s: %w", currentFile, err)
	}
	// Nothing but what writeCurrent writes: half a name is the name of another.
	var number uint64
	if _, err := fmt.Sscanf(string(data), folderPrefix+"%d\n", &number); err != nil || string(data) != folderName(number)+"\n" {
		return "", fmt.Errorf("%s in %s is damaged: it says %q; remove the folder to fetch the pinset from the other peers", currentFile, dir, data)
	}
	return folderName(number), nil
}

// writeCurrent changes CURRENT in one step that is on disk on return. After an
// error it may say either.
func writeCurrent(fs vfs.FS, dir, name string) error {
	if err := atomicfile.Replace(fs, fs.PathJoin(dir, currentFile), []byte(name+"\n")); err != nil {
		return fmt.Errorf("write %s: %w", currentFile, err)
	}
	return nil
}
