//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"io"
	"slices"
	"syscall"
	"testing"
	"time"
)

// Every peer serves a sharded pin by every route and stores none of it, also while a holder of shards hangs or is dead.
func TestShardedReads(t *testing.T) {
	t.Parallel()
	kubo := startOutsideNode(t)
	c := newCluster(t, 4, map[string]string{"CLUSTER_IPFS_ADMIT": kubo.id, "CLUSTER_IPFS_READ_CACHE": "0"})
	content := make([]byte, sized(8, 24)<<20)
	_, _ = kubo.random.Read(content) // cannot fail
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	root, err := c.peers[0].addBytes(ctx, content, twoCopies(1<<20))
	if err != nil {
		t.Fatal(err)
	}
	holders := c.pinnedHolders(root)
	readThrough := func(p *testPeer) {
		for _, route := range readRoutes {
			body := p.openRead(ctx, route, root)
			if got, err := io.ReadAll(body); err != nil || !bytes.Equal(got, content) {
				t.Errorf("%s on %s: %d bytes, %v", route, p.name, len(got), err)
			}
			body.Close()
		}
		user := kuboUser{t, kubo.bin, kubo.home, loopback(p.ports.proxy)}
		user.run(nil, "refs", "-r", root.String())
		if car := user.run(nil, "dag", "export", root.String()); len(car) < len(content) {
			t.Errorf("dag export on %s: %d bytes", p.name, len(car))
		}
	}
	for _, p := range c.peers {
		before := p.repositoryBytes()
		if readThrough(p); p.repositoryBytes()-before > 2<<20 {
			t.Errorf("%s stored what it read", p.name)
		}
	}
	if got := (kuboUser{t, kubo.bin, kubo.home, loopback(holders[0].ports.proxy)}).run(nil, "pin", "verify", "--verbose"); got != root.String()+" ok" {
		t.Errorf("pin verify: %s", got)
	}

	leader := c.leader()
	victim := c.peers[slices.IndexFunc(c.peers, func(p *testPeer) bool { return p != leader && !slices.Contains(holders, p) })]
	kubo.connectOnlyTo(holders[0])
	victim.signal(syscall.SIGSTOP)
	began := time.Now()
	if got := kubo.run(nil, "cat", root.String()); got != string(bytes.TrimSpace(content)) {
		t.Errorf("Kubo read %d bytes", len(got))
	}
	t.Log("Kubo's read with a hung peer took", time.Since(began))
	victim.kill()
	for _, p := range c.alive() {
		readThrough(p)
	}
	c.noPanic()
}
