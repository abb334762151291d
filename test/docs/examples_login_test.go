//go:build e2e

package docs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// An example that sets no address would run on the cluster that the user has logged in to.
func TestExamplesIgnoreSavedLogins(t *testing.T) {
	scripts, err := filepath.Glob(root + "/examples/*/run.sh")
	if err != nil || len(scripts) == 0 {
		t.Fatalf("no examples: %v", err)
	}
	for _, script := range scripts {
		text, err := os.ReadFile(script)
		if err != nil {
			t.Fatal(err)
		}
		if before, _, uses := strings.Cut(string(text), "cluster-ctl "); uses && !strings.Contains(before, "\nexport CLUSTER_CTL_HOST=") {
			t.Errorf("%s runs cluster-ctl before it exports CLUSTER_CTL_HOST", script)
		}
	}
}
