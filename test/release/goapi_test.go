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
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

// stablePackages loads the types of the packages whose API is promised, by import path.
func stablePackages(t *testing.T, dir string) map[string]*types.Package {
	t.Helper()
	// NeedTypes would compile the packages, or with NeedDeps check the dependencies again for the release.
	const mode = packages.NeedName | packages.NeedFiles | packages.NeedImports | packages.NeedDeps
	loaded, err := packages.Load(&packages.Config{Context: t.Context(), Dir: dir, Mode: mode, Env: append(os.Environ(), "CGO_ENABLED=0")},
		".", "./api", "./client")
	if err != nil || len(loaded) != 3 {
		t.Fatalf("%d packages in %s: %v", len(loaded), dir, err)
	}
	out := map[string]*types.Package{}
	for _, p := range loaded {
		out[p.PkgPath] = declarations(t, p)
	}
	return out
}

// checkedPackages holds the result of declarations by files and imports, so that both trees share equal dependencies.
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
	before, now := stablePackages(t, releaseSource(t)), stablePackages(t, root)
	for path, old := range before {
		var breaks []string
		for _, change := range apidiff.Changes(old, now[path]).Changes {
			if !change.Compatible {
				breaks = append(breaks, change.Message)
			}
		}
		requireIntended(t, path, breaks)
		requireAll(t, "JSON fields of "+path, jsonFields(old), jsonFields(now[path]))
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
