package pinsvc

import (
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/testing/refdoc"
)

const page = "../../docs/reference/pinsvc.md"

// TestPage checks docs/reference/pinsvc.md against the route table.
func TestPage(t *testing.T) {
	var rows, list [][]string
	for _, o := range (&server{}).operations() {
		scopes := "`" + string(o.Scope) + "`"
		if o.also != "" {
			scopes += " and `" + string(o.also) + "`"
		}
		if o.Scope == "" {
			t.Errorf("%s %s names no scope", o.Method, o.Path)
		}
		rows = append(rows, []string{"`" + o.Method + " " + o.Path + "`", scopes, o.Summary})
		for _, p := range o.Params {
			list = append(list, []string{"`" + p.Name + "`", string(p.Kind), p.Description})
		}
	}
	refdoc.Table(t, page, []string{"route", "scope", "description"}, rows)
	refdoc.Table(t, page, []string{"parameter", "type", "description"}, list)
}

// The route table declares exactly the parameters that are read.
func TestParametersAreRead(t *testing.T) {
	src, err := os.ReadFile("read.go")
	if err != nil {
		t.Fatal(err)
	}
	var read []string
	for _, m := range regexp.MustCompile(`values(?:\.Get\(|\[)"(\w+)"`).FindAllSubmatch(src, -1) {
		if !slices.Contains(read, string(m[1])) {
			read = append(read, string(m[1]))
		}
	}
	params := (&server{}).operations()[0].Params
	for _, p := range params {
		if !slices.Contains(read, p.Name) {
			t.Errorf("nothing reads the parameter %s", p.Name)
		}
	}
	for _, name := range read {
		if !slices.ContainsFunc(params, func(p route.Param) bool { return p.Name == name }) {
			t.Errorf("the parameter %s is not declared", name)
		}
	}
}
