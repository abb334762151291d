//go:build e2e

package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// upgradeSteps are the steps from the changelog that commands in the manual of the last release need.
var upgradeSteps = []struct{ page, before, after string }{
	{"docs/guides/ipns-kubo.md", "ipfs key gen handbook", "ipfs key gen --local handbook"},
	{"docs/operations/restore.md", `backup run --target "$backup"`, `backup run --target "$backup" --skip-secrets`},
}

func applyUpgradeSteps(t *testing.T, tree string) {
	t.Helper()
	for _, step := range upgradeSteps {
		path := filepath.Join(tree, step.page)
		text, err := os.ReadFile(path)
		if err != nil || !strings.Contains(string(text), step.before) {
			t.Fatalf("%s of the last release lacks %q: %v", step.page, step.before, err)
		}
		if err := os.WriteFile(path, []byte(strings.ReplaceAll(string(text), step.before, step.after)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// The commands and examples in the manual of the last release work with the programs of this tree. Those that today's
// manual has unchanged run in the other tests, and here only with FULL_SIZE=1.
func TestManualOfTheLastRelease(t *testing.T) {
	tree, all := t.TempDir(), os.Getenv("FULL_SIZE") != ""
	if err := os.CopyFS(tree, os.DirFS(filepath.Join(fixture.Release(t), "src"))); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(build(t), filepath.Join(tree, "bin")); err != nil {
		t.Fatal(err)
	}
	current := pagesWithCommands(t, root)
	var deployed []string
	for _, page := range pagesWithCommands(t, tree) {
		switch {
		case !all && slices.Contains(current, page) && scriptOf(t, root, page) == scriptOf(t, tree, page):
		case slices.Contains(devPages, page):
			t.Run(page, func(t *testing.T) {
				startDev(t, devCommand)
				runDevPage(t, tree, page)
			})
		default:
			deployed = append(deployed, page)
		}
	}
	if applyUpgradeSteps(t, tree); len(deployed) > 0 {
		t.Run("deployed", func(t *testing.T) { runDeployedPages(t, tree, deployed) })
	}

	scripts, err := filepath.Glob(filepath.Join(tree, "examples", "*", "run.sh"))
	if len(scripts) == 0 {
		t.Fatalf("the release has no examples: %v", err)
	}
	scripts = slices.DeleteFunc(scripts, func(script string) bool {
		dir := filepath.Dir(script)
		return !all && exec.Command("diff", "-r", "-x", "*.md", dir, filepath.Join(root, "examples", filepath.Base(dir))).Run() == nil
	})
	if len(scripts) > 0 {
		t.Setenv("CLUSTER_WEBHOOKS_ALLOW", "127.0.0.1")
		startDev(t, devCommand)
	}
	for _, script := range scripts {
		t.Run("examples/"+filepath.Base(filepath.Dir(script)), func(t *testing.T) { runExample(t, launchLocally, script) })
	}
}
