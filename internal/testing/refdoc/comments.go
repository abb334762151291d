package refdoc

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"
	"testing"
)

// Comments returns the doc comments in a directory's Go files, each as one line. Types and
// constants are keyed by name, and fields by Type.Field.
func Comments(t testing.TB, folder string) map[string]string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(folder, "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]string{}
	for _, path := range paths {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, decl := range file.Decls {
			if group, ok := decl.(*ast.GenDecl); ok {
				for _, spec := range group.Specs {
					collect(out, spec, group.Doc)
				}
			}
		}
	}
	return out
}

func collect(out map[string]string, spec ast.Spec, group *ast.CommentGroup) {
	switch spec := spec.(type) {
	case *ast.ValueSpec:
		for _, name := range spec.Names {
			out[name.Name] = comment(spec.Doc, spec.Comment)
		}
	case *ast.TypeSpec:
		out[spec.Name.Name] = comment(spec.Doc, group)
		fields, ok := spec.Type.(*ast.StructType)
		if !ok {
			return
		}
		for _, field := range fields.Fields.List {
			for _, name := range field.Names {
				// A comment above a field may describe several fields.
				out[spec.Name.Name+"."+name.Name] = comment(field.Comment, field.Doc)
			}
		}
	}
}

// comment returns the text of the first non-empty group.
func comment(groups ...*ast.CommentGroup) string {
	for _, group := range groups {
		if text := strings.Join(strings.Fields(group.Text()), " "); text != "" {
			return text
		}
	}
	return ""
}
