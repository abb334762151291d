package lint

import (
	"go/ast"
	"slices"
)

// peerMapUsers lists the files and directories that may name the field PeerMap.
var peerMapUsers = []string{
	// The rules for counting copies, and the checks of them.
	"api/pinsvc.go", "api/status.go", "api/stored.go", "restapi/status_held.go", "internal/replica/copies", "internal/testing", "test",
	// Collecting statuses, and narrowing them to a namespace.
	"cluster/asking/claim_status.go", "cluster/asking/merge.go", "cluster/asking/scrub_recover.go", "cluster/asking/shards.go",
	"cluster/asking/search_claims.go", "cluster/asking/status.go", "cluster/asking/statusall.go", "cluster/asking/views.go",
	"cluster/asking/watcher.go", "cluster/peers/unproven.go", "internal/http/tenancy/denied.go", "internal/http/tenancy/explain.go",
	"internal/replica/watch",
	// Presentation.
	"client/methods.go", "cluster-ctl/show", "internal/http/dashboard/pin.go", "restapi/encode.go", "restapi/respond.go",
	// The field of the same name in GC results.
	"api/gc.go", "client/members.go", "cluster-ctl/ipfs.go",
}

// checkPeerMap keeps code from counting a pin's copies by a rule of its own.
func checkPeerMap(t *Tree, report func(at, text string)) {
	for _, f := range t.files {
		if f.test || slices.Contains(peerMapUsers, f.path) || within(f.pkg, peerMapUsers...) {
			continue
		}
		ast.Inspect(f.ast, func(n ast.Node) bool {
			if name, ok := n.(*ast.Ident); ok && name.Name == "PeerMap" {
				report(t.at(name.Pos()), "only status collection and presentation use PeerMap; use internal/replica/copies")
			}
			return true
		})
	}
}
