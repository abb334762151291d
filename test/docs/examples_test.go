//go:build e2e

package docs

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

const (
	exampleTime = 3 * time.Minute // some examples compile a program
	exitSkipped = 77              // an optional program is missing
)

// TestExamples runs every examples/*/run.sh against one dev cluster, and requires each in the index.
func TestExamples(t *testing.T) {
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
	t.Setenv("PATH", filepath.Join(tree, "bin")+string(filepath.ListSeparator)+os.Getenv("PATH"))
	t.Setenv("CLUSTER_WEBHOOKS_ALLOW", "127.0.0.1")
	startDev(t)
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
			runExample(t, filepath.Join(dir, name, "run.sh"))
		})
	}
}

// runExample runs a script from an empty directory. A timeout also ends the processes that it started.
func runExample(t *testing.T, script string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), exampleTime)
	defer cancel()
	run := exec.CommandContext(ctx, script)
	run.Dir = t.TempDir()
	run.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	run.Cancel = func() error { return syscall.Kill(-run.Process.Pid, syscall.SIGKILL) }
	run.WaitDelay = 10 * time.Second // fails a script that leaves a process behind
	out, err := run.CombinedOutput()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == exitSkipped {
		t.Skipf("%s", out)
	}
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Logf("%s", out)
}
