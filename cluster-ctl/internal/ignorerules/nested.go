package ignorerules

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// contains reports whether an absolute path is dir or below it.
func contains(dir, at string) bool {
	return at == dir || strings.HasPrefix(at, strings.TrimSuffix(dir, string(filepath.Separator))+string(filepath.Separator))
}

func (p *Placed) isBelowGitFile(dir string) bool {
	return slices.ContainsFunc(p.sources, func(s placedSource) bool { return s.isGitFile && contains(s.dirs[0], dir) })
}

// withGitFile returns r with the rules of a directory's .gitignore, unless a Source names that.
func (p *Placed) withGitFile(r reading, dir string) reading {
	file := filepath.Join(dir, gitFile)
	if info, err := os.Lstat(file); err != nil || !info.Mode().IsRegular() || slices.Contains(p.files, file) { // Git follows no link
		return r
	}
	text, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		p.warnOfEntry(file, "cannot be read, so everything in its directory was left out")
		text = []byte("*")
	}
	found := placedSource{file: file, isGitFile: true, found: err == nil, dirs: []string{dir}, lines: linesOf(string(text))}
	r.layers = append(slices.Clone(r.layers), found.compile())
	slices.SortStableFunc(r.layers, func(a, b layer) int { return cmp.Compare(b.precedence(), a.precedence()) })
	return r
}

// readingIn returns the reading of an added directory as it applies to the entries of dir, which is in it.
func (p *Placed) readingIn(top reading, dir string) reading {
	if !p.readsGitFiles || len(dir) <= len(top.root) {
		return top
	}
	r, known := top.inside[dir]
	if !known {
		r = p.withGitFile(p.readingIn(top, filepath.Dir(dir)), dir)
		top.inside[dir] = r
	}
	return r
}
