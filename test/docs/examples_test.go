//go:build e2e

package docs

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const (
	exampleTime = 3 * time.Minute // some examples compile a program
	exitSkipped = 77              // an optional program is missing
)

// The examples work with their defaults.
func TestExamplesOnDev(t *testing.T) {
	t.Setenv("CLUSTER_WEBHOOKS_ALLOW", "127.0.0.1")
	startDev(t, devCommand)
	runExamples(t, launchLocally)
}

func launchLocally(ctx context.Context, script string) *exec.Cmd {
	return exec.CommandContext(ctx, script)
}

// launcher prepares the command that runs an example's script.
type launcher func(ctx context.Context, script string) *exec.Cmd

// runExamples runs every examples/*/run.sh, and requires each in the index.
func runExamples(t *testing.T, launch launcher) {
	tree, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(tree, "examples")
	index, err := os.ReadFile(filepath.Join(dir, "README.md"))
	if err != nil {
		t.Fatal(err)
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		if !entry.IsDir() {
			continue
		}
		name := entry.Name()
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if row := "| [" + name + "](" + name + "/README.md) |"; !strings.Contains(string(index), "\n"+row) {
				t.Errorf("examples/README.md needs a row that begins with %q", row)
			}
			runExample(t, launch, filepath.Join(dir, name, "run.sh"))
		})
	}
}

// runExample runs a script from an empty directory.
func runExample(t *testing.T, launch launcher, script string) {
	t.Helper()
	run := launch(t.Context(), script)
	run.Dir = t.TempDir()
	out, err := outputWithin(exampleTime, run)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == exitSkipped {
		t.Skipf("%s", out)
	}
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Logf("%s", out)
}
