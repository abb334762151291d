package atomicfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// ReplacePrivate is like Replace for a file with mode 0600 on the OS file system. If several
// processes call it at once, one of them wins.
func ReplacePrivate(path string, data []byte) error {
	return writeViaTemp(path, data, os.Rename)
}

// CreatePrivate atomically creates a file with mode 0600 unless it exists, and reports whether it
// did. It never replaces a file that another process has just created.
func CreatePrivate(path string, data []byte) (created bool, err error) {
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	err = writeViaTemp(path, data, os.Link)
	if errors.Is(err, fs.ErrExist) {
		return false, nil
	}
	return err == nil, err
}

// writeViaTemp writes data to a unique temporary file and calls name to give it its final path.
func writeViaTemp(path string, data []byte, name func(from, to string) error) error {
	file, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*") // mode 0600
	if err != nil {
		return err
	}
	defer os.Remove(file.Name()) // fails harmlessly after a rename
	_, err = file.Write(data)
	if err = errors.Join(err, file.Sync(), file.Close()); err != nil {
		return err
	}
	if err := name(file.Name(), path); err != nil {
		return err
	}
	return SyncDir(vfs.Default, filepath.Dir(path))
}
