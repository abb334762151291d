//go:build e2e

package compose

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestComposed runs three peers that store their blocks in three backing clusters. It needs the
// image of TestDeployment.
func TestComposed(t *testing.T) {
	d := newDeployment(t, "deploy/compose/composed.yml")
	d.must(buildTime, "up", "-d", "--wait")
	peers, err := d.ctl(t.Context(), "peer0", "peers", "ls")
	for _, name := range three {
		if err != nil || !strings.Contains(peers, " "+name+" ") {
			t.Fatalf("up --wait returned and %s is no member (%v):\n%s", name, err, peers)
		}
	}
	d.user = d.docker("exec", container("peer0"), "cluster-service", "secret", "show", "http_users")
	kept := content{}
	root := d.add("peer0", kept, 1, 8<<20, "--replication", "2")
	holders, err := d.holders(t.Context(), "peer0", anyCid(kept))
	if err != nil || len(holders) != 2 {
		t.Fatalf("the content is pinned on %v (%v)", holders, err)
	}
	for _, name := range three {
		below, err := d.ctl(t.Context(), "low"+name[4:], "pin", "ls", root)
		if has := err == nil && strings.Contains(below, root); has != slices.Contains(holders, name) {
			t.Errorf("held by %v, and the cluster below %s says %v: %s", holders, name, err, below)
		}
	}

	lost := holders[1]
	if lost == "peer0" { // the test queries peer0 below
		lost = holders[0]
	}
	d.docker("kill", "--signal", "KILL", container("low"+lost[4:]))
	d.eventually(2*time.Minute, "two copies without the cluster below "+lost, func(ctx context.Context) error {
		now, err := d.holders(ctx, "peer0", anyCid(kept))
		if err != nil || len(now) != 2 || slices.Contains(now, lost) {
			return fmt.Errorf("held by %v: %w", now, err)
		}
		return nil
	})
	d.docker("start", container("low"+lost[4:]))
	d.eventually(2*time.Minute, "the node of "+lost+" is back", func(ctx context.Context) error {
		peers, err := d.ctl(ctx, "peer0", "peers", "ls")
		if err != nil || strings.Contains(peers, "node_down") {
			return fmt.Errorf("%w\n%s", err, peers)
		}
		return nil
	})
	d.checkIntact(kept, "peer0")
}
