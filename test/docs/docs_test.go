//go:build e2e

// Package docs runs the commands of the documents as a newcomer would.
package docs

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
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
	firstCommand = "go run ./cluster-service dev --add docs"
	testCommand  = "go test ./..."
)

// The README begins with a command that stores the manual and prints its link, and with the one for the tests.
func TestREADME(t *testing.T) {
	if got, want := commandsOf(t, root, "README.md")[:2], []string{firstCommand, testCommand}; !slices.Equal(got, want) {
		t.Fatalf("the first commands are %q, want %q", got, want)
	}
	printed := startDev(t, firstCommand)
	link := regexp.MustCompile(`with 2 copies:\s+(http://\S+)`).FindStringSubmatch(printed)
	if link == nil {
		t.Fatalf("no link in\n%s", printed)
	}
	runPage(t, root, exec.CommandContext(t.Context(), "bash", "-c", "curl -fsS "+link[1]+"/concepts.md | cmp - docs/concepts.md"))
	if out := runDevPage(t, root, "README.md"); bytes.Count(out, []byte("PINNED")) != 2 {
		t.Errorf("want two copies that are PINNED")
	}
}

func TestQuickStart(t *testing.T) {
	startDev(t, devCommand)
	runDevPage(t, root, "docs/quickstart.md")
}

// runDevPage runs the sh blocks of one of devPages, whose cluster must be running.
func runDevPage(t *testing.T, tree, page string) []byte {
	t.Helper()
	out := runPage(t, tree, exec.CommandContext(t.Context(), "bash", "-c", scriptOf(t, tree, page)))
	if !bytes.Contains(out, []byte("PINNED")) {
		t.Errorf("nothing is PINNED")
	}
	return out
}

// devPages start a dev cluster themselves.
var devPages = []string{"README.md", "docs/quickstart.md"}

// scriptOf returns the commands of a page as one bash script.
func scriptOf(t *testing.T, tree, page string) string {
	t.Helper()
	script := "set -euo pipefail\n"
	for _, c := range commandsOf(t, tree, page) {
		// CI runs the test command itself, and startDev runs the others.
		if !slices.Contains([]string{testCommand, buildCommand, devCommand, firstCommand}, c) {
			script += fmt.Sprintf("echo %s >&2\n%s\n", quote("$ "+c), c)
		}
	}
	return script
}

// runPage runs a page's script in a source tree and returns its output.
func runPage(t *testing.T, tree string, shell *exec.Cmd) []byte {
	t.Helper()
	shell.Dir = tree
	before, _ := filepath.Glob(tree + "/*")
	out, err := outputWithin(scriptTime, shell)
	if err != nil {
		t.Fatalf("the last command failed: %v\n%s", err, out)
	}
	if after, _ := filepath.Glob(tree + "/*"); !slices.Equal(after, before) {
		t.Errorf("the commands leave files in the checkout; use mktemp. It has %v", after)
	}
	t.Logf("%s", out)
	return out
}

// build returns the directory of the programs that the quick start's build command makes.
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

// pagesWithCommands returns the README and every page of the user's manual with an sh block.
func pagesWithCommands(t *testing.T, tree string) []string {
	t.Helper()
	pages := []string{"README.md"}
	err := fs.WalkDir(os.DirFS(tree), "docs", func(page string, _ fs.DirEntry, err error) error {
		if err == nil && path.Ext(page) == ".md" && !strings.HasPrefix(page, "docs/internals/") && len(commandsOf(t, tree, page)) > 0 {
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
func commandsOf(t *testing.T, tree, page string) []string {
	t.Helper()
	src, err := os.ReadFile(filepath.Join(tree, page))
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
