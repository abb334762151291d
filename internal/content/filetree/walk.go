package filetree

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Visitor receives the entries of a tree. Each name is a path with slashes that begins with the name of the root.
type Visitor interface {
	File(name string, file *File) error
	Symlink(name, target string) error
	// Directory must call visitEntries, which visits at most that many entries in the order of their names.
	Directory(name string, entries int, visitEntries func() error) error
}

// Options select the entries of directories. The root is always visited.
type Options struct {
	Hidden bool // include dot files
	// Ignore, if set, reports whether to leave out the entry at a path with slashes below the root.
	Ignore func(root, below string, isDir bool) bool
	// Include, if set, reports whether a dot file that is not ignored was asked for by its name.
	Include func(root, below string, isDir bool) bool
	// Settle is how long a file must keep its size after its last write to count as complete.
	Settle time.Duration
	// Writers, if set, finds the files that are open for writing.
	Writers *Writers
}

func (o Options) ignores(root, dir string, e fs.DirEntry) bool {
	return o.Ignore != nil && o.Ignore(root, Below(root, filepath.Join(dir, e.Name())), e.IsDir())
}

func (o Options) includes(root, dir string, e fs.DirEntry) bool {
	return o.Include != nil && o.Include(root, Below(root, filepath.Join(dir, e.Name())), e.IsDir())
}

func (o Options) hides(root, dir string, e fs.DirEntry) bool {
	return !o.Hidden && strings.HasPrefix(e.Name(), ".") && !o.includes(root, dir, e)
}

// secretNames are the dot files that usually hold credentials or a project's history.
var secretNames = []string{".aws", ".env", ".envrc", ".git", ".git-credentials", ".gnupg", ".hg", ".kube", ".netrc", ".pgpass", ".pypirc", ".ssh", ".svn"}

// checkSecret refuses an entry that is neither ignored nor hidden, if Hidden alone would publish a likely secret.
func (o Options) checkSecret(root, dir string, e fs.DirEntry) error {
	name := e.Name()
	if !slices.Contains(secretNames, name) && !strings.HasPrefix(name, ".env.") || o.includes(root, dir, e) {
		return nil
	}
	return fmt.Errorf("%q usually holds secrets; leave it out with --ignore '%s', or include it with --ignore '!%[2]s'", filepath.Join(dir, name), name)
}

// Below returns the path with slashes from the root of a walk to one of its entries.
func Below(root, at string) string {
	below, _ := filepath.Rel(root, at) // at was joined to root
	return filepath.ToSlash(below)
}

// Walk visits the file, symbolic link or directory at a path. After an error, such as ErrChanged or ErrDeleted, the caller must
// discard all that was visited.
func Walk(ctx context.Context, at, name string, o Options, v Visitor) (Report, error) {
	info, err := os.Lstat(at)
	if err != nil {
		return Report{}, ReadError(err)
	}
	w := &walker{Visitor: v, Options: o, root: at}
	if err = w.visit(ctx, at, name, info.Mode()); err == nil {
		err = w.verify(ctx, info)
	}
	return w.report(), err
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
	Options
	reporter
	root string

	recent    []recentFile
	lastOld   string   // the last file that was read and is not recent
	witnesses []string // lastOld at each vanished entry; they vanish too if the tree is being deleted
}

// unreadable skips an entry that could not be opened, or returns why the walk must end.
func (w *walker) unreadable(at string, err error) error {
	switch {
	case at != w.root && errors.Is(err, fs.ErrNotExist):
		w.vanished = append(w.vanished, at)
		if w.lastOld != "" {
			w.witnesses = append(w.witnesses, w.lastOld)
		}
		w.warn(at, vanishedWarning)
	case at != w.root && isLostAndFound(at, err):
		w.warn(at, "cannot be read and was left out")
	default:
		return ReadError(err)
	}
	return nil
}

// isLostAndFound recognizes the directory that a file system reserves for root.
func isLostAndFound(at string, err error) bool {
	return errors.Is(err, fs.ErrPermission) && filepath.Base(at) == "lost+found"
}

func (w *walker) visit(ctx context.Context, at, name string, mode fs.FileMode) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	switch {
	case mode.IsDir():
		return w.directory(ctx, at, name)
	case mode&fs.ModeSymlink != 0:
		target, err := os.Readlink(at)
		if err != nil {
			return w.unreadable(at, err)
		}
		if at != w.root && (filepath.IsAbs(target) || !filepath.IsLocal(filepath.Join(Below(w.root, at), "..", target))) {
			w.warn(at, "is a symbolic link that leaves the directory, so the stored link leads nowhere; replace it with a copy of its target")
		}
		return w.Symlink(name, target)
	case mode.IsRegular():
		file, err := openRegular(at)
		if err != nil {
			return w.unreadable(at, err)
		}
		defer file.Close()
		return w.read(name, file)
	}
	return api.Errorf(api.CodeInvalid, "%s is a pipe, socket or device, not a file, directory or symbolic link; remove it, or leave it out with --ignore", at)
}

func (w *walker) directory(ctx context.Context, at, name string) error {
	if 1+strings.Count(name, "/") > api.MaxAddDepth {
		return ReadError(api.ErrTooDeep)
	}
	entries, err := w.list(at)
	if err != nil {
		return w.unreadable(at, err)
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

func (w *walker) list(at string) (entries []entry, _ error) {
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
			switch {
			case w.ignores(w.root, at, e):
			case w.hides(w.root, at, e):
				w.skipDotFile(filepath.Join(at, e.Name()))
			default:
				if err := w.checkSecret(w.root, at, e); err != nil {
					return nil, err
				}
				entries = append(entries, entry{e.Name(), e.Type()})
			}
		}
	}
}
