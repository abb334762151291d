//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

const customersContent = "held by two customers"

// recordedCustomers is what the customers of a release had when its peer was killed.
type recordedCustomers struct {
	CID    string
	Tokens map[string]string // by namespace
	Views  recordedViews
}

// The namespaces, tokens, claims, usage and audit records of a release survive kill -9 and an
// upgrade, and its export restores the claims and tokens.
func TestRecordedCustomers(t *testing.T) {
	r := recording[recordedCustomers]{kind: "customers", releases: releasesSince(release03), peers: []string{"old"}, write: recordCustomers}
	r.each(t, func(t *testing.T, _ string, c *testCluster, want recordedCustomers) {
		p := c.peers[0]
		p.env["CLUSTER_AUDIT_RETENTION"] = "0s" // the records may have any age
		c.startUpgraded()
		want.Views.check(t, p)
		p.mustOwnCtl("--token " + want.Tokens["acme"] + " pin rm " + want.CID)
		c.collect()
		if got := p.mustOwnCtl("--token " + want.Tokens["globex"] + " cat " + want.CID); got != customersContent {
			t.Errorf("the remaining customer reads %q", got)
		}
		p.checkIntact()

		fresh := c.importInto("fresh", "--restore-tokens", filepath.Join(c.base, recordedExport))
		for name, token := range want.Tokens {
			if got := fresh.mustOwnCtl("--token " + token + " pin ls"); !strings.Contains(got, "of-"+name) {
				t.Errorf("%s has these pins after the import: %s", name, got)
			}
		}
	})
}

// recordCustomers lets two customers add the same file.
func recordCustomers(t *testing.T, c *testCluster) recordedCustomers {
	p, want := c.peers[0], recordedCustomers{Tokens: map[string]string{}}
	file := writeKeyFile(t, filepath.Join(t.TempDir(), "file"), customersContent)
	for _, name := range []string{"acme", "globex"} {
		p.onceSupported("namespace create --max-bytes 1MB " + name)
		want.Tokens[name] = p.mustOwnCtl("token create --scope read,add,unpin -Q --namespace " + name)
		want.CID = p.mustOwnCtl("--token " + want.Tokens[name] + " add -Q --wait --name of-" + name + " " + file)
		eventually(t, startTime, "the size is charged", func(ctx context.Context) error {
			own, err := p.rest.Namespace(ctx, name)
			if err == nil && own.Usage.Bytes == 0 {
				return fmt.Errorf("the usage is %+v", own.Usage)
			}
			return err
		})
	}
	want.Views = p.views("namespace ls", "pin ls --token "+want.Tokens["acme"], "audit --namespace globex")
	p.mustService("state", "export", "-f", filepath.Join(c.base, recordedExport))
	return want
}
