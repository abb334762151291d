//go:build e2e

package e2e

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A failing backup on one peer raises an alert on every peer.
func TestBackupFailureAlert(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, nil)
	notFolder := filepath.Join(c.base, "file")
	if err := os.WriteFile(notFolder, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	failing := c.peers[1] // configured late: a new peer tries its first backup only a minute after starting
	if _, err := failing.stop(startTime); err != nil {
		t.Fatal(err)
	}
	failing.env["CLUSTER_BACKUP_FOLDER"] = notFolder
	failing.startReady()
	c.waitHealthy()
	for _, p := range c.peers {
		eventually(t, 2*time.Minute, "an alert on "+p.name, func(ctx context.Context) error {
			alerts, err := p.rest.Alerts(ctx)
			if err == nil && (len(alerts) != 1 || alerts[0].Name != api.AlertBackup || alerts[0].Peer != failing.id || alerts[0].LastGood != nil) {
				err = errors.New("not yet, or another")
			}
			return err
		})
		if out := p.mustCtl(time.Minute, "health", "alerts"); !strings.HasPrefix(out, failing.name+": backup. Triggered at: ") || !strings.HasSuffix(out, "Last good: never") {
			t.Errorf("%s: %s", p.name, out)
		}
	}
	checkFailingBackupWorker(t, c.peers[0], failing, notFolder)
}

// checkFailingBackupWorker lists the workers through the only voter, and then kills it.
func checkFailingBackupWorker(t *testing.T, leader, failing *testPeer, cause string) {
	expect := func(out string, parts ...string) {
		t.Helper()
		for _, part := range parts {
			if !strings.Contains(out, part) {
				t.Errorf("no %q in:\n%s", part, out)
			}
		}
	}
	failure := failing.name + " | backups | failing | last success: - | last error: 2"
	expect(leader.mustCtl(time.Minute, "workers"), failure, cause, " | voters | running | last success: 2",
		" | watcher | running", " | raft-snapshots | running", " | node-pin-filter | running | last success: 2")
	if out := leader.mustCtl(time.Minute, "workers", "--failing", "--peer", failing.name); !strings.Contains(out, failure) || strings.Contains(out, "| running") {
		t.Errorf("the failing workers are:\n%s", out)
	}
	failing.waitMetric(`holdfast_worker_failing{worker="backups"}`, 1)
	leader.kill()
	expect(failing.mustCtl(time.Minute, "workers"), failure, leader.name+" | - | unknown")
}
