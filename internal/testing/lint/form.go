package lint

import (
	"go/ast"
	"slices"
)

// formSelectors are the fields and methods that say which form a pin has.
var formSelectors = []string{"Sharding", "Stripe", "ShardOf", "IsShard", "RootOnly"}

// formUsers lists the files and directories that may use formSelectors.
var formUsers = []string{
	// The forms, the answers that follow from them, and the checks of both.
	"api", "state", "internal/shard", "internal/pinset/layout", "internal/replica/copies", "internal/testing", "test",
	// Choosing and changing a form.
	"cluster/deciding", "cluster/internal/claims", "cluster/internal/meter/settle.go", "cluster/internal/sharding", "internal/pinset/promise",
	"internal/pinset/transition",
	// Storing and reading the blocks, and collecting the statuses of shards.
	"adder", "node", "internal/content/reuse/verify.go", "internal/daemon/shard_decode.go", "internal/daemon/shard_index.go", "cluster/asking",
	// Import and export.
	"internal/archive", "internal/daemon/admin/change.go", "internal/pinset/backup", "internal/pinset/divergence", "internal/pinset/importer",
	// Presentation.
	"cluster-ctl", "internal/http/dashboard", "internal/http/tenancy/explain.go", "restapi/encode.go",
}

// checkForm keeps code from deriving a rule of its own from the form of a pin.
func checkForm(t *Tree, report func(at, text string)) {
	checkSelectors(t, formSelectors, formUsers, report, "only the packages that own the forms of a pin inspect them; ask internal/pinset/layout")
}

// statusOfUsers lists the files and directories that may call StatusOf: they implement it, or pass it on.
var statusOfUsers = []string{
	"cluster/asking", "cluster/leader.go", "cluster/leading/duties.go", "internal/replica/statusquery", "internal/replica/watch", "internal/testing", "test",
}

// checkStatusOf makes code name its question, although released interfaces offer the untyped method.
func checkStatusOf(t *Tree, report func(at, text string)) {
	checkSelectors(t, []string{"StatusOf"}, statusOfUsers, report, "ask for Holdings or Durability with internal/replica/statusquery")
}

// checkSelectors reports the uses of some fields and methods outside users. The types of the same names are allowed.
func checkSelectors(t *Tree, names, users []string, report func(at, text string), advice string) {
	for _, f := range t.files {
		if f.test || slices.Contains(users, f.path) || within(f.pkg, users...) {
			continue
		}
		ast.Inspect(f.ast, func(n ast.Node) bool {
			if selector, ok := n.(*ast.SelectorExpr); ok && slices.Contains(names, selector.Sel.Name) {
				if pkg, ok := selector.X.(*ast.Ident); !ok || pkg.Name != "api" && pkg.Name != "copies" {
					report(t.at(selector.Sel.Pos()), advice)
				}
			}
			return true
		})
	}
}
