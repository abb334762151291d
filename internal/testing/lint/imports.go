package lint

import (
	"fmt"
	"go/ast"
	"path"
	"strings"
)

// Only the wiring imports the applications, whatever the layer table allows.
const applications, wiring = "internal/apps", "internal/daemon"

// layerOf returns the layer of a package or of its nearest parent directory.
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

// checkLayers reports imports between our packages that the layer table does not allow.
func checkLayers(t *Tree, report func(at, text string)) {
	for pkg, files := range t.packages() {
		own, known := layerOf(pkg)
		if !known {
			report(pkg, "this package has no layer; add one in internal/testing/lint/layers.go")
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
					report(t.at(spec.Pos()), fmt.Sprintf("%s is a program and cannot be imported", target))
				case within(target, applications) && !within(pkg, applications) && pkg != wiring:
					report(t.at(spec.Pos()), fmt.Sprintf("%s may not import %s: only %s imports the applications; declare an interface", pkg, target, wiring))
				case !within(target, own.may...) && !within(target, common...):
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

// checkConfinements reports third-party imports outside the packages that may use them.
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

// checkPureImports keeps I/O and randomness out of pure packages.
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

// checkStaleEntries reports packages in the tables that no longer exist.
func checkStaleEntries(t *Tree, report func(at, text string)) {
	exists := map[string]bool{}
	for pkg := range t.packages() {
		for ; pkg != "."; pkg = path.Dir(pkg) {
			exists[pkg] = true
		}
		exists["."] = true
	}
	reported := map[string]bool{}
	for _, name := range namedPackages() {
		if !exists[name] && !reported[name] {
			reported[name] = true
			report("internal/testing/lint", fmt.Sprintf("a table names the package %s, which does not exist", name))
		}
	}
}

// namedPackages returns all of our packages that the tables name.
func namedPackages() []string {
	all := with(common)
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
