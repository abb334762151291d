package rpc

import (
	"maps"
	"slices"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/testing/refdoc"
)

// TestPage checks docs/reference/protocols.md against accessRules.
func TestPage(t *testing.T) {
	var rows [][]string
	for _, method := range slices.Sorted(maps.Keys(accessRules)) {
		rule := accessRules[method]
		who := ""
		switch {
		case slices.Equal(rule.roles, members):
			who = "members"
		case slices.Equal(rule.roles, everyone):
			who = "any peer in the cluster swarm"
		default:
			t.Fatalf("say how the page calls those who may call %s", method)
		}
		if rule.selfOnly {
			who += ", for itself only"
		}
		if rule.doc == "" {
			t.Errorf("the table does not say what %s does", method)
		}
		rows = append(rows, []string{"`" + method + "`", who, rule.doc})
	}
	refdoc.Table(t, "../docs/reference/protocols.md", []string{"method", "who may call it", "does"}, rows)
}
