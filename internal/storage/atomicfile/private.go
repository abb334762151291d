package atomicfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// ReplacePrivate is Replace on this machine's disks for a file that only its
// owner may read. Several processes may do so at once: one of them wins.
func ReplacePrivate(path string, data []byte) error {
	return place(path, data, os.Rename)
}

// CreatePrivate makes such a file unless there is one, which it says. It never
// replaces what somebody else has just made.
func CreatePrivate(path string, data []byte) (made bool, err error) {
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	err = place(path, data, os.Link)
	if errors.Is(err, fs.ErrExist) {
		return false, nil
	}
	return err == nil, err
}

// place writes a file of a name that nobody else uses and gives it the right one.
func place(path string, data []byte, name func(from, to string) error) error {
	file, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*") // 0600
	if err != nil {
		return err
	}
	defer os.Remove(file.Name()) // fails when it was renamed, which is well
	_, err = file.Write(data)
	if err = errors.Join(err, file.Sync(), file.Close()); err != nil {
		return err
	}
	if err := name(file.Name(), path); err != nil {
		return err
	}
	return SyncDir(vfs.Default, filepath.Dir(path))
}
