//go:build e2e

// Package docs runs the commands of the documents as a newcomer would.
package docs

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

const (
	root      = "../.."
	devReady  = "http://127.0.0.1:9094/id" // of the first peer of dev
	startTime = time.Minute
	stopTime  = time.Minute
	// scriptTime limits a page or a benchmark, which may compile a program. Go does not limit benchmarks.
	scriptTime = 8 * time.Minute

	buildCommand = "go build -o bin/ ./cluster-service ./cluster-ctl"
	devCommand   = "bin/cluster-service dev"
	testCommand  = "go test ./..."
)

// TestPagesThatStartDev runs the sh blocks of the pages that start a dev cluster themselves.
func TestPagesThatStartDev(t *testing.T) {
	startDev(t)
	for _, page := range devPages {
		t.Run(page, func(t *testing.T) {
			out := runPage(t, exec.CommandContext(t.Context(), "bash", "-c", scriptOf(t, page)))
			if !bytes.Contains(out, []byte("PINNED")) {
				t.Errorf("nothing is PINNED")
			}
		})
	}
}

var devPages = []string{"README.md", "docs/quickstart.md"}

// scriptOf returns the commands of a page as one bash script.
func scriptOf(t *testing.T, page string) string {
	t.Helper()
	script := "set -euo pipefail\n"
	for _, c := range commandsOf(t, page) {
		// CI runs the test command itself, and startDev runs the other two.
		if c != testCommand && c != buildCommand && c != devCommand {
			script += fmt.Sprintf("echo %s >&2\n%s\n", quote("$ "+c), c)
		}
	}
	return script
}

// runPage runs a page's script in the checkout and returns its output.
func runPage(t *testing.T, shell *exec.Cmd) []byte {
	t.Helper()
	shell.Dir = root
	before, _ := filepath.Glob(root + "/*")
	out, err := outputWithin(scriptTime, shell)
	if err != nil {
		t.Fatalf("the last command failed: %v\n%s", err, out)
	}
	if after, _ := filepath.Glob(root + "/*"); !slices.Equal(after, before) {
		t.Errorf("the commands leave files in the checkout; use mktemp. It has %v", after)
	}
	t.Logf("%s", out)
	return out
}

// build returns the directory of the programs that the README's build command makes.
func build(t *testing.T) string {
	t.Helper()
	bin, err := built()
	if err != nil {
		t.Fatal(err)
	}
	return bin
}

var built = sync.OnceValues(func() (string, error) {
	shell := exec.Command("bash", "-c", buildCommand)
	shell.Dir = root
	if out, err := shell.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%s: %w\n%s", buildCommand, err, out)
	}
	return filepath.Abs(filepath.Join(root, "bin"))
})

