//go:build e2e

package release

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
)

const reviewedList = "added-names.txt"

// extensible are the packages that may gain exported names. Those of statepb are generated from the stored format.
var extensible = []string{"api", "client", path.Base(module), "state/statepb"}

func TestAddedNames(t *testing.T) {
	dirs := releases(t)
	packages := importable(t, root)
	before, now := exportedNames(importable(t, dirs[len(dirs)-1]+"/src")), exportedNames(packages)
	for _, name := range wiringFields(packages, before) {
		delete(now, name)
	}
	for _, problem := range checkAdditions(before, now, matches(t, reviewedList, `(?m)^([^#\s]+)`)) {
		t.Error(problem)
	}
}

// configurations are the names of the released structs that may gain one field of an internal type.
var configurations = []string{"Config", "Deps", "Options", "Budget"}

// wiringFields returns the first new field of an internal type in each configuration, and the same field
// under the names of the package's structs that embed that configuration.
func wiringFields(packages map[string]*types.Package, before map[string]bool) (names []string) {
	for importPath, p := range packages {
		for _, name := range configurations {
			object := p.Scope().Lookup(name)
			if object == nil {
				continue
			}
			fields, _ := object.Type().Underlying().(*types.Struct)
			for i := 0; fields != nil && i < fields.NumFields(); i++ {
				field := fields.Field(i)
				full, of := strings.TrimPrefix(importPath, module+"/")+"."+name+"."+field.Name(), strings.TrimPrefix(field.Type().String(), "*")
				if field.Exported() && !before[full] && strings.HasPrefix(of, module) && strings.Contains(of, "/internal/") {
					for _, owner := range p.Scope().Names() {
						if owner == name || embeds(p.Scope().Lookup(owner).Type(), object.Type()) {
							names = append(names, strings.TrimPrefix(importPath, module+"/")+"."+owner+"."+field.Name())
						}
					}
					break
				}
			}
		}
	}
	return names
}

func embeds(outer, inner types.Type) bool {
	fields, isStruct := outer.Underlying().(*types.Struct)
	return isStruct && slices.ContainsFunc(slices.Collect(fields.Fields()), func(f *types.Var) bool { return f.Embedded() && f.Type() == inner })
}

func TestWiringFields(t *testing.T) {
	p := types.NewPackage(module+"/state", "state")
	internal := types.NewNamed(types.NewTypeName(0, types.NewPackage(module+"/internal/x", "x"), "T", nil), types.Typ[types.Int], nil)
	fields := []*types.Var{types.NewField(0, p, "Public", types.Typ[types.Int], false)}
	for _, name := range []string{"Released", "First", "Second"} {
		fields = append(fields, types.NewField(0, p, name, internal, false))
	}
	for _, name := range []string{"Config", "Result"} {
		p.Scope().Insert(types.NewTypeName(0, p, name, types.NewStruct(fields, nil)))
	}
	config := types.NewField(0, p, "Config", p.Scope().Lookup("Config").Type(), true)
	p.Scope().Insert(types.NewTypeName(0, p, "Effective", types.NewStruct([]*types.Var{config}, nil)))
	got := wiringFields(map[string]*types.Package{p.Path(): p}, map[string]bool{"state.Config.Released": true})
	if !slices.Equal(got, []string{"state.Config.First", "state.Effective.First"}) {
		t.Errorf("got %q", got)
	}
}

func checkAdditions(before, now map[string]bool, reviewed []string) (problems []string) {
	for _, name := range slices.Sorted(maps.Keys(now)) {
		switch pkg, _, _ := strings.Cut(name, "."); {
		case before[name]:
		case !slices.Contains(extensible, pkg):
			problems = append(problems, fmt.Sprintf("%s is new, and only %v may gain names; unexport it or move it below internal", name, extensible))
		case !slices.Contains(reviewed, name):
			problems = append(problems, fmt.Sprintf("%s is new; unexport it, or list it in %s if outside programs need it", name, reviewedList))
		}
	}
	for _, name := range reviewed {
		if before[name] || !now[name] {
			problems = append(problems, fmt.Sprintf("%s is not a new name; remove it from %s", name, reviewedList))
		}
	}
	return problems
}

// exportedNames returns the names in packages as api.Pin, and their fields and methods as api.Pin.Name.
func exportedNames(packages map[string]*types.Package) map[string]bool {
	names := map[string]bool{}
	for importPath, p := range packages {
		prefix := path.Base(module) + "."
		if below, ok := strings.CutPrefix(importPath, module+"/"); ok {
			prefix = below + "."
		}
		for _, name := range p.Scope().Names() {
			if !token.IsExported(name) {
				continue
			}
			names[prefix+name] = true
			if object, isType := p.Scope().Lookup(name).(*types.TypeName); isType {
				for _, member := range members(object.Type(), map[types.Type]bool{}) {
					if token.IsExported(member) {
						names[prefix+name+"."+member] = true
					}
				}
			}
		}
	}
	return names
}

// members lists the methods and fields of a type, including those of embedded types.
func members(of types.Type, seen map[types.Type]bool) (names []string) {
	if pointer, ok := of.(*types.Pointer); ok {
		of = pointer.Elem()
	}
	if seen[of] {
		return nil
	}
	seen[of] = true
	for _, receiver := range []types.Type{of, types.NewPointer(of)} {
		for method := range types.NewMethodSet(receiver).Methods() {
			names = append(names, method.Obj().Name())
		}
	}
	if fields, ok := of.Underlying().(*types.Struct); ok {
		for field := range fields.Fields() {
			if names = append(names, field.Name()); field.Embedded() {
				names = append(names, members(field.Type(), seen)...)
			}
		}
	}
	return names
}

func TestCheckAdditions(t *testing.T) {
	namesIn := func(pkg, source string) map[string]bool {
		files := token.NewFileSet()
		file, err := parser.ParseFile(files, "", "package p; "+source, 0)
		if err != nil {
			t.Fatal(err)
		}
		p, err := new(types.Config).Check(pkg, files, []*ast.File{file}, nil)
		if err != nil {
			t.Fatal(err)
		}
		return exportedNames(map[string]*types.Package{pkg: p})
	}
	const released = "type T struct{ A int }; "
	for _, c := range []struct{ pkg, source, reviewed, want string }{
		{"/api", released + "func f() {}; func (T) m() {}", "", ""},
		{"/api", released + "func F() {}", "api.F", ""},
		{"", released + "const C = 1", "holdfast.C", ""},
		{"/api", released + "func F() {}", "", "api.F is new;"},
		{"/api", released + "func (*T) M() {}", "", "api.T.M is new;"},
		{"/api", released + "type I interface{ M() }", "api.I", "api.I.M is new;"},
		{"/client", "type T struct{ A int; *e }; type e struct{ B int; *e }", "", "client.T.B is new;"},
		{"/state", released + "var V int", "state.V", "state.V is new, and only"},
		{"/api/more", released + "var V int", "api/more.V", "api/more.V is new, and only"},
		{"/api", released, "api.T", "api.T is not a new name"},
	} {
		got := checkAdditions(namesIn(module+c.pkg, released), namesIn(module+c.pkg, c.source), strings.Fields(c.reviewed))
		if len(got) > 1 || (len(got) == 1) != (c.want != "") || !strings.HasPrefix(strings.Join(got, ""), c.want) {
			t.Errorf("%s in %q: got %q, want %q", c.source, c.pkg, got, c.want)
		}
	}
}
