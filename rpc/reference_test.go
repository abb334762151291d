package rpc

import (
	"maps"
	"slices"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/testing/refdoc"
)

// TestPage holds the methods of docs/reference/protocols.md to the table of who may call
// what, which TestAccess holds to the methods that there are.
func TestPage(t *testing.T) {
	var rows [][]string
	for _, method := range slices.Sorted(maps.Keys(accessRules)) {
		rule := accessRules[method]
		who := ""
		switch {
		case slices.Equal(rule.roles, members):
			who = "members"
		case slices.Equal(rule.roles, everyone):
			who = "anybody in the cluster swarm"
		default:
			t.Fatalf("say how the page calls those who may call %s", method)
		}
		if rule.selfOnly {
			who += ", of itself"
		}
		if rule.doc == "" {
			t.Errorf("the table does not say what %s does", method)
		}
		rows = append(rows, []string{"`" + method + "`", who, rule.doc})
	}
	refdoc.Table(t, "../docs/reference/protocols.md", []string{"method", "who may call it", "does"}, rows)
}