// pagesWithCommands returns the README and every page with an sh block, except the tutorial, which
// has its own test.
func pagesWithCommands(t *testing.T) []string {
	t.Helper()
	pages := []string{"README.md"}
	err := fs.WalkDir(os.DirFS(root), "docs", func(page string, _ fs.DirEntry, err error) error {
		if err == nil && path.Ext(page) == ".md" && path.Base(page) != "tutorial.md" && len(commandsOf(t, page)) > 0 {
			pages = append(pages, page)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return pages
}

// commandsOf returns what follows "$ " in the sh blocks of a page.
func commandsOf(t *testing.T, page string) []string {
	t.Helper()
	src, err := os.ReadFile(filepath.Join(root, page))
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	inside := false
	for line := range strings.Lines(string(src)) {
		line = strings.TrimRight(line, "\n")
		switch {
		case strings.HasPrefix(line, "```"):
			inside = line == "```sh"
		case inside:
			if command, ok := strings.CutPrefix(line, "$ "); ok {
				out = append(out, command)
			}
		}
	}
	return out
}

func quote(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }

// startDev starts the README's three peers and stops them when the test ends.
func startDev(t *testing.T) {
	t.Helper()
	if resp, err := http.Get(devReady); err == nil {
		resp.Body.Close()
		t.Fatalf("something listens where the first peer should: %s", devReady)
	}
	var out bytes.Buffer
	t.Setenv("PATH", build(t)+string(filepath.ListSeparator)+os.Getenv("PATH"))
	t.Setenv("CLUSTER_CTL_HOST", "127.0.0.1:9094") // overrides the developer's saved login
	t.Setenv("CLUSTER_CTL_CLUSTER", "")
	dev := exec.Command("bash", "-c", "exec "+devCommand)
	dev.Dir, dev.Stdout, dev.Stderr = root, &out, &out
	dev.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := dev.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- dev.Wait() }()
	t.Cleanup(func() { stopDev(t, dev, ended, &out) })

	ctx, cancel := context.WithTimeout(t.Context(), startTime)
	defer cancel()
	tick := time.NewTicker(200 * time.Millisecond)
	defer tick.Stop()
	for {
		if resp, err := http.Get(devReady); err == nil {
			resp.Body.Close()
			if resp.StatusCode == http.StatusOK {
				return
			}
		}
		select {
		case <-tick.C:
		case err := <-ended:
			ended <- err
			t.Fatalf("dev ended: %v", err)
		case <-ctx.Done():
			t.Fatalf("dev was not ready within %s", startTime)
		}
	}
}

// stopDev interrupts dev as Ctrl-C does.
func stopDev(t *testing.T, dev *exec.Cmd, ended chan error, out *bytes.Buffer) {
	t.Helper()
	// The group may be gone already; then Wait has said why.
	_ = syscall.Kill(-dev.Process.Pid, syscall.SIGINT)
	select {
	case err := <-ended:
		if err != nil {
			t.Errorf("dev: %v", err)
		}
		if resp, err := http.Get(devReady); err == nil {
			resp.Body.Close()
			t.Errorf("dev ended and left a peer behind")
		}
		if t.Failed() {
			t.Logf("%s", out)
		}
	case <-time.After(stopTime):
		_ = syscall.Kill(-dev.Process.Pid, syscall.SIGKILL)
		<-ended
		t.Errorf("dev did not stop within %s of ^C\n%s", stopTime, out.String())
	}
}

// TestBenchmarksOfPage runs each documented benchmark once, with small inputs.
func TestBenchmarksOfPage(t *testing.T) {
	src, err := os.ReadFile(filepath.Join(root, "docs/reference/benchmarks.md"))
	if err != nil {
		t.Fatal(err)
	}
	small := strings.NewReplacer("-listed 1000000", "-listed 2000", "-pins 10000000", "-pins 20000", "-pins 1000000", "-pins 20000",
		"-dashboard-pins 1000000", "-dashboard-pins 2000", "-pairs 5", "-pairs 1", "-bulk-pins 100000", "-bulk-pins 2000",
		"-phase 3s", "-phase 200ms", "-alone 10s", "-alone 400ms", "-entries 100000", "-entries 1000")
	commands := regexp.MustCompile("`(go test [^`]* -bench [^`]*)`").FindAllStringSubmatch(string(src), -1)
	if len(commands) < 6 {
		t.Errorf("the page has %d benchmarks", len(commands))
	}
	// With -o the program of a package is linked once, which takes longer than most benchmarks.
	env := append(os.Environ(), "BENCH_BYTES=1048576", "DAG_BLOCKS=20000", "GC_PINS=2000", "GC_BYTES=8388608",
		"GOFLAGS="+os.Getenv("GOFLAGS")+" -o="+t.TempDir()+"/")
	for _, match := range commands {
		command := match[1]
		if !strings.Contains(command, " -benchtime ") {
			command = strings.Replace(command, " -bench ", " -benchtime 1x -bench ", 1)
		}
		command = regexp.MustCompile(`-benchtime \d+x`).ReplaceAllString(small.Replace(command), "-benchtime 1x")
		t.Run(command, func(t *testing.T) {
			run := exec.CommandContext(t.Context(), "bash", "-c", command)
			run.Dir, run.Env = root, env
			out, err := outputWithin(scriptTime, run)
			if err != nil || !bytes.Contains(out, []byte("\nBenchmark")) {
				t.Errorf("%v; it says\n%s", err, out)
			}
		})
	}
}
