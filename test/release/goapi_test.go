//go:build e2e

package release

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

const (
	root   = "../.."
	module = "github.com/holdfast-ipfs/holdfast"
)

// releases returns the directory of each release to compare with, the newest last. It contains src and bin
// if the release is built.
func releases(t *testing.T) []string {
	t.Helper()
	dir := os.Getenv("RELEASES")
	if dir == "" {
		t.Skip("RELEASES is not set; run 'make release-check'")
	}
	return []string{filepath.Join(dir, "69fcfb8"), filepath.Join(dir, "143d6d8e"), filepath.Join(dir, "86abade4"), filepath.Join(dir, "31f59c8c")}
}

// each runs a subtest for each directory of a release.
func each(t *testing.T, dirs []string, test func(t *testing.T, release string)) {
	for _, dir := range dirs {
		t.Run(filepath.Base(dir), func(t *testing.T) { test(t, dir) })
	}
}

// loadedTrees holds the result of importable by directory.
var loadedTrees = map[string]map[string]*types.Package{}

// importable loads the types of the packages that other modules can import.
func importable(t *testing.T, dir string) map[string]*types.Package {
	t.Helper()
	if out := loadedTrees[dir]; out != nil {
		return out
	}
	// NeedTypes would compile the packages, or with NeedDeps check the dependencies again for each release.
	const mode = packages.NeedName | packages.NeedFiles | packages.NeedImports | packages.NeedDeps
	flags := []string{"-tags=untested_go_version"} // see .ci/build-releases
	loaded, err := packages.Load(&packages.Config{Context: t.Context(), Dir: dir, Mode: mode, BuildFlags: flags,
		Env: append(os.Environ(), "CGO_ENABLED=0")}, "./...")
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]*types.Package{}
	for _, p := range loaded {
		if p.Name == "main" || strings.Contains(p.PkgPath+"/", "/internal/") || strings.HasPrefix(p.PkgPath, module+"/test/") {
			continue
		}
		out[p.PkgPath] = declarations(t, p)
	}
	if out[module+"/client"] == nil {
		t.Fatalf("no package client among the %d packages of %s", len(out), dir)
	}
	loadedTrees[dir] = out
	return out
}

// checkedPackages holds the result of declarations by files and imports, so that releases share equal dependencies.
var checkedPackages = map[string]*types.Package{}

// imported is a types.Importer of packages that are already checked.
type imported map[string]*types.Package

func (i imported) Import(path string) (*types.Package, error) { return i[path], nil }

// declarations type-checks a package and its imports from source, without function bodies.
func declarations(t *testing.T, p *packages.Package) *types.Package {
	switch {
	case len(p.Errors) > 0:
		t.Fatalf("%s: %v", p.PkgPath, p.Errors)
	case p.PkgPath == "unsafe":
		return types.Unsafe
	case p.Types != nil:
		return p.Types
	}
	imports, key := imported{}, fmt.Sprint(p.PkgPath, p.GoFiles)
	for _, path := range slices.Sorted(maps.Keys(p.Imports)) {
		imports[path] = declarations(t, p.Imports[path])
		key += fmt.Sprintf(" %p", imports[path])
	}
	if p.Types = checkedPackages[key]; p.Types != nil {
		return p.Types
	}
	positions, files := token.NewFileSet(), make([]*ast.File, len(p.GoFiles))
	var err error
	for i, name := range p.GoFiles {
		if files[i], err = parser.ParseFile(positions, name, nil, parser.SkipObjectResolution); err != nil {
			t.Fatal(err)
		}
	}
	config := types.Config{IgnoreFuncBodies: true, Importer: imports, Sizes: types.SizesFor("gc", runtime.GOARCH)}
	if p.Types, err = config.Check(p.PkgPath, positions, files, nil); err != nil {
		t.Fatal(err)
	}
	checkedPackages[key] = p.Types
	return p.Types
}

func TestGoAPI(t *testing.T) {
	dirs, now := releases(t), importable(t, root)
	each(t, dirs, func(t *testing.T, release string) {
		if isRecorded(t, release) {
			names := namesOf(t, release, "go", func() []string { return typedNames(importable(t, release+"/src")) })
			requireAll(t, "Go name", followAliases(names, now), typedNames(now))
			fields := namesOf(t, release, "json", func() []string { return allJSONFields(importable(t, release+"/src")) })
			requireAll(t, "JSON field", fields, allJSONFields(now))
		}
		t.Run("apidiff", func(t *testing.T) {
			if !isBuilt(t, release) {
				t.Skip("the release is not built; run 'make release-check'")
			}
			compareAPI(t, importable(t, release+"/src"), now)
		})
	})
}

func compareAPI(t *testing.T, before, now map[string]*types.Package) {
	for path, old := range before {
		current := now[path]
		if current == nil {
			t.Errorf("package %s is gone", path)
			continue
		}
		for _, change := range apidiff.Changes(old, current).Changes {
			// CommandVersion is documented as the highest version that a release supports, so it grows.
			grows := path == module+"/state" && strings.HasPrefix(change.Message, "CommandVersion: value changed")
			if !change.Compatible && !grows {
				t.Errorf("%s: %s", path, change.Message)
			}
		}
		requireAll(t, "JSON fields of "+path, jsonFields(old), jsonFields(current))
	}
}

// jsonFields lists the JSON names in struct tags, which apidiff does not compare.
func jsonFields(p *types.Package) []string {
	var out []string
	for _, name := range p.Scope().Names() {
		object, isType := p.Scope().Lookup(name).(*types.TypeName)
		if !isType || !object.Exported() {
			continue
		}
		fields, isStruct := object.Type().Underlying().(*types.Struct)
		for i := 0; isStruct && i < fields.NumFields(); i++ {
			key, _, _ := strings.Cut(reflect.StructTag(fields.Tag(i)).Get("json"), ",")
			if field := fields.Field(i); field.Exported() {
				out = append(out, name+"."+field.Name()+" as "+key)
			}
		}
	}
	return out
}
