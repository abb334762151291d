//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// The limits allow for a busy machine. The simulation and the benchmarks check the times.
func TestSickPeerIsNamedAndAvoided(t *testing.T) {
	t.Parallel()
	start := func(t *testing.T, options fixture.Options) *fixture.Deployment {
		t.Parallel()
		options.Bin, options.Dir = filepath.Dir(serviceBin), workDir(t)
		options.Env = []string{"CLUSTER_REPLICATION_MIN=2", "CLUSTER_RAFT_HEARTBEAT_TIMEOUT=1s"}
		d := fixture.Start(t, options)
		awaitPeerList(t, d.Peers[0], "three voters", func(list string) bool { return !strings.Contains(list, "learner") })
		return d
	}
	t.Run("the leader's disk freezes", func(t *testing.T) {
		d := start(t, fixture.Options{Disks: true})
		leader, followers := leaderAndFollowers(t, d)
		leader.FreezeDisk()
		began := time.Now()
		followers[0].Shell("echo first >f; timeout 50 sh -c 'until cluster-ctl add --allocations " + leader.ID.String() + " f; do :; done'")
		t.Logf("an add to the frozen peer took %.1f s", time.Since(began).Seconds())
		wantSickAndAvoided(t, followers[0], leader, "disk of "+leader.Dir)
		d.Alice.Shell(`root=$(echo site | cluster-ctl add -Q -); for _ in 1 2 3 4; do curl -fsS -m 20 "$GATEWAY_URL/ipfs/$root" | grep site; done`)
		if strings.Contains(d.AccessLog(), leader.IP+":8080") {
			t.Error("nginx sent a gateway request to the sick peer")
		}
		leader.ThawDisk()
		eventually(t, time.Minute, "the peer is ready again", leader.REST.Ready)
	})
	t.Run("a follower loses packets", func(t *testing.T) {
		leader, followers := leaderAndFollowers(t, start(t, fixture.Options{Bare: true}))
		followers[0].Lose(0.2)
		wantSickAndAvoided(t, leader, followers[0], "lose packets")
	})
}

func awaitPeerList(t *testing.T, at *fixture.Peer, what string, holds func(list string) bool) {
	t.Helper()
	eventually(t, time.Minute, what, func(ctx context.Context) error {
		if list, err := at.Try(ctx, "cluster-ctl", "peers", "ls"); err != nil || !holds(list) {
			pause(ctx, 500*time.Millisecond)
			return fmt.Errorf("%s (%v)", list, err)
		}
		return nil
	})
}

func wantSickAndAvoided(t *testing.T, through, sick *fixture.Peer, cause string) {
	t.Helper()
	began := time.Now()
	awaitPeerList(t, through, "one sick peer", func(list string) bool {
		return strings.Count(list, "SICK") == 1 && strings.Contains(list, cause)
	})
	t.Logf("named after %.1f s", time.Since(began).Seconds())
	awaitHealthText(t, through, cause)
	eventually(t, time.Minute, "the peer is unready", func(ctx context.Context) error {
		if out, err := sick.Try(ctx, "cluster-ctl", "health", "ready"); err == nil || !strings.Contains(out+err.Error(), cause) {
			pause(ctx, 500*time.Millisecond)
			return fmt.Errorf("%s (%v)", out, err)
		}
		return nil
	})
	for i := range 8 {
		var root api.Cid
		eventually(t, time.Minute, "an add", func(ctx context.Context) (err error) { // the two healthy voters may hold an election
			root, err = addThrough(ctx, through.REST, strings.NewReader(fmt.Sprint("file ", i)), api.NewAddParams())
			return err
		})
		if pin, err := through.REST.Allocation(t.Context(), root); err != nil || pin.AllocatedTo(sick.ID) {
			t.Errorf("add %d went to %v (%v)", i, pin.Allocations, err)
		}
	}
}
