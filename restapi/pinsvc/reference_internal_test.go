package pinsvc

import (
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/testing/refdoc"
)

const page = "../../docs/reference/pinsvc.md"

// TestPage holds docs/reference/pinsvc.md to the table of routes.
func TestPage(t *testing.T) {
	var rows, list [][]string
	for _, o := range (&server{}).operations() {
		rows = append(rows, []string{"`" + o.Method + " " + o.Path + "`", o.Does})
		for _, p := range o.Params {
			list = append(list, []string{"`" + p.Name + "`", string(p.Kind), p.Means})
		}
	}
	refdoc.Table(t, page, []string{"route", "does"}, rows)
	refdoc.Table(t, page, []string{"parameter", "is", "means"}, list)
}

// The table has the parameters that are read, and no others.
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
			t.Errorf("the parameter %s does not stand in the table", name)
		}
	}
}
