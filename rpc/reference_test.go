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
	for _, method := range slices.Sorted(maps.Keys(access)) {
		rule := access[method]
		who := ""
		switch {
		case slices.Equal(rule.who, members):
			who = "members"
		case slices.Equal(rule.who, everyone):
			who = "anybody in the cluster swarm"
		default:
			t.Fatalf("say how the page calls those who may call %s", method)
		}
		if rule.own {
			who += ", of itself"
		}
		if rule.does == "" {
			t.Errorf("the table does not say what %s does", method)
		}
		rows = append(rows, []string{"`" + method + "`", who, rule.does})
	}
	refdoc.Table(t, "../docs/reference/protocols.md", []string{"method", "who may call it", "does"}, rows)
}
