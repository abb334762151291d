//go:build e2e

package e2e

import (
	"context"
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
	p, ctl := newPeerOf(t, release, workDir(t), "old"), releaseProgram(t, release, "cluster-ctl")
	customers := writeReleaseCustomers(t, p, ctl, "namespace ls")
	customers.check(t, p, ctl, func(before, after string) bool { return before == after })
}

const releaseCustomerContent = "held by two customers"

// releaseCustomers is what the customers of a release had when its peer was killed.
type releaseCustomers struct {
	CID    string
	Tokens map[string]string // by namespace
	Views  map[string]string // output of cluster-ctl, by arguments
}

// mustCtlOf is like ctlOf, but may send tokens over HTTP and fails the test on error.
func (p *testPeer) mustCtlOf(program string, args ...string) string {
	p.t.Helper()
	out, err := p.ctlOf(program, append([]string{"--force-http"}, args...)...)
	if err != nil {
		p.t.Fatalf("%v: %v\n%s", args, err, out)
	}
	return out
}

// writeReleaseCustomers runs the release of a new peer, lets two customers add the same file and kills the peer.
func writeReleaseCustomers(t *testing.T, p *testPeer, ctl string, moreViews ...string) releaseCustomers {
	p.startReady()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, []byte(releaseCustomerContent), 0o600); err != nil {
		t.Fatal(err)
	}
	c := releaseCustomers{Tokens: map[string]string{}, Views: map[string]string{}}
	for _, name := range []string{"acme", "globex"} {
		eventually(t, startTime, "a namespace", func(context.Context) error {
			_, err := p.ctlOf(ctlBin, "namespace", "create", name, "--max-bytes", "1MB")
			return err
		})
		c.Tokens[name] = p.mustCtlOf(ctl, "token", "create", "--namespace", name, "--scope", "read,add,unpin", "-Q")
		c.CID = strings.Fields(p.mustCtlOf(ctl, "--token", c.Tokens[name], "add", "-Q", "--wait", "--name", "of-"+name, file))[0]
	}
	pins := "--enc json pin ls --token " + c.Tokens["acme"]
	for _, args := range append(moreViews, pins, "--enc json audit --namespace globex") {
		c.Views[args] = p.mustCtlOf(ctl, strings.Fields(args)...)
	}
	if !strings.Contains(c.Views[pins], "of-acme") {
		t.Fatalf("acme has these pins: %s", c.Views[pins])
	}
	p.mustService("state", "export", "-f", filepath.Join(filepath.Dir(p.dir), releaseExport))
	p.kill()
	return c
}

// check starts this tree on the peer's data directory, and imports the export into a new peer.
func (c releaseCustomers) check(t *testing.T, p *testPeer, ctl string, sameView func(before, after string) bool) {
	p.program = ""
	p.startReady()
	for args, before := range c.Views {
		if after := p.mustCtlOf(ctl, strings.Fields(args)...); !sameView(before, after) {
			t.Errorf("%s before the upgrade:\n%s\nafter it:\n%s", args, before, after)
		}
	}
	p.mustCtlOf(ctl, "--token", c.Tokens["acme"], "pin", "rm", c.CID)
	p.mustCtl(time.Minute, "ipfs", "gc")
	if got := p.mustCtlOf(ctl, "--token", c.Tokens["globex"], "cat", c.CID); got != releaseCustomerContent {
		t.Errorf("the remaining customer reads %q", got)
	}
	p.checkIntact()

	base := filepath.Dir(p.dir)
	fresh := newPeerOf(t, "", base, "fresh")
	fresh.startReady()
	fresh.mustService("state", "import", "--restore-tokens", filepath.Join(base, releaseExport))
	for name, token := range c.Tokens {
		if got := fresh.mustCtlOf(ctl, "--token", token, "pin", "ls"); !strings.Contains(got, "of-"+name) {
			t.Errorf("%s has these pins after the import: %s", name, got)
		}
	}
}
