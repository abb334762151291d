package lint

import (
	"fmt"
	"go/ast"
)

// maxFunction is the most lines that a function may have. Tests and generated
// files have no limit.
const maxFunction = 60

// checkFunctionLength reports functions that are longer than maxFunction.
func checkFunctionLength(t *Tree, report func(at, text string)) {
	for _, f := range t.files {
		if f.test || f.generated {
			continue
		}
		for _, decl := range f.ast.Decls {
			fn, ok := decl.(*ast.FuncDecl)
			if !ok {
				continue
			}
			if n := t.fset.Position(fn.End()).Line - t.fset.Position(fn.Pos()).Line + 1; n > maxFunction {
				report(t.at(fn.Pos()), fmt.Sprintf("%s has %d lines; split it, at most %d are allowed", fn.Name.Name, n, maxFunction))
			}
		}
	}
}
