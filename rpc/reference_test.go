package rpc

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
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

// TestPageOfOperations checks docs/reference/protocols.md against the declarations.
func TestPageOfOperations(t *testing.T) {
	roles := map[operation.Roles]string{operation.Members: "members", operation.Voters: "voters", operation.Learners: "learners"}
	var rows [][]string
	for _, declared := range ops.All {
		d := declared.Describe()
		if d.Name == "" {
			continue
		}
		var routes []string
		for _, e := range declared.Sampled(nil).Endpoints() {
			routes = append(routes, "`"+e.Method+" "+e.Path+"`")
		}
		rows = append(rows, []string{"`" + d.Name + "`", roles[d.Roles], string(d.Scope), fmt.Sprint(max(d.Since, 1)), cmp.Or(strings.Join(routes, ", "), d.Summary)})
	}
	slices.SortFunc(rows, slices.Compare)
	refdoc.Table(t, "../docs/reference/protocols.md", []string{"operation", "forwarded by", "scope", "command version", "routes or purpose"}, rows)
}
