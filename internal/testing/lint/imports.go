package lint

import (
	"fmt"
	"go/ast"
	"path"
	"strings"
)

// layerOf finds the layer of a package: its own, or that of a folder above.
func layerOf(pkg string) (layer, bool) {
	for at := pkg; ; {
		for _, l := range layers {
			if l.pkg == at {
				return l, at != "." || pkg == "."
			}
		}
		i := strings.LastIndex(at, "/")
		if i < 0 {
			return layer{}, false
		}
		at = at[:i]
	}
}

// checkLayers keeps imports within the tree to the layers.
func checkLayers(t *Tree, report func(at, text string)) {
	for pkg, files := range t.packages() {
		own, known := layerOf(pkg)
		if !known {
			report(pkg, "this package has no layer; give it one in internal/testing/lint/tables.go")
			continue
		}
		for _, f := range files {
			if f.test {
				continue
			}
			f.imports(func(p string, spec *ast.ImportSpec) {
				target, ours := ourPackage(p)
				if !ours {
					return
				}
				of, _ := layerOf(target)
				switch {
				case of.pkg == own.pkg && !own.main:
				case of.main:
					report(t.at(spec.Pos()), fmt.Sprintf("%s is a program, which nobody imports", target))
				case !within(target, own.may...):
					report(t.at(spec.Pos()), fmt.Sprintf("%s may not import %s: %s", pkg, target, own.why))
				}
			})
		}
	}
}

func ourPackage(importPath string) (string, bool) {
	if importPath == module {
		return ".", true
	}
	return strings.CutPrefix(importPath, module+"/")
}

// checkConfinements keeps some packages of others to few of ours.
func checkConfinements(t *Tree, report func(at, text string)) {
	for _, f := range t.files {
		if f.test {
			continue
		}
		f.imports(func(p string, spec *ast.ImportSpec) {
			for _, c := range confinements {
				if p != c.path && (c.exact || !strings.HasPrefix(p, c.path+"/")) {
					continue
				}
				if !within(f.pkg, c.to...) {
					report(t.at(spec.Pos()), fmt.Sprintf("%s may not import %s (only %s may): %s", f.pkg, p, strings.Join(c.to, ", "), c.why))
				}
			}
		})
	}
}

// checkPureImports keeps the world out of pure packages.
func checkPureImports(t *Tree, report func(at, text string)) {
	for _, f := range t.files {
		if f.test || !within(f.pkg, pure...) {
			continue
		}
		f.imports(func(p string, spec *ast.ImportSpec) {
			if within(p, impureImports...) {
				report(t.at(spec.Pos()), fmt.Sprintf("%s is pure and may not import %s", f.pkg, p))
			}
		})
	}
}

// checkGhosts wants the tables to speak of packages that there are.
func checkGhosts(t *Tree, report func(at, text string)) {
	there := map[string]bool{}
	for pkg := range t.packages() {
		for ; pkg != "."; pkg = path.Dir(pkg) {
			there[pkg] = true
		}
		there["."] = true
	}
	told := map[string]bool{}
	for _, name := range namedPackages() {
		if !there[name] && !told[name] {
			told[name] = true
			report("internal/testing/lint", fmt.Sprintf("a table has the package %s, which does not exist", name))
		}
	}
}

// namedPackages are all of ours that the tables have.
func namedPackages() []string {
	var all []string
	for _, l := range layers {
		all = append(append(all, l.pkg), l.may...)
	}
	for _, c := range confinements {
		all = append(all, c.to...)
	}
	all = append(all, pure...)
	for _, pkg := range light {
		all = append(all, strings.TrimPrefix(pkg, "./"))
	}
	return all
}
