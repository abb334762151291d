//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// addLarge adds a file with blocks that are large enough for pack files, under a name with a group.
func (p *testPeer) addLarge(random *rand.Rand, into map[api.Cid][]byte) {
	p.t.Helper()
	content := make([]byte, 600<<10)
	for k := range content {
		content[k] = byte(random.Uint32())
	}
	params := api.NewAddParams()
	params.Name = "customer/file"
	eventually(p.t, startTime, "an add", func(ctx context.Context) error {
		id, err := p.addBytes(ctx, content, params)
		if err == nil {
			into[id] = content
		}
		return err
	})
	for id := range into {
		waitStatus(p.t, p, id, api.StatusPinned)
	}
}

// hasOnDisk checks that the peer can read the files locally.
func (p *testPeer) hasOnDisk(files map[api.Cid][]byte) {
	p.t.Helper()
	for id, want := range files {
		response, err := p.kubo(p.t.Context(), "cat", "arg", id.String(), "offline", "true")
		if err != nil {
			p.t.Fatalf("%s: cat %s: %v", p.name, id, err)
		}
		got, err := io.ReadAll(response.Body)
		if _ = response.Body.Close(); err != nil || !bytes.Equal(got, want) {
			p.t.Fatalf("%s: read %d of %d bytes of %s: %v", p.name, len(got), len(want), id, err)
		}
	}
}

// While one peer holds the cluster version, all can be upgraded and then rolled back, with what they stored
// meanwhile. No peer takes another's pinset for a diverged one.
func TestRollback(t *testing.T) {
	t.Parallel()
	random, files, old := seeded(t), map[api.Cid][]byte{}, releaseProgram(t)
	c := newClusterOf(t, old, 3, onAllPeers(""))
	c.peers[1].env["CLUSTER_CLUSTER_HOLD_VERSION"] = "true"
	c.peers[0].addLarge(random, files)
	for _, program := range []string{"", old} {
		for _, p := range c.upgradeOrder(random) {
			c.pinnedByAll(slices.Collect(maps.Keys(files))...)
			p.restartWith(program)
			p.hasOnDisk(files)
			c.waitHealthy()
			p.addLarge(random, files)
		}
	}
	c.pinnedByAll(slices.Collect(maps.Keys(files))...)
	c.peers[0].mustOwnCtl("ipfs gc")
	c.samePinset(time.Minute)
	for _, p := range c.peers {
		if alert, err := divergedAlert(t.Context(), p); err != nil || alert.Name != "" {
			t.Errorf("%s: %v %s", p.name, err, alert.Message)
		}
		if lines := p.logLines("pinset differs"); len(lines) > 0 {
			t.Errorf("%s: %s", p.name, lines[0])
		}
		p.hasOnDisk(files)
		p.checkIntact()
	}
	c.noPanic()
}

// The hold keeps the cluster at the last release's version. Without it the version rises, and that release refuses to start.
func TestHoldVersion(t *testing.T) {
	t.Parallel()
	const versionOfRelease = 18
	old := releaseProgram(t)
	c := newClusterOf(t, old, 1, onAllPeers(""))
	p := c.peers[0]
	p.env["CLUSTER_CLUSTER_HOLD_VERSION"] = "true"
	p.restartWith("")
	p.mustOwnCtl("pin add --allocations " + p.id.String() + " bafkqaaa")
	eventually(t, startTime, "the leader has tried again to raise the version", func(ctx context.Context) error {
		peers, err := p.rest.LocalWorkers(ctx)
		tried := func(w api.Worker) bool { return w.Name == "command-version" && w.Successes > 1 }
		if err == nil && !slices.ContainsFunc(peers[0].Workers, tried) {
			return errors.New("not yet")
		}
		return err
	})
	if id, err := p.rest.ID(t.Context()); err != nil || id.ClusterVersion != versionOfRelease {
		t.Fatalf("the held cluster has version %d; %v", id.ClusterVersion, err)
	}
	p.restartWith(old)
	p.mustOwnCtl("pin ls bafkqaaa")
	delete(p.env, "CLUSTER_CLUSTER_HOLD_VERSION")
	p.restartWith("")
	c.awaitNewestVersion()
	p.kill()
	p.program = old
	p.start()
	if err := p.waitExit(startTime); err == nil || len(p.logLines("only supports versions up to 18")) == 0 {
		t.Errorf("the last release ended with %v:\n%s", err, tail(p.logAt, 10))
	}
	p.program = ""
	p.startReady()
	p.mustOwnCtl("pin ls bafkqaaa")
}
