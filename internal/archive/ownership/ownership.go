package ownership

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// Applies reports whether this process is root and dir belongs to another user.
func Applies(dir string) bool {
	info, err := os.Stat(dir)
	if err != nil {
		return false
	}
	_, _, other := otherOwner(info)
	return other
}

// Inherit gives path and everything below it the owner of its directory. It leaves out links of both kinds,
// which that owner may have made to files of others.
func Inherit(path string) {
	if os.Geteuid() != 0 {
		return
	}
	parent, err := os.OpenRoot(filepath.Dir(path))
	if err != nil {
		return
	}
	defer parent.Close()
	info, err := parent.Stat(".")
	if err != nil {
		return
	}
	if user, group, other := otherOwner(info); other {
		_ = fs.WalkDir(parent.FS(), filepath.Base(path), func(name string, _ fs.DirEntry, _ error) error {
			if found, err := parent.Lstat(name); err == nil && (found.IsDir() || found.Mode().IsRegular() && hasOneName(found)) {
				_ = parent.Lchown(name, user, group)
			} else if name == filepath.Base(path) { // WalkDir follows a symbolic link only there
				return fs.SkipAll
			}
			return nil
		})
	}
}

// MkdirAll creates a private directory and its parents. Each new one inherits its owner.
func MkdirAll(dir string) error {
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) && filepath.Dir(dir) != dir {
		if err := MkdirAll(filepath.Dir(dir)); err != nil {
			return err
		}
		defer Inherit(dir)
	}
	return os.MkdirAll(dir, 0o700)
}
