//go:build e2e

package docs

import (
	"context"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// lastDevLine ends what dev prints when its cluster is ready.
const lastDevLine = "^C stops the peers.\n"

// startDev runs a command that starts three peers, until the test ends. It returns what that has printed when they are ready.
func startDev(t *testing.T, command string) string {
	t.Helper()
	if resp, err := http.Get(devReady); err == nil {
		resp.Body.Close()
		t.Fatalf("something listens where the first peer should: %s", devReady)
	}
	t.Setenv("PATH", build(t)+string(filepath.ListSeparator)+os.Getenv("PATH"))
	t.Setenv("CLUSTER_CTL_HOST", "127.0.0.1:9094") // overrides the developer's saved login
	t.Setenv("CLUSTER_CTL_CLUSTER", "")
	out, err := os.Create(filepath.Join(t.TempDir(), "output"))
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close() // the process has its own descriptor
	printed := func() string {
		text, _ := os.ReadFile(out.Name()) // it was just created
		return string(text)
	}
	dev := exec.Command("bash", "-c", "exec "+command)
	dev.Dir, dev.Stdout, dev.Stderr = root, out, out
	dev.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := dev.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- dev.Wait() }()
	t.Cleanup(func() {
		if stopDev(t, dev, ended); t.Failed() {
			t.Log(printed())
		}
	})

	ctx, cancel := context.WithTimeout(t.Context(), scriptTime)
	defer cancel()
	for tick := time.Tick(50 * time.Millisecond); !strings.Contains(printed(), lastDevLine); {
		select {
		case <-tick:
		case err := <-ended:
			ended <- err
			t.Fatalf("dev ended: %v", err)
		case <-ctx.Done():
			t.Fatalf("dev was not ready within %s", scriptTime)
		}
	}
	return printed()
}

// stopDev interrupts dev as Ctrl-C does.
func stopDev(t *testing.T, dev *exec.Cmd, ended chan error) {
	t.Helper()
	// The group may be gone already; then Wait has said why.
	_ = syscall.Kill(-dev.Process.Pid, syscall.SIGINT)
	select {
	case err := <-ended:
		// "go run" exits with 1 after any interrupt.
		if err != nil && !slices.Contains(dev.Args, "exec "+firstCommand) {
			t.Errorf("dev: %v", err)
		}
		if resp, err := http.Get(devReady); err == nil {
			resp.Body.Close()
			t.Errorf("dev ended and left a peer behind")
		}
	case <-time.After(stopTime):
		_ = syscall.Kill(-dev.Process.Pid, syscall.SIGKILL)
		<-ended
		t.Errorf("dev did not stop within %s of ^C", stopTime)
	}
}
