package main

import (
	"io"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/restapi"
)

func TestForcedRemovalAsks(t *testing.T) {
	for answer, wantRemoved := range map[string]bool{"": false, "\n": false, "no\n": false, "y\n": true} {
		cluster, tenancy := newFakeCluster(), newFakeTenancy()
		tenancy.store(api.Namespace{Name: "acme", Usage: api.NamespaceUsage{Pins: 2, Bytes: 1024}}, api.NamespaceChange{})
		server := httptest.NewServer(restapi.New(cluster, cluster, restapi.Config{Tenancy: tenancy}))
		var prompt strings.Builder
		p := &program{in: strings.NewReader(answer), interactive: true, Screen: show.Screen{Out: io.Discard, Err: &prompt}}
		code := p.run(t.Context(), []string{"cluster-ctl", "--host", server.URL, "namespace", "rm", "--force", "acme"})
		server.Close()
		_, kept := tenancy.namespaces["acme"]
		if kept == wantRemoved || (code == exitOK) != wantRemoved || !strings.Contains(prompt.String(), "(2 pins, 1.0 KiB)\nContinue? [y/N] ") {
			t.Errorf("answer %q: kept %t, exit code %d, %s", answer, kept, code, prompt.String())
		}
	}
}

func TestAuditDetailCannotImitateColumns(t *testing.T) {
	var out strings.Builder
	show.AuditRecord(&out, api.AuditRecord{Detail: "x | user root", Token: "7"})
	if !strings.HasSuffix(out.String(), ` | "x | user root" | token 7`+"\n") {
		t.Error(out.String())
	}
}
