package lint

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/format"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strings"
)

// checkFormat reports files that gofmt would change.
func checkFormat(t *Tree, report func(at, text string)) {
	for _, f := range t.files {
		formatted, err := format.Source(f.src)
		if err != nil {
			report(f.path, err.Error())
		} else if !bytes.Equal(formatted, f.src) {
			report(f.path, "run gofmt -w on it")
		}
	}
}

// checkPackageDocs requires a doc.go with a package comment in every package.
func checkPackageDocs(t *Tree, report func(at, text string)) {
	for pkg, files := range t.packages() {
		if !slices.ContainsFunc(files, func(f *file) bool { return !f.test && !f.generated }) {
			continue
		}
		i := slices.IndexFunc(files, func(f *file) bool { return path.Base(f.path) == "doc.go" })
		if i < 0 {
			report(pkg, "there is no doc.go that says in one sentence what the package does")
			continue
		}
		doc := files[i].ast
		begin := "Package " + doc.Name.Name + " "
		if doc.Name.Name == "main" {
			// The convention for commands: "Gofmt formats Go programs."
			program := path.Base(pkg)
			begin = strings.ToUpper(program[:1]) + program[1:] + " "
		}
		switch text := strings.TrimSpace(doc.Doc.Text()); {
		case !strings.HasPrefix(text, begin):
			report(files[i].path, fmt.Sprintf("the package comment does not begin with %q", begin))
		case !strings.HasSuffix(text, "."):
			report(files[i].path, "the package comment does not end in a full stop")
		}
	}
}

// The words are concatenated so that this file does not match itself.
var marks = regexp.MustCompile(`\b(TO` + `DO|FIX` + `ME|X` + `XX)\b`)

// checkMarks reports comments that mark unfinished work, which belongs in an issue.
func checkMarks(t *Tree, report func(at, text string)) {
	for _, f := range t.files {
		for _, group := range f.ast.Comments {
			for _, c := range group.List {
				if m := marks.FindString(c.Text); m != "" {
					report(t.at(c.Pos()), fmt.Sprintf("a comment says %s; do it, or open an issue", m))
				}
			}
		}
	}
}

// checkPureCalls keeps the clock out of pure packages.
func checkPureCalls(t *Tree, report func(at, text string)) {
	for _, f := range t.files {
		if !f.test && within(f.pkg, pure...) {
			f.uses(impureCalls, func(sel *ast.SelectorExpr, name string) {
				report(t.at(sel.Pos()), fmt.Sprintf("%s in %s, which must take the time as an argument", name, f.pkg))
			})
		}
	}
}

// checkCallers keeps api.CallerOf, which gives a missing caller every right, out of the internal
// packages. Two of them only charge resources to a namespace, also for the exported packages.
func checkCallers(t *Tree, report func(at, text string)) {
	for _, f := range t.files {
		if !f.test && within(f.pkg, "internal") && !within(f.pkg, "internal/share", "internal/spool") {
			f.uses([]string{module + "/api.CallerOf", module + "/api.AskerOf"}, func(sel *ast.SelectorExpr, _ string) {
				report(t.at(sel.Pos()), "this gives a missing caller every right; use caller.Require or caller.Of")
			})
		}
	}
}

// checkSleeps reports time.Sleep in tests, except in packages whose tests use synctest.
func checkSleeps(t *Tree, report func(at, text string)) {
	simulated := map[string]bool{}
	for _, f := range t.files {
		if f.test && f.importsPackage("testing/synctest") {
			simulated[f.pkg] = true
		}
	}
	for _, f := range t.files {
		if f.test && !simulated[f.pkg] {
			f.uses([]string{"time.Sleep"}, func(sel *ast.SelectorExpr, _ string) {
				report(t.at(sel.Pos()), "time.Sleep in a test; wait for an event, or simulate time with testing/synctest")
			})
		}
	}
}

// uses calls do for every mention of a name such as "time.Now".
func (f *file) uses(names []string, do func(sel *ast.SelectorExpr, name string)) {
	ast.Inspect(f.ast, func(n ast.Node) bool {
		sel, ok := n.(*ast.SelectorExpr)
		if !ok {
			return true
		}
		x, ok := sel.X.(*ast.Ident)
		if !ok {
			return true
		}
		for _, name := range names {
			pkg, member, _ := cutLast(name, ".")
			if sel.Sel.Name == member && x.Name == f.localName(pkg) {
				do(sel, name)
			}
		}
		return true
	})
}

func cutLast(s, sep string) (before, after string, found bool) {
	i := strings.LastIndex(s, sep)
	if i < 0 {
		return s, "", false
	}
	return s[:i], s[i+len(sep):], true
}

// checkContextFields reports contexts stored in structs.
func checkContextFields(t *Tree, report func(at, text string)) {
	for _, f := range t.files {
		ctx := f.localName("context")
		ast.Inspect(f.ast, func(n ast.Node) bool {
			s, ok := n.(*ast.StructType)
			if !ok {
				return true
			}
			for _, field := range s.Fields.List {
				if isSelector(field.Type, ctx, "Context") {
					report(t.at(field.Pos()), "a struct holds a context.Context; pass it to the call that needs it")
				}
			}
			return true
		})
	}
}

func isSelector(e ast.Expr, pkg string, names ...string) bool {
	sel, ok := e.(*ast.SelectorExpr)
	if !ok {
		return false
	}
	x, ok := sel.X.(*ast.Ident)
	return ok && pkg != "" && x.Name == pkg && slices.Contains(names, sel.Sel.Name)
}

// loggers are the logging packages whose loggers must not be package variables.
var loggers = []string{"log/slog", "log", "github.com/ipfs/go-log/v2", "go.uber.org/zap"}

// checkLoggers reports global loggers.
func checkLoggers(t *Tree, report func(at, text string)) {
	defaults := []string{"log/slog.Debug", "log/slog.Info", "log/slog.Warn", "log/slog.Error", "log/slog.Default", "log/slog.SetDefault",
		"log.Print", "log.Printf", "log.Println", "log.Fatal", "log.Fatalf", "log.Fatalln", "log.Panic", "log.Panicf"}
	for _, f := range t.files {
		if f.test {
			continue
		}
		f.uses(defaults, func(sel *ast.SelectorExpr, name string) {
			report(t.at(sel.Pos()), name+" writes to a global logger; take a *slog.Logger as an argument")
		})
		for _, decl := range f.ast.Decls {
			gen, ok := decl.(*ast.GenDecl)
			if !ok || gen.Tok != token.VAR {
				continue
			}
			for _, spec := range gen.Specs {
				if f.mentionsLogger(spec) {
					report(t.at(spec.Pos()), "a package variable holds a logger; take it as an argument")
				}
			}
		}
	}
}

func (f *file) mentionsLogger(spec ast.Spec) bool {
	found := false
	ast.Inspect(spec, func(n ast.Node) bool {
		if _, inside := n.(*ast.FuncLit); inside {
			return false
		}
		if e, ok := n.(ast.Expr); ok {
			for _, l := range loggers {
				found = found || isSelector(e, f.localName(l), "Logger", "New", "Default", "With")
			}
		}
		return !found
	})
	return found
}
