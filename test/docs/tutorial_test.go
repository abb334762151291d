//go:build e2e

package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var codeBlock = regexp.MustCompile("(?ms)^```(\\w+)\n(.*?)^```$")

// TestTutorial follows the contributor tutorial in a copy of the tree.
func TestTutorial(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(root, "docs/internals/tutorial.md"))
	if err != nil {
		t.Fatal(err)
	}
	tree := t.TempDir()
	run := func(dir, script, stdin string) {
		t.Helper()
		shell := exec.CommandContext(t.Context(), "bash", "-euo", "pipefail", "-c", script)
		shell.Dir, shell.Stdin = dir, strings.NewReader(stdin)
		if out, err := shell.CombinedOutput(); err != nil {
			t.Fatalf("%s\n%s\n%v\n%s", script, stdin, err, out)
		}
	}
	run(root, "git ls-files -z | xargs -0 cp --parents -t "+quote(tree), "")
	seen := map[string]bool{}
	for _, block := range codeBlock.FindAllStringSubmatch(string(page), -1) {
		language, text := block[1], block[2]
		seen[language] = true
		switch language {
		case "go":
			name, source, _ := strings.Cut(strings.TrimPrefix(text, "// "), "\n")
			run(tree, "set -o noclobber; cat > "+quote(name), source)
		case "diff":
			// The line numbers are left at 1, so that git finds each change by its context.
			run(tree, "git apply --recount --unidiff-zero", text)
		case "sh":
			run(tree, strings.ReplaceAll("\n"+text, "\n$ ", "\n"), "")
		}
	}
	if len(seen) != 3 {
		t.Errorf("the page has blocks of %v; want go, diff and sh", seen)
	}
}
