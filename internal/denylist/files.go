package denylist

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
)

// sampleBytes is how much of a file with another extension is searched for rules.
const sampleBytes = 64 << 10

var errNotRegular = errors.New("it is not a regular file; remove it")

// listing is what the configured paths contain.
type listing struct {
	lists    []string        // files to read, in order
	used     []fs.FileInfo   // of those files and the directories that were searched
	strays   []stray         // other files, and links to directories
	unusable []*fs.PathError // entries that may be lists or contain some
	missing  error           // of an unusable list or directory, whose rules may have applied before a restart
	state    []string        // a fingerprint of each entry, for detecting changes
}

// stray is never read as a list, because it may be an old copy whose lines allow what is now denied.
type stray struct {
	name string
	info fs.FileInfo
}

// Files returns path if it is a file, or else the *.deny files in it and in its
// subdirectories, in alphabetical order. It fails if some may be missing.
func Files(path string) ([]string, error) {
	found, err := list([]string{path})
	if err == nil && len(found.unusable) > 0 {
		err = found.unusable[0]
	}
	return found.lists, err
}

// list fails only if one of the paths itself is unusable.
func list(paths []string) (found listing, _ error) {
	for _, name := range paths {
		info, err := os.Stat(name)
		if err == nil {
			err = found.use(name, info, false)
		}
		if err != nil {
			return listing{}, err
		}
	}
	return found, nil
}

// use adds a list or searches a directory. Below a hidden one, such as .git, strays are expected.
func (l *listing) use(name string, info fs.FileInfo, hidden bool) error {
	l.used = append(l.used, info)
	if !info.IsDir() {
		l.lists = append(l.lists, name)
		l.state = append(l.state, fmt.Sprint(name, info.ModTime().UnixNano(), info.Size()))
		return nil
	}
	entries, err := os.ReadDir(name)
	for _, entry := range entries {
		if isSystemFile(entry) {
			continue
		}
		below := filepath.Join(name, entry.Name())
		if err := l.addEntry(below, entry.IsDir(), hidden || strings.HasPrefix(entry.Name(), ".")); err != nil {
			l.addUnusable(below, err)
			if entry.IsDir() || filepath.Ext(below) == extension && !errors.Is(err, errNotRegular) {
				l.missing = l.unusable[len(l.unusable)-1]
			}
			l.state = append(l.state, fmt.Sprint(below, err))
		}
	}
	return err
}

// isSystemFile matches lost+found, the originals of the files in a Kubernetes volume (..data), the attributes
// that macOS stores beside a file (._NAME), and the locks of Emacs (.#NAME).
func isSystemFile(entry fs.DirEntry) bool {
	name := entry.Name()
	return name == "lost+found" || strings.HasPrefix(name, "..") || !entry.IsDir() && (strings.HasPrefix(name, "._") || strings.HasPrefix(name, ".#"))
}

func (l *listing) addEntry(name string, isDir, hidden bool) error {
	isList := filepath.Ext(name) == extension
	if hidden && !isDir && !isList {
		return nil
	}
	switch info, err := os.Stat(name); {
	case errors.Is(err, fs.ErrNotExist):
		return errors.New("it links to nothing; restore its target, or remove it")
	case err != nil:
		return err
	case isDir, isList && info.Mode().IsRegular():
		return l.use(name, info, hidden)
	case info.IsDir(), info.Mode().IsRegular():
		if info.IsDir() || mayBeList(name) {
			l.strays, l.state = append(l.strays, stray{name, info}), append(l.state, name)
		}
	case isList:
		return errNotRegular
	}
	return nil
}

func (l *listing) addUnusable(name string, err error) {
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		err = failed.Err
	}
	l.unusable = append(l.unusable, &fs.PathError{Op: "read", Path: name, Err: err})
}

// mayBeList reports whether a file is named like a list, has a line that begins with a rule or a CID, or cannot be examined.
func mayBeList(name string) bool {
	if strings.HasSuffix(strings.TrimSuffix(strings.ToLower(name), ".txt"), extension) {
		return true
	}
	file, err := os.Open(name)
	if err != nil {
		return true
	}
	defer file.Close()
	sample, err := io.ReadAll(io.LimitReader(textfile.NewUncheckedReader(file), sampleBytes))
	scratch := newRules()
	for line := range strings.Lines(string(sample)) {
		if fields := strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(" \t\n\",;", r) }); len(fields) > 0 {
			if _, err := cid.Decode(fields[0]); err == nil || scratch.addItem(fields[0], verdict{}) == nil {
				return true
			}
		}
	}
	return err != nil
}

// checkNoneLost fails if a file of the previous rules has become unusable. At a start they are unknown, and nil.
func (l *listing) checkNoneLost(previous *rules) error {
	if previous == nil {
		return l.missing
	}
	const separator = string(filepath.Separator)
	for _, failed := range l.unusable {
		isLost := func(f fileStart) bool { return strings.HasPrefix(f.file+separator, failed.Path+separator) }
		if slices.ContainsFunc(previous.files, isLost) {
			return failed
		}
	}
	return nil
}

// unread explains each entry that may have rules that do not apply.
func (l *listing) unread() (problems []error) {
	for _, failed := range l.unusable {
		problems = append(problems, failed)
	}
	for _, s := range l.strays {
		switch {
		case slices.ContainsFunc(l.used, func(info fs.FileInfo) bool { return os.SameFile(info, s.info) }): // read by another path
		case s.info.IsDir():
			problems = append(problems, fmt.Errorf("%s is a link to a directory; add it to ipfs.gateway_denylists, or link its files", s.name))
		default:
			problems = append(problems, fmt.Errorf("%s does not end in %s, in lower case; rename it, or move it away", s.name, extension))
		}
	}
	return problems
}
