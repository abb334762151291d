//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Three peers of an earlier release are upgraded one by one while clients add files. No
// acknowledged write is lost, and all end with the same pinset, fully pinned.
func TestUpgradeOneByOne(t *testing.T) { eachRelease(t, upgradeOneByOne) }

func upgradeOneByOne(t *testing.T, release string) {
	random := seeded(t)
	settings := map[string]string{"CLUSTER_REPLICATION_MIN": "-1", "CLUSTER_REPLICATION_MAX": "-1"}
	c := &testCluster{t: t, base: workDir(t)}
	for k := range 3 {
		p := newPeer(t, c.base, fmt.Sprintf("peer%d", k), settings)
		p.program = releaseProgram(t, release, "cluster-service")
		if k == 0 {
			p.mustService("init", "--private")
		} else {
			p.mustService("join", "--private", c.token())
		}
		p.startReady()
		c.peers = append(c.peers, p)
	}
	c.waitHealthy()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	w := &adders{peers: c.peers, seed: random.Uint64(), added: map[string]bool{}}
	stop := w.start(ctx, sized(2, 8))
	w.wait(t, sized(20, 100))
	for _, p := range c.upgradeOrder(random) {
		if _, err := p.stop(time.Minute); err != nil {
			t.Fatalf("%s: %v", p.name, err)
		}
		p.program = ""
		p.startReady()
		c.waitHealthy()
		w.wait(t, w.done()+sized(20, 100))
	}
	stop()
	pinset := c.samePinset(time.Minute)
	var roots []api.Cid
	for id := range w.added {
		if _, ok := pinset[id]; !ok {
			t.Errorf("the file %s was acknowledged and is in no pinset", id)
		}
		root, err := api.DecodeCid(id)
		if err != nil {
			t.Fatal(err)
		}
		roots = append(roots, root)
	}
	c.pinnedByAll(roots...)
	t.Logf("%d files are pinned by all", len(roots))
	// Compare while all peers run: the hash covers the command version, which the leader may raise at
	// any time, even after a peer has stopped.
	eventually(t, time.Minute, "one pinset", func(context.Context) error {
		hashes := map[string]bool{}
		for _, p := range c.peers {
			hashes[p.stateHash()] = true
		}
		if len(hashes) != 1 {
			return fmt.Errorf("the peers' pinsets have the hashes %v", hashes)
		}
		return nil
	})
	for _, p := range c.peers {
		if _, err := p.stop(time.Minute); err != nil {
			t.Errorf("%s: %v", p.name, err)
		}
		p.checkIntact()
	}
	c.noPanic()
}

// adders adds small files through any available peer.
type adders struct {
	peers []*testPeer
	seed  uint64

	mu    sync.Mutex
	added map[string]bool // acknowledged, by CID
}

func (a *adders) start(ctx context.Context, clients int) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var workers sync.WaitGroup
	for k := range clients {
		workers.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				text := fmt.Appendf(nil, "content %d of client %d of %d", n, k, a.seed)
				if id, err := a.peers[(n+k)%len(a.peers)].addBytes(ctx, text, api.NewAddParams()); err == nil {
					a.mu.Lock()
					a.added[id.String()] = true
					a.mu.Unlock()
				}
				pause(ctx, 20*time.Millisecond)
			}
		})
	}
	return func() { cancel(); workers.Wait() }
}

func (a *adders) done() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.added)
}

func (a *adders) wait(t *testing.T, n int) {
	t.Helper()
	eventually(t, startTime, fmt.Sprintf("%d files are added", n), func(context.Context) error {
		if done := a.done(); done < n {
			return fmt.Errorf("%d are", done)
		}
		return nil
	})
}

// upgradeOrder returns a random order with the leader last, as docs/operations/upgrade.md recommends.
func (c *testCluster) upgradeOrder(random *rand.Rand) []*testPeer {
	leader := c.leader()
	var order []*testPeer
	for _, k := range random.Perm(len(c.peers)) {
		if c.peers[k] != leader {
			order = append(order, c.peers[k])
		}
	}
	return append(order, leader)
}
