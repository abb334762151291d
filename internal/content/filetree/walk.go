package filetree

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Visitor receives the entries of a tree. Each name is a path with slashes that begins with the name of the root.
type Visitor interface {
	File(name string, file *os.File) error
	Symlink(name, target string) error
	// Directory must call visitEntries, which visits that many entries in the order of their names.
	Directory(name string, entries int, visitEntries func() error) error
}

// Walk visits the file, symbolic link or directory at a path. Unless hidden is set, it skips the dot files in directories.
func Walk(ctx context.Context, at, name string, hidden bool, v Visitor) error {
	info, err := os.Lstat(at)
	if err != nil {
		return ReadError(err)
	}
	return walker{v, hidden}.visit(ctx, at, name, info.Mode())
}

// ReadError gives a code to an error of the local file system.
func ReadError(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return api.Errorf(api.CodeNotFound, "cannot add: %w", err)
	}
	return api.Errorf(api.CodeInvalid, "cannot add: %w", err)
}

type walker struct {
	Visitor
	hidden bool
}

func (w walker) visit(ctx context.Context, at, name string, mode fs.FileMode) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	switch {
	case mode.IsDir():
		return w.directory(ctx, at, name)
	case mode&fs.ModeSymlink != 0:
		target, err := os.Readlink(at)
		if err != nil {
			return ReadError(err)
		}
		return w.Symlink(name, target)
	case mode.IsRegular():
		file, err := os.Open(at)
		if err != nil {
			return ReadError(err)
		}
		defer file.Close()
		return w.File(name, file)
	}
	return api.Errorf(api.CodeInvalid, "%s is a pipe, socket or device, not a file, directory or symbolic link; remove it, or move it out of the directory", at)
}

func (w walker) directory(ctx context.Context, at, name string) error {
	if 1+strings.Count(name, "/") > api.MaxAddDepth {
		return ReadError(api.ErrTooDeep)
	}
	entries, err := w.list(at)
	if err != nil {
		return ReadError(err)
	}
	return w.Directory(name, len(entries), func() error {
		for i, e := range entries {
			entries[i] = entry{} // frees the name
			if err := w.visit(ctx, filepath.Join(at, e.name), path.Join(name, e.name), e.mode); err != nil {
				return err
			}
		}
		return nil
	})
}

// entry takes a third of the memory of an fs.DirEntry.
type entry struct {
	name string
	mode fs.FileMode
}

func (w walker) list(at string) (entries []entry, _ error) {
	dir, err := os.Open(at)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	for {
		batch, err := dir.ReadDir(1024)
		if err == io.EOF {
			slices.SortFunc(entries, func(a, b entry) int { return strings.Compare(a.name, b.name) })
			return entries, nil
		}
		if err != nil {
			return nil, err
		}
		for _, e := range batch {
			if w.hidden || !strings.HasPrefix(e.Name(), ".") {
				entries = append(entries, entry{e.Name(), e.Type()})
			}
		}
	}
}
