package lint

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
)

// Tree is the source of the module, parsed.
type Tree struct {
	fsys  fs.FS
	fset  *token.FileSet
	files []*file // Go files, in the order of their paths
	docs  []string
}

type file struct {
	path      string // relative to the root
	pkg       string // directory relative to the root; "." is the root
	src       []byte
	ast       *ast.File
	test      bool // name ends in _test.go
	generated bool
}

// A Finding is one violation of a rule.
type Finding struct {
	Rule string
	At   string // path, or path:line:column
	Text string // what is wrong, and why that matters
}

// String formats the finding like a compiler error.
func (f Finding) String() string { return fmt.Sprintf("%s: %s [%s]", f.At, f.Text, f.Rule) }

// Load parses every Go file and lists every Markdown file. It skips the directories that the go
// command ignores.
func Load(fsys fs.FS) (*Tree, error) {
	t := &Tree{fsys: fsys, fset: token.NewFileSet()}
	err := fs.WalkDir(fsys, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		base := entry.Name()
		if entry.IsDir() {
			if name != "." && (strings.HasPrefix(base, ".") || strings.HasPrefix(base, "_") || base == "testdata" || name == "bin" || name == "dist") {
				return fs.SkipDir
			}
			return nil
		}
		switch path.Ext(base) {
		case ".md":
			t.docs = append(t.docs, name)
		case ".go":
			return t.parse(name)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("load the tree: %w", err)
	}
	return t, nil
}

func (t *Tree) parse(name string) error {
	src, err := fs.ReadFile(t.fsys, name)
	if err != nil {
		return err
	}
	parsed, err := parser.ParseFile(t.fset, name, src, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	t.files = append(t.files, &file{path: name, pkg: path.Dir(name), src: src, ast: parsed,
		test: strings.HasSuffix(name, "_test.go"), generated: ast.IsGenerated(parsed)})
	return nil
}

// packages returns the Go files by directory.
func (t *Tree) packages() map[string][]*file {
	out := map[string][]*file{}
	for _, f := range t.files {
		out[f.pkg] = append(out[f.pkg], f)
	}
	return out
}

func (t *Tree) at(pos token.Pos) string { return t.fset.Position(pos).String() }

// imports calls do for every import of a file.
func (f *file) imports(do func(path string, spec *ast.ImportSpec)) {
	for _, spec := range f.ast.Imports {
		if p, err := strconv.Unquote(spec.Path.Value); err == nil {
			do(p, spec)
		}
	}
}

func (f *file) importsPackage(want string) bool {
	found := false
	f.imports(func(p string, _ *ast.ImportSpec) { found = found || p == want })
	return found
}

// localName returns the name under which f imports a package, or "" if it does not.
func (f *file) localName(importPath string) string {
	name := ""
	f.imports(func(p string, spec *ast.ImportSpec) {
		if p != importPath {
			return
		}
		name = path.Base(p)
		if spec.Name != nil {
			name = spec.Name.Name
		}
	})
	return name
}

// within reports whether pkg is one of the given packages or below one.
func within(pkg string, of ...string) bool {
	return slices.ContainsFunc(of, func(o string) bool { return pkg == o || strings.HasPrefix(pkg, o+"/") })
}
