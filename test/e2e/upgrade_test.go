//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Three peers of the last release are upgraded one by one while clients add files. Leader operations work between
// the releases in both directions. No acknowledged write is lost, and all end with the same pinset, fully pinned.
func TestRollingUpgrade(t *testing.T) {
	t.Parallel()
	endpoint := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer endpoint.Close()
	random, settings := seeded(t), onAllPeers("")
	settings["CLUSTER_WEBHOOKS_ALLOW"] = "127.0.0.1"
	c := newClusterOf(t, releaseProgram(t), 3, settings)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	w := &adders{peers: c.peers, seed: random.Uint64(), added: map[string]bool{}}
	stop := w.start(ctx, sized(2, 8))
	w.wait(t, sized(20, 100))
	order := c.upgradeOrder(random)
	for i, p := range order {
		if _, err := p.stop(time.Minute); err != nil {
			t.Fatalf("%s: %v", p.name, err)
		}
		p.program = ""
		p.startReady()
		c.waitHealthy()
		if i == 0 {
			for _, roles := range [][2]*testPeer{{p, order[1]}, {order[2], p}} {
				c.lead(roles[0])
				useLeaderOperations(t, roles[1], endpoint.URL)
			}
		}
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
	c.awaitNewestVersion()
	c.awaitSameHash()
	for _, p := range c.peers {
		if _, err := p.stop(time.Minute); err != nil {
			t.Errorf("%s: %v", p.name, err)
		}
		p.checkIntact()
	}
	c.noPanic()
}

// awaitSameHash waits until the pinsets of all peers have one hash. That also covers the cluster version.
func (c *testCluster) awaitSameHash() {
	c.t.Helper()
	eventually(c.t, time.Minute, "one pinset", func(context.Context) error {
		hashes := map[string]bool{}
		for _, p := range c.peers {
			hashes[p.stateHash()] = true
		}
		if len(hashes) != 1 {
			return fmt.Errorf("the peers' pinsets have the hashes %v", hashes)
		}
		return nil
	})
}

// lead makes a peer the leader.
func (c *testCluster) lead(p *testPeer) {
	c.t.Helper()
	eventually(c.t, time.Minute, p.name+" leads", func(context.Context) error {
		if c.leader() == p {
			return nil
		}
		out, err := p.ownCtl("peers transfer-leadership " + p.name)
		return fmt.Errorf("the transfer: %v %s", err, out)
	})
	c.waitHealthy()
}

func useLeaderOperations(t *testing.T, p *testPeer, hookURL string) {
	const name = "/ipns/12D3KooWPjceQrSwdWXPyLLeABRXmuqt69Rg3sBYbU1Nft9HyQ6X"
	run := func(command string) string { return p.mustOwnCtl("--enc json " + command) }
	idOf := func(output string) string { return regexp.MustCompile(`"id": ?"(\w+)"`).FindStringSubmatch(output)[1] }
	in := "--namespace " + p.name + " "
	run("namespace create " + p.name)
	if got := run("namespace update --max-pins 4321 " + p.name); !strings.Contains(got, "4321") {
		t.Errorf("%s: the changed namespace is %s", p.name, got)
	}
	run("token revoke " + idOf(run(in+"token create --scope read")))
	hook := idOf(run(in + "webhook add " + hookURL))
	for _, command := range []string{
		"webhook retry " + hook, "webhook rm " + hook,
		in + "follow add " + name, in + "follow ls", in + "follow rm --keep-pins " + name,
		"maintenance on", "maintenance off", "repair status", "rebalance status", "policy status",
		"namespace rm " + p.name,
	} {
		run(command)
	}
	if _, err := p.rest.Drain(t.Context(), api.DrainRequest{Peer: p.id}); err != nil {
		t.Errorf("%s: drain: %v", p.name, err)
	}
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
