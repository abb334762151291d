//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// awaitHealthyOutput waits until a peer's health check passes with an output that matches all patterns.
func awaitHealthyOutput(t *testing.T, p *fixture.Peer, patterns ...string) (out string) {
	t.Helper()
	eventually(t, 3*time.Minute, "a healthy cluster with the expected public peers", func(ctx context.Context) (err error) {
		pause(ctx, time.Second)
		out, err = p.Try(ctx, "cluster-ctl", "health", "check")
		for _, pattern := range patterns {
			if err == nil && !regexp.MustCompile(pattern).MatchString(out) {
				err = fmt.Errorf("no %q in:\n%s", pattern, out)
			}
		}
		return err
	})
	return out
}

// Real AutoNAT servers test three peers: an open one, one whose firewall admits only members, and one behind NAT.
func TestHealthSaysWhoIsReachable(t *testing.T) {
	t.Parallel()
	d := fixture.Start(t, fixture.Options{Bin: filepath.Dir(serviceBin), Dir: workDir(t), Internet: true,
		Sites: []fixture.Site{{}, {}, {NAT: "home"}},
		Prepare: func(d *fixture.Deployment, p *fixture.Peer) {
			if p == d.Peers[1] {
				p.Run("nft", fmt.Sprintf(`table inet wall { chain in { type filter hook input priority 0;
					iifname != lo ip saddr != { %s, %s } ct state new meta l4proto { tcp, udp } th dport 4001 drop; }; }`,
					d.Peers[0].IP, d.Peers[2].PublicIP()))
			}
		}})
	open, walled := d.Peers[0], d.Peers[1]
	root := open.Shell("echo hello | cluster-ctl add --replication 3 -Q -")

	t.Log(awaitHealthyOutput(t, open,
		`peer0: reachable; announced CIDs: 1 of 1`, `peer1: (unreachable|relayed)`, `peer2: (unreachable|relayed)`,
		`notice: the public network cannot dial peer1 directly\n.*`+walled.IP+`.*\n  Remedy: Open the ports`,
		`notice: the public network cannot dial peer2 directly\n.*\n  Remedy: .*4001`))
	if len(d.Internet.Announced(root)[0]) == 0 {
		t.Error("health counts a CID that no DHT server has got")
	}
	walled.Shell(`cluster-ctl health ready
		curl -fsS -u "$CLUSTER_CREDENTIALS" http://127.0.0.1:9094/metrics >metrics
		grep 'holdfast_notice{name="public_unreachable"} 1' metrics
		grep 'holdfast_node_reachability{state="reachable"} 0' metrics`)

	walled.Run("nft", "delete table inet wall")
	walled.Restart()
	awaitHealthyOutput(t, open, `peer1: reachable`)
	history, err := open.REST.AlertHistory(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, record := range history {
		if record.Name == api.AlertUnannounced || record.Name == api.AlertPublicUnreachable && record.Peer == open.ID {
			t.Errorf("a false alarm: %+v", record)
		}
	}
	if verdict, err := open.REST.CheckHealth(t.Context()); err != nil || len(verdict.Notices) != 1 || verdict.Notices[0].Peer != d.Peers[2].ID {
		t.Errorf("want only the notice of peer2: %+v, %v", verdict.Notices, err)
	}
}
