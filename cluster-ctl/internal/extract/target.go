package extract

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// Target says where to save a download.
type Target struct {
	// Path is the file or directory to create. If it is an existing directory, a downloaded directory is
	// merged into it, and anything else is saved inside it as Name. Empty means Name in the working directory.
	Path string
	Name string // one path segment
	// Overwrite allows replacing files, which keep their mode and owner, and merging into a directory that is not empty.
	Overwrite bool
	// IgnoreUmask sets permissions exactly as the archive states them.
	IgnoreUmask bool
}

// Result describes a saved download.
type Result struct {
	Path  string `json:"path"`
	Files int    `json:"files"` // regular files
	Bytes uint64 `json:"bytes"` // their total size
}

// ErrExists is wrapped by the error for a target that only Target.Overwrite may change.
var ErrExists = errors.New("already exists")

// File saves r as one file.
func File(ctx context.Context, r io.Reader, to Target) (Result, error) {
	return save(ctx, to, 0, func(t *tree) error { return t.addFile(stagedName, 0o644, r) })
}

// stagedName is the name of the download inside the temporary directory.
const stagedName = "new"

// place is a resolved Target: the entry name of the directory dir, or with the name "." that directory itself.
type place struct{ dir, name string }

func (p place) String() string { return filepath.Join(p.dir, p.name) }

// locate resolves the target for a directory or for other content. It follows symlinks only in
// to.Path, which the user chose.
func (to Target) locate(isDir bool) (place, error) {
	if info, err := os.Stat(to.Path); err == nil && info.IsDir() {
		if isDir {
			return place{to.Path, "."}, nil
		}
		return place{to.Path, to.Name}, checkName(to.Name)
	}
	if to.Path == "" {
		if info, err := os.Lstat(to.Name); err == nil && info.IsDir() && isDir {
			return place{to.Name, "."}, checkName(to.Name)
		}
		return place{".", to.Name}, checkName(to.Name)
	}
	path := strings.TrimRightFunc(to.Path, func(r rune) bool { return r == '/' || r == filepath.Separator })
	if path != to.Path && !isDir {
		return place{}, fmt.Errorf("there is no directory %s; create it first", to.Path)
	}
	dir, name := filepath.Split(path)
	return place{cmp.Or(dir, "."), name}, nil
}

// checkName returns an error unless name is one ordinary path segment on this system.
func checkName(name string) error {
	if name == "." || !filepath.IsLocal(name) || strings.ContainsAny(name, "/\x00"+string(filepath.Separator)) {
		return fmt.Errorf("%q is not a valid file name", name)
	}
	return nil
}

// save calls fill to build the download in a temporary directory, and moves it to the target.
func save(ctx context.Context, to Target, kind fs.FileMode, fill func(*tree) error) (_ Result, err error) {
	at, err := to.locate(kind.IsDir())
	if err != nil {
		return Result{}, err
	}
	root, err := os.OpenRoot(at.dir)
	if err != nil {
		return Result{}, err
	}
	defer root.Close()
	m := &move{root: root, dir: at.dir, overwrite: to.Overwrite, exact: to.IgnoreUmask, merged: map[string]bool{}, temporary: ".holdfast-" + rand.Text()[:10] + ".partial"}
	if err := m.checkTarget(at.name, kind.IsDir()); err != nil {
		return Result{}, err
	}
	if err := root.Mkdir(m.temporary, 0o700); err != nil {
		if old, _ := root.Lstat(at.name); old != nil && old.Mode().IsRegular() && kind.IsRegular() && atomicfile.IsReadOnly(err) && m.isWritable(at.name) {
			return saveElsewhere(ctx, root, at.name, fill)
		}
		return Result{}, fmt.Errorf("cannot write to %s: %w", at.dir, err)
	}
	t := &tree{exact: to.IgnoreUmask, result: Result{Path: at.String()}}
	defer func() {
		if err = errors.Join(err, m.cleanUp()); err == nil {
			err = m.restoreDirectories(t, at.name)
		}
	}()
	staging, err := root.OpenRoot(m.temporary)
	if err != nil {
		return Result{}, err
	}
	defer staging.Close()
	t.root = staging
	if err := cmp.Or(fill(t), ctx.Err()); err != nil {
		return Result{}, err
	}
	return t.result, m.commit(at.name)
}

