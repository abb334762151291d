package lint

import (
	"go/ast"
	"go/token"
	"slices"
	"strings"
)

// messageFields are the names of the fields that hold text for people.
var messageFields = []string{"Message", "Detail", "Error", "Err", "ErrText", "NodeError", "LastError", "Warning", "Note"}

// textSearches are the functions of package strings that depend on the wording of their first argument.
var textSearches = []string{"Contains", "HasPrefix", "HasSuffix", "EqualFold", "Index", "LastIndex", "Cut", "CutPrefix", "CutSuffix",
	"TrimPrefix", "Split", "SplitN", "SplitSeq"}

// textReaders lists the files that may search messages.
var textReaders = []string{
	"internal/version/oldtext/oldtext.go", // older releases send only text
	// Kubo's RPC API and these libraries have no error codes.
	"node/remote/audit.go", "node/remote/check.go", "node/remote/pins.go",
	"config/file.go", "internal/util/cliutil/usage.go", "node/internal/blockrepo/pebblestore.go",
	"internal/archive/target/s3_errors.go",          // S3 has no code for a missing checksum
	"internal/archive/target/targettest/conform.go", // only tests import it
	// These omit a first word that they have already displayed, and decide nothing.
	"cluster-ctl/errors.go", "internal/http/dashboard/render.go",
}

// checkErrorTexts reports code that classifies an error or an alert by its message, or takes that apart.
func checkErrorTexts(t *Tree, report func(at, text string)) {
	for _, f := range t.files {
		if path, _, _ := strings.Cut(t.at(f.ast.Pos()), ":"); f.test || slices.Contains(textReaders, path) {
			continue
		}
		for n := range ast.Preorder(f.ast) {
			bad := false
			switch n := n.(type) {
			case *ast.BinaryExpr:
				bad = (n.Op == token.EQL || n.Op == token.NEQ) && (comparesText(n.X, n.Y) || comparesText(n.Y, n.X))
			case *ast.CallExpr:
				bad = isSelector(n.Fun, f.localName("strings"), textSearches...) && (isErrorText(n.Args[0]) || isMessageField(n.Args[0]))
			}
			if bad {
				report(t.at(n.Pos()), "the text of an error is compared; use errors.Is, errors.As, api.CodeOf or a field")
			}
		}
	}
}

// comparesText reports whether message is one, and other a text to recognize it by.
func comparesText(message, other ast.Expr) bool {
	switch other := other.(type) {
	case *ast.BasicLit:
		return other.Kind == token.STRING && other.Value != `""` && (isErrorText(message) || isMessageField(message))
	case *ast.Ident:
		return isErrorText(message)
	}
	return isErrorText(message) && isErrorText(other)
}

func isErrorText(e ast.Expr) bool {
	call, ok := e.(*ast.CallExpr)
	if !ok || len(call.Args) != 0 {
		return false
	}
	sel, ok := call.Fun.(*ast.SelectorExpr)
	return ok && sel.Sel.Name == "Error"
}

func isMessageField(e ast.Expr) bool {
	sel, ok := e.(*ast.SelectorExpr)
	return ok && slices.Contains(messageFields, sel.Sel.Name)
}
