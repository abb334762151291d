package extract

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// replace moves from to the place of old. Between regular files, the new one becomes what the old one was to its
// owner, or else commit copies it into the old one.
func (m *move) replace(from, to string, old fs.FileInfo) error {
	staged, err := m.root.Lstat(from)
	if err != nil {
		return err
	}
	files := old.Mode().IsRegular() && staged.Mode().IsRegular()
	if files {
		mode := old.Mode().Perm()
		if m.exact {
			mode = staged.Mode().Perm()
		}
		inherited, err := m.inherit(from, to, mode)
		if err != nil {
			return err
		}
		if !inherited && m.isWritable(to) {
			m.copies = append(m.copies, rename{from, to})
			return nil
		}
	}
	switch err := m.moveAside(to); {
	case files && atomicfile.IsMountPoint(err):
		m.copies = append(m.copies, rename{from, to})
		return nil
	case err != nil:
		return err
	}
	return m.rename(from, to)
}

func (m *move) inherit(from, to string, mode fs.FileMode) (bool, error) {
	if err := m.root.Chmod(from, 0o600); err != nil && !errors.Is(err, errors.ErrUnsupported) && !errors.Is(err, fs.ErrPermission) {
		return false, err
	}
	file, err := m.root.OpenFile(from, os.O_WRONLY, 0)
	if err != nil {
		return false, err
	}
	return atomicfile.Inherit(file, filepath.Join(m.dir, to), mode), file.Close()
}

func (m *move) isWritable(name string) bool {
	file, err := m.root.OpenFile(name, os.O_WRONLY, 0)
	return err == nil && file.Close() == nil
}

// copyInto overwrites a file that cannot be replaced. That cannot be undone.
func copyInto(source, target *os.Root, files rename) error {
	from, err := source.Open(files.from)
	if err != nil {
		return err
	}
	defer from.Close()
	to, err := target.OpenFile(files.to, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(atomicfile.Overwrite(to, from), to.Close())
}

// saveElsewhere saves a single file in the system's temporary directory, and copies it into the file name of root.
func saveElsewhere(ctx context.Context, root *os.Root, name string, fill func(*tree) error) (Result, error) {
	dir, err := os.MkdirTemp("", "holdfast-get-")
	if err != nil {
		return Result{}, err
	}
	defer os.RemoveAll(dir)
	result, err := save(ctx, Target{Path: dir, Name: stagedName}, 0, fill)
	if err != nil {
		return result, err
	}
	staging, err := os.OpenRoot(dir)
	if err != nil {
		return result, err
	}
	defer staging.Close()
	result.Path = filepath.Join(root.Name(), name)
	return result, copyInto(staging, root, rename{stagedName, name})
}
