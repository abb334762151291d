//go:build e2e && linux

package packages

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/version"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

const (
	root   = "../.."
	module = "github.com/holdfast-ipfs/holdfast"
	tag    = "v" + version.Version
)

// cgo is the value for "make dist". Releases have 0. By default it is that of other builds, because
// another value compiles Kubo a second time.
func cgo() string { return cmp.Or(os.Getenv("PACKAGES_CGO"), os.Getenv("CGO_ENABLED"), "1") }

// sh runs a script in dir and returns its standard output. Git ignores the user's configuration.
func sh(t *testing.T, dir, script string, env ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), "bash", "-euo", "pipefail", "-c", script)
	cmd.Dir, cmd.Stderr, cmd.WaitDelay = dir, &stderr, time.Second
	cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null", "GIT_CONFIG_NOSYSTEM=1", "MAKEFLAGS=", "SOURCE_DATE_EPOCH=", "VERSION=")
	cmd.Env = append(cmd.Env, env...)
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", script, err, out, &stderr)
	}
	return strings.TrimSpace(string(out))
}

// commitAll commits at a fixed time, which is after 1980 as zip files require.
const commitAll = `git add -A && GIT_COMMITTER_DATE=2026-01-02T03:04:05Z git -c user.name=test -c user.email=test@example.com commit -qm test`

// snapshot returns a new repository with the working tree's files in one commit, tagged as a release.
func snapshot(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	sh(t, root, `git ls-files -z --cached --others --exclude-standard | tar -c --null --ignore-failed-read -T - | tar -x -C "$TO"`, "TO="+dir)
	sh(t, dir, "git init -q && "+commitAll+" && git tag "+tag)
	return dir
}

func needTools(t *testing.T, tools ...string) {
	t.Helper()
	for _, tool := range tools {
		if _, err := exec.LookPath(tool); err != nil {
			fixture.Missing(t, "%v", err)
		}
	}
}

func needNamespaces(t *testing.T) {
	t.Helper()
	needTools(t, "unshare", "ip")
	if out, err := exec.Command("unshare", "--mount", "--net", "--pid", "--fork", "true").CombinedOutput(); err != nil {
		fixture.Missing(t, "a scratch root needs root and namespaces: %v: %s", err, out)
	}
}

// inScratchRoot runs a script of testdata in a scratch root, with the files of input in its
// working directory. All of its processes end with it.
func inScratchRoot(t *testing.T, input, script string, variables map[string]string) {
	t.Helper()
	needNamespaces(t)
	text := read(t, "testdata/common.sh")
	for name, value := range variables {
		text += name + "='" + strings.ReplaceAll(value, "'", `'\''`) + "'\n"
	}
	text += read(t, filepath.Join("testdata", script))
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "unshare", "--mount", "--net", "--pid", "--kill-child", "sh", "testdata/root.sh", t.TempDir(), input, text)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out[max(0, len(out)-6000):])
	}
}

// documented returns the commands of the first console block below a heading of docs/install.md.
func documented(t *testing.T, heading string) string {
	t.Helper()
	_, rest, _ := strings.Cut(read(t, root+"/docs/install.md"), heading+"\n")
	_, rest, found := strings.Cut(rest, "```console\n$ ")
	if !found {
		t.Fatalf("docs/install.md has no commands below %q", heading)
	}
	block, _, _ := strings.Cut(rest, "\n```")
	return strings.ReplaceAll(block, "\n$ ", "\n")
}

func read(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

// lintian fails on errors, and logs the warnings.
func lintian(t *testing.T, dist string) {
	t.Helper()
	needTools(t, "lintian")
	t.Log(sh(t, dist, "lintian --no-cfg --allow-root --fail-on error *.deb"))
}
