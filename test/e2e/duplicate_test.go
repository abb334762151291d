//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// clonePeer returns a peer with a copy of another's data directory, as on a cloned machine. The
// original is frozen during the copy.
func (c *testCluster) clonePeer(of *testPeer) *testPeer {
	c.t.Helper()
	twin := newPeer(c.t, c.base, of.name+"-copy", nil)
	if _, err := of.stop(startTime); err != nil {
		c.t.Fatal(err)
	}
	if err := os.CopyFS(twin.dir, os.DirFS(of.dir)); err != nil {
		c.t.Fatal(err)
	}
	of.startReady()
	return twin
}

// While two processes run with the same identity, of a follower or of the leader, the peers that
// notice raise an alert. Neither process is stopped, because the cluster cannot know which is the
// copy. The cluster recovers when the copy exits.
func TestDuplicateIdentity(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	for _, role := range []string{"follower", "leader"} {
		leader := c.leader()
		of := leader
		for _, p := range c.peers {
			if role == "follower" && p != leader {
				of = p
			}
		}
		twin := c.clonePeer(of)
		c.waitHealthy()
		if now := c.leader(); role == "leader" && now != of {
			eventually(t, startTime, of.name+" leads again", func(context.Context) error {
				_, _, err := now.ctl(time.Minute, "peers", "transfer-leadership", of.id.String())
				return err
			})
			c.waitHealthy()
		}
		twin.start()
		eventually(t, 2*time.Minute, "somebody tells of the copy of the "+role, func(ctx context.Context) error {
			var all []api.Alert
			for _, p := range c.peers {
				alerts, _ := p.rest.Alerts(ctx)
				all = append(all, alerts...)
			}
			if !slices.ContainsFunc(all, func(a api.Alert) bool { return a.Name == api.AlertTwin && a.Peer == of.id }) {
				return fmt.Errorf("there are %v", all)
			}
			return nil
		})
		if !twin.running() || !of.running() {
			t.Errorf("of the %s and its copy one has ended: %s", role, tail(filepath.Join(c.base, of.name+".log"), 20))
		}
		if _, err := twin.stop(startTime); err != nil {
			t.Errorf("the copy ended with %v", err)
		}
		c.waitHealthy()
		if _, err := c.leader().addBytes(t.Context(), []byte("after the copy of the "+role), api.NewAddParams()); err != nil {
			t.Error(err)
		}
	}
	c.noPanic()
}
