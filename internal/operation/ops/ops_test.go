package ops

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

// An operation that All lacks would be missing from the references.
func TestAllIsComplete(t *testing.T) {
	files, _ := filepath.Glob("*.go")
	all, _ := os.ReadFile("all.go")
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, found := range regexp.MustCompile(`(\w+) += operation\.(?:Op|List)\[`).FindAllStringSubmatch(string(source), -1) {
			if !regexp.MustCompile(`\s` + found[1] + `,`).Match(all) {
				t.Errorf("add %s to All", found[1])
			}
		}
	}
}

func TestDeclarationsAreConsistent(t *testing.T) {
	taken := map[string]bool{}
	take := func(name string) {
		if name != "" && taken[name] {
			t.Errorf("%s is declared twice", name)
		}
		taken[name] = true
	}
	for _, declared := range All {
		d := declared.Describe()
		take(d.Name)
		if d.Summary == "" || route.Permit(api.Caller{}, d.Scope) != nil {
			t.Errorf("%+v needs a summary and a scope", d)
		}
		if (d.Name == "") != (d.Roles == 0) || d.Name == "" && d.Since != 0 {
			t.Errorf("%+v: a leader operation needs Name and Roles, and no other can have Since", d)
		}
		for _, e := range declared.Sampled(nil).Endpoints() {
			take(e.Method + " " + e.Path)
			for _, p := range e.All() {
				take(e.Method + " " + e.Path + "?" + p.Name)
			}
			if e.Stream && d.Name != "" {
				t.Errorf("%s: a List cannot run on the leader; use an Op that returns a slice", d.Name)
			}
		}
	}
}
