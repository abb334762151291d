//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// The leader reboots under replication 2/2 and no pin moves (INV-CALM). Its crash afterwards is repaired without the grace.
func TestReboot(t *testing.T) {
	const pins = 30
	c := newCluster(t, 3, map[string]string{"CLUSTER_REPLICATION_MIN": "2", "CLUSTER_REPLICATION_MAX": "2"})
	p := c.leader()
	for n := range pins {
		if _, err := p.addBytes(t.Context(), fmt.Append(nil, "file ", n), api.NewAddParams()); err != nil {
			t.Fatal(err)
		}
	}
	c.waitCopies(t, time.Minute, 2*pins)
	before := c.allocations(p)
	if _, err := p.stop(startTime); err != nil {
		t.Fatal(err)
	}
	via := c.leader()
	eventually(t, time.Minute, "repair says until when it waits", func(context.Context) error {
		if out, _, err := via.ctl(time.Minute, "repair", "status"); err != nil || !strings.Contains(out, "wait for it until") {
			return fmt.Errorf("it says %q (%v)", out, err)
		}
		return nil
	})
	pause(t.Context(), 4*time.Second)                       // twice repair.below_min_grace
	health, _, _ := via.ctl(time.Minute, "health", "check") // it fails, because the cluster is degraded
	if !strings.Contains(health, "wait for it until") {
		t.Errorf("the health check says:\n%s", health)
	}
	p.startReady()
	c.waitHealthy()
	if after := c.allocations(via); !maps.EqualFunc(before, after, slices.Equal) {
		t.Fatalf("INV-CALM: the holders changed from %v to %v", before, after)
	}

	p.kill()
	killed := time.Now()
	c.waitCopies(t, time.Minute, 2*pins)
	t.Logf("the crash was repaired in %s", time.Since(killed).Round(100*time.Millisecond))
	c.noPanic()
}
