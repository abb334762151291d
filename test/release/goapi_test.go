//go:build e2e

package release

import (
	"go/types"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

const (
	root   = "../.."
	module = "github.com/holdfast-ipfs/holdfast"
)

// releases returns the directory of each release to compare with, the newest last. It contains src and bin.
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

// importable loads the types of the packages that other modules can import.
func importable(t *testing.T, dir string) map[string]*types.Package {
	t.Helper()
	loaded, err := packages.Load(&packages.Config{Context: t.Context(), Dir: dir, Mode: packages.NeedName | packages.NeedTypes}, "./...")
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]*types.Package{}
	for _, p := range loaded {
		if p.Name == "main" || strings.Contains(p.PkgPath+"/", "/internal/") || strings.HasPrefix(p.PkgPath, module+"/test/") {
			continue
		}
		if len(p.Errors) > 0 {
			t.Fatalf("%s in %s: %v", p.PkgPath, dir, p.Errors)
		}
		out[p.PkgPath] = p.Types
	}
	if out[module+"/client"] == nil {
		t.Fatalf("no package client among the %d packages of %s", len(out), dir)
	}
	return out
}

func TestGoAPI(t *testing.T) {
	dirs, now := releases(t), importable(t, root)
	each(t, dirs, func(t *testing.T, release string) { compareAPI(t, importable(t, release+"/src"), now) })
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
