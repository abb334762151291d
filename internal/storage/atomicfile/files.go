package atomicfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// temporarySuffix marks a file that is being written. The next write of the same file overwrites a
// leftover from a crash.
const temporarySuffix = ".tmp"

// Replace atomically and durably sets the content of path. After a crash or an error the file has
// either the old or the new content. It must not be called concurrently for one path.
func Replace(fs vfs.FS, path string, data []byte) error {
	return ReplaceWith(fs, path, writeBytes(data))
}

// ReplaceWith is like Replace but streams the content from write. If write fails, the old content is kept.
func ReplaceWith(fs vfs.FS, path string, write func(io.Writer) error) error {
	temporary := path + temporarySuffix
	err := create(fs, temporary, write)
	if err == nil {
		err = fs.Rename(temporary, path)
	}
	if err != nil {
		_ = fs.Remove(temporary) // best effort, see temporarySuffix
		return err
	}
	return SyncDir(fs, fs.PathDir(path))
}

// Create writes and syncs a file, but not its directory. It is not atomic, and is meant for
// directories that are not read until they are complete.
func Create(fs vfs.FS, path string, data []byte) error {
	return create(fs, path, writeBytes(data))
}

func writeBytes(data []byte) func(io.Writer) error {
	return func(out io.Writer) error {
		_, err := out.Write(bytes.Clone(data)) // a vfs.File may modify the buffer
		return err
	}
}

func create(fs vfs.FS, path string, write func(io.Writer) error) error {
	file, err := fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	if err := write(file); err != nil {
		return errors.Join(err, file.Close())
	}
	return errors.Join(file.Sync(), file.Close())
}

// Read returns the content of a file.
func Read(fs vfs.FS, path string) ([]byte, error) {
	file, err := fs.Open(path)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(file)
	return data, errors.Join(err, file.Close())
}

// SyncFile makes a file that other code has written durable, with its directory entry.
func SyncFile(fs vfs.FS, path string) error {
	file, err := fs.Open(path)
	if err != nil {
		return err
	}
	if err := errors.Join(file.Sync(), file.Close()); err != nil {
		return fmt.Errorf("sync %s: %w", path, err)
	}
	return SyncDir(fs, fs.PathDir(path))
}

// SyncDir makes the entries of a directory durable.
func SyncDir(fs vfs.FS, dir string) error {
	if dir == "" {
		dir = "."
	}
	handle, err := fs.OpenDir(dir)
	if err != nil {
		return fmt.Errorf("open directory %s: %w", dir, err)
	}
	if err := errors.Join(handle.Sync(), handle.Close()); err != nil {
		return fmt.Errorf("sync directory %s: %w", dir, err)
	}
	return nil
}

// MakeDir durably creates a directory and its missing parents with mode 0700.
func MakeDir(fs vfs.FS, dir string) error {
	var parents []string
	for path := dir; ; {
		parent := fs.PathDir(path)
		if parent == path {
			break
		}
		parents = append(parents, parent)
		if _, err := fs.Stat(parent); err == nil {
			break
		}
		path = parent
	}
	if err := fs.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	for _, parent := range parents {
		if err := SyncDir(fs, parent); err != nil {
			return err
		}
	}
	return nil
}
