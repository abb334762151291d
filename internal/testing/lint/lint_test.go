package lint

import (
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

const root = "../../.."

func TestTree(t *testing.T) {
	tree, err := Load(os.DirFS(root))
	if err != nil {
		t.Fatal(err)
	}
	for _, rule := range Rules {
		t.Run(rule.Name, func(t *testing.T) {
			for _, f := range rule.Check(tree) {
				t.Errorf("%s", f)
			}
		})
	}
}

func dependencies(t *testing.T, pkg string) []string {
	list := exec.CommandContext(t.Context(), "go", "list", "-deps", pkg)
	list.Dir, list.Stderr = root, io.Discard
	out, err := list.Output()
	if err != nil {
		t.Fatalf("go list -deps %s: %v", pkg, err)
	}
	return strings.Fields(string(out))
}

// TestLightPackages checks transitive dependencies, which the import rules do not see.
func TestLightPackages(t *testing.T) {
	for _, pkg := range light {
		t.Run(pkg, func(t *testing.T) {
			t.Parallel()
			allowed := lightExceptions
			if part := lightParts[pkg]; part != "" {
				allowed = append(dependencies(t, part), allowed...)
			}
			for _, dep := range dependencies(t, pkg) {
				for _, h := range heavy {
					if strings.HasPrefix(dep+"/", h) && !slices.Contains(allowed, dep) {
						t.Errorf("%s depends on %s", pkg, dep)
					}
				}
			}
		})
	}
}
