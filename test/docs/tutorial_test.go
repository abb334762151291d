//go:build e2e

package docs

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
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
		shell.Dir, shell.Stdin, shell.Env = dir, strings.NewReader(stdin), append(os.Environ(), fixture.QuickBuild())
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
		case "console":
			tryOnFollower(t, tree, text)
		case "sh":
			run(tree, strings.ReplaceAll("\n"+text, "\n$ ", "\n"), "")
		}
	}
	if len(seen) != 4 {
		t.Errorf("the page has blocks of %v; want go, diff, sh and console", seen)
	}
}

// tryOnFollower runs a console session against a follower of the programs in tree. It checks the output, and
// that the operation went to the leader.
func tryOnFollower(t *testing.T, tree, session string) {
	peers, stop := startTutorialPeers(t, tree)
	defer stop()
	leader, follower := peers[0].REST, peers[1].REST
	if strings.Contains(getFrom(t, follower, "/id"), `"role":"leader"`) {
		leader, follower = follower, leader
	}
	for _, step := range strings.Split("\n"+session, "\n$ ")[1:] {
		command, want, _ := strings.Cut(step, "\n")
		shell := exec.CommandContext(t.Context(), "bash", "-o", "pipefail", "-c", command)
		shell.Dir, shell.Env = tree, append(os.Environ(), "CLUSTER_CTL_CLUSTER=", "CLUSTER_CTL_HOST="+follower)
		if got, err := shell.CombinedOutput(); err != nil || strings.TrimSpace(string(got)) != strings.TrimSpace(want) {
			t.Fatalf("%s: %v\n%s\nwant\n%s", command, err, got, want)
		}
	}
	if want := `holdfast_rpc_client_requests_total{code="ok",method="Notices.Set"} 1`; !strings.Contains(getFrom(t, follower, "/metrics"), want) {
		t.Errorf("the follower's metrics lack %s", want)
	}
	if got := getFrom(t, leader, "/notice?namespace=acme"); !strings.Contains(got, "Maintenance on Friday") {
		t.Errorf("the leader has %s", got)
	}
}

type tutorialPeer struct{ REST string }

// startTutorialPeers starts two peers, on other ports than those of the README.
func startTutorialPeers(t *testing.T, tree string) (peers []tutorialPeer, stop func()) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*startTime)
	var log bytes.Buffer
	dev := exec.CommandContext(ctx, filepath.Join(tree, "bin/cluster-service"), "dev", "--peers", "2", "--json", "--shift", "3700", "--dir", t.TempDir())
	dev.Stderr = &log
	stop = func() {
		cancel()
		_ = dev.Wait() // it was killed
	}
	var ready struct{ Peers []tutorialPeer }
	out, err := dev.StdoutPipe()
	if err == nil {
		err = dev.Start()
	}
	if err == nil {
		err = json.NewDecoder(out).Decode(&ready)
	}
	if err != nil {
		stop()
		t.Fatalf("dev: %v\n%s", err, &log)
	}
	return ready.Peers, stop
}

// getFrom returns the body of a response of the REST API at a multiaddr.
func getFrom(t *testing.T, address, path string) string {
	t.Helper()
	host, err := manet.ToNetAddr(multiaddr.StringCast(address))
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.Get("http://" + host.String() + path)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(body)
}
