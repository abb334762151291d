//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// The namespaces, tokens, claims, usage and audit records of a release survive kill -9 and an
// upgrade, and its export restores the claims and tokens.
func TestReleaseCustomers(t *testing.T) { eachReleaseSince(t, claimsRelease, upgradeCustomers) }

func upgradeCustomers(t *testing.T, release string) {
	base := workDir(t)
	p := newPeerOf(t, release, base, "old")
	p.startReady()
	ctl := func(p *testPeer, args ...string) string {
		t.Helper()
		out, err := p.ctlOf(releaseProgram(t, release, "cluster-ctl"), append([]string{"--force-http"}, args...)...)
		if err != nil {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
		return out
	}
	const content = "held by two customers"
	file, export := filepath.Join(base, "file"), filepath.Join(base, "export")
	if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	var id string
	tokens := map[string]string{}
	for _, name := range []string{"acme", "globex"} {
		eventually(t, startTime, "a namespace", func(context.Context) error {
			_, err := p.ctlOf(ctlBin, "namespace", "create", name, "--max-bytes", "1MB")
			return err
		})
		tokens[name] = ctl(p, "token", "create", "--namespace", name, "--scope", "read,add,unpin", "-Q")
		id = strings.Fields(ctl(p, "--token", tokens[name], "add", "-Q", "--wait", "--name", "of-"+name, file))[0]
	}
	view := func() string {
		return fmt.Sprintln(ctl(p, "--enc", "json", "pin", "ls", "--token", tokens["acme"]), ctl(p, "namespace", "ls"),
			ctl(p, "--enc", "json", "audit", "--namespace", "globex"))
	}
	before := view()
	p.mustService("state", "export", "-f", export)
	p.restartWith("")
	if after := view(); after != before || !strings.Contains(after, "of-acme") {
		t.Errorf("before the upgrade:\n%s\nafter it:\n%s", before, after)
	}
	ctl(p, "--token", tokens["acme"], "pin", "rm", id)
	p.mustCtl(time.Minute, "ipfs", "gc")
	if got := ctl(p, "--token", tokens["globex"], "cat", id); got != content {
		t.Errorf("the remaining customer reads %q", got)
	}
	p.checkIntact()

	fresh := newPeerOf(t, "", base, "fresh")
	fresh.startReady()
	fresh.mustService("state", "import", "--restore-tokens", export)
	for name, token := range tokens {
		if got := ctl(fresh, "--token", token, "pin", "ls"); !strings.Contains(got, "of-"+name) {
			t.Errorf("%s has these pins after the import: %s", name, got)
		}
	}
}
