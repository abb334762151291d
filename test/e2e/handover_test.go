//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// TestNodePinsAfterTakeover gives a peer a repository that has pins and an IPNS key. A pin that
// enters the pinset through another peer belongs to the cluster, and a drain warns of the rest.
func TestNodePinsAfterTakeover(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	// The pins that another cluster leaves in a repository become the node's own.
	former := newPeer(t, c.base, "former", nil)
	former.mustService("init", "--private")
	former.startReady()
	var roots []api.Cid
	for _, text := range []string{"imported", "left behind"} {
		root, err := former.addBytes(t.Context(), []byte(text), api.NewAddParams())
		if err != nil {
			t.Fatal(err)
		}
		waitStatus(t, former, root, api.StatusPinned)
		roots = append(roots, root)
	}
	response, err := http.Post(fmt.Sprintf("http://127.0.0.1:%d/api/v0/key/gen?local=true&arg=site", former.ports.proxy), "", nil)
	if err != nil || response.Body.Close() != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("key gen: %v %v", response, err)
	}
	if _, err := former.stop(startTime); err != nil {
		t.Fatal(err)
	}
	heir := newPeer(t, c.base, "heir", nil)
	heir.mustService("join", "--ipfs-repo", filepath.Join(former.dir, "ipfs"), c.token())
	heir.startReady()
	nodePins := func(want int) {
		t.Helper()
		eventually(t, time.Minute, "the node's pins", func(context.Context) error {
			if out, _, err := heir.ctl(time.Minute, "ipfs", "pins"); err != nil || strings.Count(out, "\n") != want {
				return fmt.Errorf("want %d (%v):\n%s", want, err, out)
			}
			return nil
		})
	}
	nodePins(2)
	// The handover reads the node's pins when the peer starts.
	if _, err := heir.stop(startTime); err != nil {
		t.Fatal(err)
	}
	heir.startReady()

	first := c.peers[0]
	first.mustCtl(time.Minute, "pin", "add", roots[0].String())
	nodePins(1)
	first.mustCtl(time.Minute, "pin", "rm", roots[0].String())
	if out := heir.mustCtl(time.Minute, "import-pins", "--from-node", "--dry-run"); strings.Contains(out, roots[0].String()) {
		t.Errorf("an import would bring the unpinned pin back:\n%s", out)
	}
	_, warnings, err := first.ctl(time.Minute, "peers", "drain", heir.id.String())
	if err != nil || !strings.Contains(warnings, "IPNS keys (1: site)") || !strings.Contains(warnings, "pins of its own (1)") {
		t.Errorf("drain: %v\n%s", err, warnings)
	}
	if out, err := heir.service("leave"); err == nil || !strings.Contains(out, "the last copy of these IPNS keys: site") {
		t.Fatalf("leave with a key: %v\n%s", err, out)
	}
	first.mustCtl(time.Minute, "name", "adopt", "--peer", heir.id.String(), "site")
	if out, err := heir.service("leave"); err != nil || !strings.Contains(out, "pins of its own (1)") {
		t.Errorf("leave: %v\n%s", err, out)
	}
}
