//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// composed is a cluster whose peers each use another cluster as their external node.
type composed struct {
	*testCluster
	below map[*testPeer]*testCluster
}

// newComposed starts one peer per size, each backed by a private cluster of that size. The nodes of
// different backing clusters refuse each other.
func newComposed(t *testing.T, sizes ...int) composed {
	t.Helper()
	base := workDir(t)
	c := composed{&testCluster{t: t, base: base}, map[*testPeer]*testCluster{}}
	for i, size := range sizes {
		low := &testCluster{t: t, base: base}
		first := newPeer(t, base, fmt.Sprintf("low%d-0", i), nil)
		first.mustService("init", "--private")
		first.startReady()
		low.peers = append(low.peers, first)
		for k := 1; k < size; k++ {
			low.join(fmt.Sprintf("low%d-%d", i, k), nil).waitReady(startTime)
		}
		p := newPeer(t, base, fmt.Sprintf("peer%d", i), map[string]string{"CLUSTER_REPLICATION_MIN": "2"})
		delete(p.env, "CLUSTER_IPFS_GATEWAY_LISTEN") // applies only to an embedded node
		node := fmt.Sprintf("http://127.0.0.1:%d", first.ports.proxy)
		if i == 0 {
			p.mustService("init", "--node", node)
		} else {
			p.mustService("join", "--node", node, c.token())
		}
		p.startReady()
		c.peers = append(c.peers, p)
		c.below[p] = low
	}
	c.waitHealthy()
	return c
}

// holders waits until count running peers report the pin as pinned.
func (c composed) holders(id api.Cid, count int) (out []*testPeer) {
	c.t.Helper()
	eventually(c.t, time.Minute, fmt.Sprintf("%d peers have the pin", count), func(ctx context.Context) error {
		out = nil
		status, err := c.peers[0].rest.Status(ctx, id, false)
		if err != nil {
			return err
		}
		for _, p := range c.peers {
			if status.PeerMap[p.id.String()].Status == api.StatusPinned {
				out = append(out, p)
			}
		}
		if len(out) != count {
			return fmt.Errorf("%d have it: %v", len(out), status.PeerMap)
		}
		return nil
	})
	return out
}

// The guarantees hold when each peer stores its blocks in another cluster, even if one of those is lost.
func TestClusterOfClusters(t *testing.T) {
	t.Parallel()
	c := newComposed(t, 2, 1, 1)
	content, random := make([]byte, 3<<20), seeded(t)
	for i := range content {
		content[i] = byte(random.Uint32())
	}
	id, err := c.peers[0].addBytes(t.Context(), content, api.NewAddParams())
	if err != nil {
		t.Fatal(err)
	}
	holders := c.holders(id, 2)
	for _, p := range holders {
		if _, err := c.below[p].peers[0].rest.Allocation(t.Context(), id); err != nil {
			t.Errorf("the cluster below %s has no pin of it: %v", p.name, err)
		}
	}

	lost := holders[1] // the first may be the peer that the test queries
	for _, p := range c.below[lost].peers {
		p.kill()
	}
	begun := time.Now()
	eventually(t, time.Minute, "the peer without its cluster counts as lost", func(ctx context.Context) error { return c.state(ctx, lost, api.PeerNodeDown) })
	now := c.holders(id, 2)
	t.Logf("two peers have the pin again %s after a cluster was killed", time.Since(begun).Round(time.Second))
	for _, p := range now {
		if p == lost {
			t.Errorf("%s calls pinned what its lost cluster has", p.name)
		}
		if got := p.read(id); !bytes.Equal(got, content) {
			t.Errorf("%s has %d other bytes", p.name, len(got))
		}
	}
	for _, p := range c.below[lost].peers {
		p.startReady()
	}
	eventually(t, time.Minute, "the peer is up with its cluster", func(ctx context.Context) error { return c.state(ctx, lost, api.PeerUp) })

	now[1].kill()
	now[1].startReady()
	c.holders(id, 2)
	if _, err := c.peers[0].rest.Unpin(t.Context(), id); err != nil {
		t.Fatal(err)
	}
	eventually(t, time.Minute, "the clusters below have let go of it", func(ctx context.Context) error {
		for p, low := range c.below {
			if _, err := low.peers[0].rest.Allocation(ctx, id); api.CodeOf(err) != api.CodeNotFound {
				return fmt.Errorf("that of %s says %v", p.name, err)
			}
		}
		return nil
	})
	c.noPanic()
}

// TestScenesOfClusters runs the drain and power-cut scenarios on a composed cluster.
func TestScenesOfClusters(t *testing.T) {
	t.Parallel()
	c := newComposed(t, 1, 1, 1, 1)
	c.drainWhileAdding(20)
	c.checkAcksAfterPowerCuts(seeded(t), 1)
	c.noPanic()
}

// state returns an error unless p is in state want.
func (c composed) state(ctx context.Context, p *testPeer, want api.PeerState) error {
	for id, err := range c.peers[0].rest.Peers(ctx) {
		if err != nil {
			return err
		}
		if id.ID == p.id && id.State != want {
			return fmt.Errorf("%s is %s", p.name, id.State)
		}
	}
	return nil
}

// read gets a file through a peer's IPFS API proxy.
func (p *testPeer) read(id api.Cid) []byte {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), time.Minute)
	defer cancel()
	answer, err := p.kubo(ctx, "cat", "arg", id.String())
	if err != nil {
		p.t.Fatal(err)
	}
	defer answer.Body.Close()
	content, err := io.ReadAll(answer.Body)
	if err != nil {
		p.t.Fatal(err)
	}
	return content
}
