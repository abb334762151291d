//go:build e2e

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

// An unmodified ipfs command works through nginx and the proxies of all peers in turn, and what it
// pins is pinned by the cluster.
func TestIPFSCommand(t *testing.T) {
	t.Parallel()
	bin, home := kuboCLI(t), t.TempDir()
	d := deploy(t)
	u := kuboUser{t, d.Admin.Wrapper("ipfs"), home, ""}
	alone := kuboUser{t, bin, home, ""}
	alone.run(nil, "init", "--empty-repo", "--profile", "test")

	folder := writeTestDir(t, home)
	for _, options := range [][]string{{}, {"--cid-version", "1"}, {"--raw-leaves"}, {"--trickle"}, {"--chunker", "size-1000"}, {"--chunker", "rabin"},
		{"--wrap-with-directory"}, {"--hidden"}, {"--hash", "blake2b-256"}, {"--inline"}, {"--inline", "--inline-limit", "128", "--cid-version", "1"},
		{"--preserve-mode", "--preserve-mtime"}, {"--mode", "0640", "--mtime", "1700000000", "--mtime-nsecs", "7"}, {"--max-file-links", "3", "--chunker", "size-10000"},
		{"--max-directory-links", "2", "--max-hamt-fanout", "16"}, {"--empty-dirs=false"}} {
		args := append([]string{"add", "--recursive", "--quiet"}, options...)
		want := alone.run(nil, append(args, folder)...) // some options give other directory CIDs with only-hash
		got := u.run(nil, append(args, folder)...)
		if got != want {
			t.Errorf("add %v through the proxy:\n%s\nipfs alone:\n%s", options, got, want)
		}
	}
	root := u.run(nil, "add", "--recursive", "--quieter", folder)
	if _, err := d.Admin.REST.WaitFor(t.Context(), uploadedRoot(t, root), api.StatusPinned, 2, pollInterval); err != nil {
		t.Fatal(err)
	}
	if got := u.run(nil, "cat", root+"/a.txt"); got != "text of a" {
		t.Errorf("cat: %q", got)
	}
	if got := u.run(nil, "ls", root); !strings.Contains(got, "a.txt") || !strings.Contains(got, "sub/") {
		t.Errorf("ls: %q", got)
	}
	out := filepath.Join(home, "out")
	u.run(nil, "get", "--output", out, root)
	if data, err := os.ReadFile(filepath.Join(out, "sub", "b.txt")); err != nil || string(data) != "text of b" {
		t.Errorf("get: %q %v", data, err)
	}
	u.checkPinned(root, true)
	u.checkIndirect(u.run(nil, "resolve", "/ipfs/"+root+"/sub/b.txt"), root)
	if got := u.run(nil, "pin", "rm", root); got != "unpinned "+root {
		t.Errorf("pin rm: %q", got)
	}
	u.checkPinned(root, false)
	if _, problems, err := u.try(nil, "pin", "rm", root); err == nil || !strings.Contains(problems, "not pinned") {
		t.Errorf("pin rm of nothing: %v %q", err, problems)
	}
	if got := u.run(nil, "pin", "add", root); got != "pinned "+root+" recursively" {
		t.Errorf("pin add: %q", got)
	}
	u.checkPinned(root, true)
	if _, _, err := u.try(nil, "pin", "add", "notacid"); err == nil {
		t.Error("pin add of what is no CID succeeded")
	}
	u.checkNodeCommands(t, root)
	u.checkPinEdgeCases(t)
}