// move puts a complete download in place, entirely or not at all. Names are relative to root.
type move struct {
	root      *os.Root
	dir       string // path of root, for messages
	overwrite bool
	exact     bool // see Target.IgnoreUmask
	temporary string
	done      []rename
	copies    []rename        // files to overwrite after all renames
	merged    map[string]bool // the directories that existed before
	stranded  bool            // a replaced file is still in the temporary directory
}

type rename struct{ from, to string }

// checkTarget fails early if the download could not be moved to name.
func (m *move) checkTarget(name string, isDir bool) error {
	if name != "." {
		_, err := m.existing(name, isDir)
		return err
	}
	entries, err := fs.ReadDir(m.root.FS(), ".")
	if err == nil && len(entries) > 0 && !m.overwrite {
		return fmt.Errorf("the directory %s %w and is not empty", m.dir, ErrExists)
	}
	return err
}

// existing returns what is at name, or nil. It fails if that must not make way for a directory or
// for other content. A symlink counts as a file, wherever it points.
func (m *move) existing(name string, isDir bool) (fs.FileInfo, error) {
	info, err := m.root.Lstat(name)
	path := filepath.Join(m.dir, name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, err
	case info.IsDir() && !isDir:
		return nil, fmt.Errorf("cannot replace the directory %s with a file; move it away first", path)
	case info.IsDir():
		return info, nil
	case isDir:
		return nil, fmt.Errorf("cannot replace %s with a directory; move it away first", path)
	case !info.Mode().IsRegular() && info.Mode().Type() != fs.ModeSymlink:
		return nil, fmt.Errorf("cannot replace %s, which is not a regular file", path)
	case !m.overwrite:
		return nil, fmt.Errorf("%s %w", path, ErrExists)
	}
	return info, nil
}

func (m *move) commit(name string) error {
	staged := filepath.Join(m.temporary, stagedName)
	info, err := m.root.Lstat(staged)
	if err == nil {
		err = m.merge(staged, name, info.IsDir())
	}
	for i := 0; err == nil && i < len(m.copies); i++ {
		err = copyInto(m.root, m.root, m.copies[i])
	}
	for i := len(m.done) - 1; err != nil && i >= 0; i-- {
		if undo := m.root.Rename(m.done[i].to, m.done[i].from); undo != nil {
			m.stranded, err = true, errors.Join(err, undo)
		}
	}
	return err
}

// merge moves from to to. Replaced files go to the temporary directory, so that commit can restore them.
func (m *move) merge(from, to string, isDir bool) error {
	old, err := m.existing(to, isDir)
	if err != nil {
		return err
	}
	if old != nil && isDir {
		m.merged[to] = true
		return m.mergeEntries(from, to)
	}
	if old != nil {
		return m.replace(from, to, old)
	}
	return m.rename(from, to)
}

func (m *move) moveAside(name string) error {
	return m.rename(name, filepath.Join(m.temporary, fmt.Sprint("old-", len(m.done))))
}

func (m *move) mergeEntries(from, to string) error {
	dir, err := m.root.Open(from)
	if err != nil {
		return err
	}
	entries, err := dir.ReadDir(-1)
	if err := errors.Join(err, dir.Close()); err != nil {
		return err
	}
	for _, entry := range entries {
		if err := m.merge(filepath.Join(from, entry.Name()), filepath.Join(to, entry.Name()), entry.IsDir()); err != nil {
			return err
		}
	}
	return nil
}

func (m *move) rename(from, to string) error {
	err := m.root.Rename(from, to)
	if err == nil {
		m.done = append(m.done, rename{from, to})
	}
	return err
}

func (m *move) cleanUp() error {
	if m.stranded {
		return fmt.Errorf("the files that could not be restored are in %s", filepath.Join(m.dir, m.temporary))
	}
	return m.root.RemoveAll(m.temporary)
}
