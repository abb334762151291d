//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// kuboCLI returns the path of the unmodified ipfs command.
func kuboCLI(t testing.TB) string {
	t.Helper()
	return fixture.KuboProgram(t)
}

// kuboUser runs ipfs commands.
type kuboUser struct {
	t    testing.TB
	bin  string
	home string
	api  string // "" to use the local repository without a daemon
}

func (u kuboUser) try(stdin []byte, args ...string) (string, string, error) {
	u.t.Helper()
	ctx, cancel := context.WithTimeout(u.t.Context(), time.Minute)
	defer cancel()
	if u.api != "" {
		args = append([]string{"--api", u.api}, args...)
	}
	cmd := exec.CommandContext(ctx, u.bin, args...)
	cmd.Env = []string{"HOME=" + u.home, "IPFS_PATH=" + filepath.Join(u.home, "repo"), "IPFS_TELEMETRY=off"}
	cmd.Dir, cmd.Stdin = u.home, bytes.NewReader(stdin)
	var out, problems bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &problems
	err := cmd.Run()
	return strings.TrimSpace(out.String()), strings.TrimSpace(problems.String()), err
}

func (u kuboUser) run(stdin []byte, args ...string) string {
	u.t.Helper()
	out, problems, err := u.try(stdin, args...)
	if err != nil {
		u.t.Fatalf("ipfs %s: %v\n%s\n%s", strings.Join(args, " "), err, out, problems)
	}
	return out
}

// checkNodeCommands runs commands that the node handles, and similar ones that the cluster handles.
func (u kuboUser) checkNodeCommands(t *testing.T, root string) {
	t.Helper()
	var id struct{ ID string }
	if err := json.Unmarshal([]byte(u.run(nil, "id")), &id); err != nil || id.ID == "" {
		t.Errorf("id: %+v %v", id, err)
	}
	block := u.run([]byte("a block"), "block", "put", "--pin")
	u.checkPinned(block, true)
	if got := u.run(nil, "block", "get", block); got != "a block" {
		t.Errorf("block get: %q", got)
	}
	node := u.run([]byte(`{"link":{"/":"`+block+`"}}`), "dag", "put", "--pin")
	u.checkPinned(node, true)
	if got := u.run(nil, "dag", "get", node+"/link"); !strings.Contains(got, "bytes") {
		t.Errorf("dag get: %q", got)
	}
	if got := u.run(nil, "repo", "stat"); !strings.Contains(got, "NumObjects") || !strings.Contains(got, "RepoSize") {
		t.Errorf("repo stat: %q", got)
	}
	piped := u.run([]byte("from a pipe"), "add", "--quieter", "--pin=false") // unpinned, because pin update refuses a pinned target
	if got := u.run(nil, "cat", piped); got != "from a pipe" {
		t.Errorf("cat: %q", got)
	}
	u.run(nil, "pin", "update", root, piped)
	u.checkPinned(piped, true)
	u.checkPinned(root, false)
	u.run(nil, "repo", "gc", "--quiet")
	if got := u.run(nil, "version", "--number"); got == "" {
		t.Error("version says nothing")
	}
}

// checkPinned checks 'pin ls', with and without an argument. Changes made through another peer are
// visible immediately (INV-MINE).
func (u kuboUser) checkPinned(root string, want bool) {
	u.t.Helper()
	list := strings.Fields(u.run(nil, "pin", "ls", "--type", "recursive", "--quiet"))
	if got := slices.Contains(list, root); got != want {
		u.t.Errorf("INV-MINE: pin ls lists %s: %v", root, got)
	}
	out, problems, err := u.try(nil, "pin", "ls", root)
	// An unpinned CID may still be pinned indirectly.
	gone := err != nil && strings.Contains(problems, "not pinned") || err == nil && strings.HasPrefix(out, root+" indirect through ")
	if want && (err != nil || out != root+" recursive") || !want && !gone {
		u.t.Errorf("INV-MINE: pin ls %s: %v %q %q", root, err, out, problems)
	}
}

// checkIndirect checks that path is pinned indirectly, through root or another directory.
func (u kuboUser) checkIndirect(path, root string) {
	u.t.Helper()
	file := strings.TrimPrefix(path, "/ipfs/")
	if got := u.run(nil, "pin", "ls", file); !strings.HasPrefix(got, file+" indirect through ") {
		u.t.Errorf("pin ls of a file in a folder: %q", got)
	}
	if got := strings.Fields(u.run(nil, "pin", "ls", "--type", "indirect", "--quiet")); !slices.Contains(got, file) || slices.Contains(got, root) {
		u.t.Errorf("indirect pins: %q", got)
	}
}

// checkPinEdgeCases checks that a pin of missing content waits until its timeout, that an identity
// CID needs no blocks, and that adding content again keeps its name.
func (u kuboUser) checkPinEdgeCases(t *testing.T) {
	t.Helper()
	const nobodys = "bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy"
	// The client's timer starts before the peer's, and on a busy machine it may fire first.
	eventually(t, time.Minute, "pin add of what nobody has says why it ends", func(context.Context) error {
		_, problems, err := u.try(nil, "pin", "add", "--timeout", "2s", nobodys)
		if err == nil {
			t.Fatal("what nobody has was pinned")
		}
		if !strings.Contains(problems, nobodys+" stays in the pinset") {
			return fmt.Errorf("%w %q", err, problems)
		}
		return nil
	})
	u.checkPinned(nobodys, true)
	u.run(nil, "pin", "rm", nobodys)

	little := u.run([]byte("little"), "add", "--quieter", "--inline", "--raw-leaves")
	u.run(nil, "pin", "add", "--progress", "--name", "mine", little)
	u.run([]byte("little"), "add", "--quieter", "--inline", "--raw-leaves")
	if got := u.run(nil, "pin", "ls", "--names", little); got != little+" recursive mine" {
		t.Errorf("added again: %q", got)
	}
}

// A proxy without credentials serves only its own origin and IPFS Companion.
func TestProxyBrowserOrigins(t *testing.T) {
	t.Parallel()
	port := newCluster(t, 1, nil).peers[0].ports.proxy
	own := fmt.Sprintf("http://127.0.0.1:%d", port)
	for origin, want := range map[string]int{own: 200, fmt.Sprintf("http://localhost:%d", port): 200, "chrome-extension://nibjojkomfdiaoajekhjakgkdhaomnch": 200,
		"http://evil.example": 403, fmt.Sprintf("http://127.0.0.1:%d", port+1): 403} {
		for _, command := range []string{"id", "pin/ls?type=recursive"} {
			request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, own+"/api/v0/"+command, nil)
			if err != nil {
				t.Fatal(err)
			}
			request.Header.Set("Origin", origin)
			response, err := http.DefaultClient.Do(request)
			if err != nil {
				t.Fatal(err)
			}
			_ = response.Body.Close()
			if response.StatusCode != want {
				t.Errorf("%s for %s: %s, want %d", command, origin, response.Status, want)
			}
		}
	}
}

// writeTestDir creates a directory with a few files.
func writeTestDir(t testing.TB, base string) string {
	t.Helper()
	dir := filepath.Join(base, "folder")
	files := map[string][]byte{"a.txt": []byte("text of a"), "sub/b.txt": []byte("text of b"), ".hidden": []byte("h"), "empty": nil,
		"big": bytes.Repeat([]byte("0123456789"), 100_000)}
	for name, content := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("a.txt", filepath.Join(dir, "link")); err != nil {
		t.Fatal(err)
	}
	return dir
}
