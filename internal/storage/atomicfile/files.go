package atomicfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// temporarySuffix ends the name under which a file is written. What a crash
// leaves there is replaced by the next write of the same file.
const temporarySuffix = ".tmp"

// Replace makes path hold data: after a crash it has the old content or the new.
// After an error it may have either. One file is replaced by one at a time.
func Replace(fs vfs.FS, path string, data []byte) error {
	return ReplaceWith(fs, path, func(out io.Writer) error {
		_, err := out.Write(bytes.Clone(data)) // a vfs.File may change what it writes
		return err
	})
}

// ReplaceWith is Replace for what is written piece by piece. When write fails,
// the old content stays.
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

// Create writes a file that is on disk on return; its name is when its folder has
// been synced as well. It is for folders that nobody reads before they are
// complete.
func Create(fs vfs.FS, path string, data []byte) error {
	return create(fs, path, func(out io.Writer) error {
		_, err := out.Write(bytes.Clone(data)) // a vfs.File may change what it writes
		return err
	})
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

// SyncDir makes durable which names a folder has.
func SyncDir(fs vfs.FS, dir string) error {
	if dir == "" {
		dir = "."
	}
	folder, err := fs.OpenDir(dir)
	if err != nil {
		return fmt.Errorf("open folder %s: %w", dir, err)
	}
	if err := errors.Join(folder.Sync(), folder.Close()); err != nil {
		return fmt.Errorf("sync folder %s: %w", dir, err)
	}
	return nil
}

// MakeDir creates a folder, for its owner only, and its missing parents so that
// they survive a crash: each is synced, and so is the first one that was there.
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
