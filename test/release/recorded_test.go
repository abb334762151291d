//go:build e2e

package release

import (
	"cmp"
	"fmt"
	"go/token"
	"go/types"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// isRecorded reports whether a release has lists in testdata. All but the last two do.
func isRecorded(t *testing.T, release string) bool {
	dirs := releases(t)
	return slices.Contains(dirs[:len(dirs)-2], release)
}

// isBuilt reports whether the directory of a release exists. Only that of a recorded release may be absent.
func isBuilt(t *testing.T, release string) bool {
	t.Helper()
	_, err := os.Stat(release)
	if err != nil && !isRecorded(t, release) {
		t.Fatalf("the last two releases are required; run .ci/build-releases: %v", err)
	}
	return err == nil
}

// namesOf returns one list of a release: from find if the release is built, and otherwise from testdata.
// If both exist, they must agree.
func namesOf(t *testing.T, release, list string, find func() []string) []string {
	t.Helper()
	file, update := filepath.Join("testdata", filepath.Base(release), list+".txt"), os.Getenv("UPDATE_RELEASES") != ""
	if !isBuilt(t, release) {
		if update {
			t.Fatalf("cannot record %s without the release; 'make release-check' builds it", file)
		}
		return matches(t, file, `(.+)`)
	}
	names := find()
	if !isRecorded(t, release) {
		return names
	}
	for i, name := range names {
		names[i] = strings.TrimSpace(name)
	}
	slices.Sort(names)
	names = slices.Compact(names)
	if update {
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(strings.Join(names, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if !slices.Equal(names, matches(t, file, `(.+)`)) {
		t.Errorf("%s differs from the release; UPDATE_RELEASES=1 records it again", file)
	}
	return names
}

func allJSONFields(packages map[string]*types.Package) (out []string) {
	for _, p := range packages {
		for _, field := range jsonFields(p) {
			out = append(out, shortPath(p)+"."+field)
		}
	}
	return out
}

// shortPath returns the import path of a package, relative to this module if it is part of it.
func shortPath(p *types.Package) string {
	if p.Path() == module {
		return path.Base(module)
	}
	return strings.TrimPrefix(p.Path(), module+"/")
}

// typedNames describes each exported name, field and method in a line that starts with the name.
func typedNames(packages map[string]*types.Package) (out []string) {
	for _, p := range packages {
		for _, name := range p.Scope().Names() {
			if !token.IsExported(name) {
				continue
			}
			full := shortPath(p) + "." + name
			switch object := p.Scope().Lookup(name).(type) {
			case *types.Const:
				line := full + " const " + typeText(object.Type())
				if full != "state.CommandVersion" { // it grows; see compareAPI
					line += " = " + object.Val().ExactString()
				}
				out = append(out, line)
			case *types.Var:
				out = append(out, full+" var "+typeText(object.Type()))
			case *types.Func:
				out = append(out, full+" "+typeText(object.Type()))
			case *types.TypeName:
				out = append(out, typedMembers(full, object.Type())...)
			}
		}
	}
	return out
}

// typedMembers describes a type and its exported fields and methods.
func typedMembers(name string, of types.Type) (out []string) {
	if _, isStruct := of.Underlying().(*types.Struct); !isStruct {
		out = append(out, name+" type "+typeText(of.Underlying()))
	} else if out = append(out, name+" type struct"); types.Comparable(of) {
		out = append(out, name+" is comparable")
	}
	for _, member := range members(of, map[types.Type]bool{}) {
		if !token.IsExported(member) {
			continue
		}
		switch object, index, _ := types.LookupFieldOrMethod(of, true, nil, member); object.(type) {
		case *types.Var:
			out = append(out, name+"."+member+" field "+typeText(object.Type()))
		case *types.Func:
			out = append(out, name+"."+member+" "+typeText(object.Type()))
			if promoted := len(index) > 1; !promoted && !types.IsInterface(of) && types.NewMethodSet(of).Lookup(nil, member) != nil {
				out = append(out, name+"."+member+" needs no pointer")
			}
		}
	}
	return out
}

// typeText prints a type without aliases and parameter names, which callers do not depend on.
// An interface has the names of its methods, because a new one breaks implementations.
func typeText(of types.Type) string {
	var parts []string
	switch of := types.Unalias(of).(type) {
	case *types.Pointer:
		return "*" + typeText(of.Elem())
	case *types.Slice:
		return "[]" + typeText(of.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", of.Len(), typeText(of.Elem()))
	case *types.Map:
		return "map[" + typeText(of.Key()) + "]" + typeText(of.Elem())
	case *types.Chan:
		return [...]string{types.SendRecv: "chan ", types.SendOnly: "chan<- ", types.RecvOnly: "<-chan "}[of.Dir()] + typeText(of.Elem())
	case *types.Tuple:
		for variable := range of.Variables() {
			parts = append(parts, typeText(variable.Type()))
		}
		return strings.Join(parts, ", ")
	case *types.Signature:
		params := typeText(of.Params())
		if of.Variadic() {
			params += "..."
		}
		return strings.TrimSuffix("func("+params+") ("+typeText(of.Results())+")", " ()")
	case *types.Interface:
		for method := range of.Methods() {
			parts = append(parts, method.Name())
		}
		return "interface{" + strings.Join(parts, "; ") + "}"
	case *types.Named:
		for argument := range of.TypeArgs().Types() {
			parts = append(parts, typeText(argument))
		}
		name, _, _ := strings.Cut(types.TypeString(of, shortPath), "[")
		return strings.TrimSuffix(name+"["+strings.Join(parts, ", ")+"]", "[]")
	default:
		return types.TypeString(of, shortPath)
	}
}

var qualifiedName = regexp.MustCompile(`[\w./-]+\.\w+`)

// followAliases rewrites lines of typedNames for the types that have moved and left an alias in now.
func followAliases(lines []string, now map[string]*types.Package) (out []string) {
	moved := map[string]string{}
	for _, p := range now {
		for _, name := range p.Scope().Names() {
			if object, isType := p.Scope().Lookup(name).(*types.TypeName); isType && object.IsAlias() {
				moved[shortPath(p)+"."+name] = typeText(object.Type())
			}
		}
	}
	for _, line := range lines {
		name, description, _ := strings.Cut(line, " ")
		out = append(out, name+" "+qualifiedName.ReplaceAllStringFunc(description, func(old string) string { return cmp.Or(moved[old], old) }))
	}
	return out
}
