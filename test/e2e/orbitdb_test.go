//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/orbitlog"
	"github.com/holdfast-ipfs/holdfast/node"
)

// A node outside the cluster writes a database. It is pinned, and extended through all peers at once.
// After the writer has gone and GC has run, a new node reads every entry, starting from the heads.
func TestOrbitDBOutlivesItsWriter(t *testing.T) {
	t.Parallel()
	writer, stopWriter := openOutsideNode(t)
	reader, _ := openOutsideNode(t)
	c := newCluster(t, 3, map[string]string{"CLUSTER_IPFS_ADMIT": writer.ID().String() + "," + reader.ID().String()})
	writer.Peer(withoutAddresses(orbitDBNodes(t, c.peers...)))
	origin := writer.Addresses()[0].String()
	store := orbitlog.Store(func(b blocks.Block) {
		if err := writer.PutBlocks(t.Context(), []blocks.Block{b}); err != nil {
			t.Fatal(err)
		}
	})
	ann, bob := orbitlog.NewWriter("ann"), orbitlog.NewWriter("bob")
	log := store.Database("notes", "keyvalue", ann.ID, bob.ID)
	log.Put(bob, "link to absent content", cid.MustParse("bafybeigdyrzt5sfp7udm7hu76uh7y26nf3efuylqabf3oclgtqy55fbzdi"))
	pin := func(p *testPeer, head string, more ...string) (string, error) {
		out, problems, err := p.ctl(time.Minute, append([]string{"orbitdb", "pin", log.Address, "--head", head, "--origins", origin}, more...)...)
		return out + problems, err
	}
	if out, err := pin(c.peers[0], log.Fill(ann, 299), "--replication", "2", "--protect"); err != nil || !strings.Contains(out, "entries: 300 (300 new)") {
		t.Fatalf("%v: %s", err, out)
	}
	var heads []string
	var updates sync.WaitGroup
	for _, p := range c.peers {
		fork := *log
		head := fork.Put(bob, "through", p.name)
		heads = append(heads, head)
		updates.Go(func() {
			if out, err := pin(p, head); err != nil {
				t.Errorf("through %s: %v: %s", p.name, err, out)
			}
		})
	}
	updates.Wait()
	forged := *log
	if out, err := pin(c.peers[1], forged.Fill(orbitlog.NewWriter("eve"), 1)); exitCode(err) != 2 || !strings.Contains(out, "may not write") {
		t.Errorf("an unauthorised writer: %v: %s", err, out)
	}
	checkOrbitDBQuota(t, c.peers[1], store, ann, log.Address)
	stopWriter()

	eventually(t, time.Minute, "one index with the first request's options", func(context.Context) error {
		if out := c.peers[2].mustCtl(time.Minute, "--enc", "json", "pin", "ls"); strings.Count(out, `"cid"`) != 1 || !strings.Contains(out, `"protect"`) {
			return fmt.Errorf("the pins are %s", out)
		}
		return nil
	})
	c.peers[0].mustCtl(time.Minute, "ipfs", "gc")
	got := strings.Fields(c.peers[2].mustCtl(time.Minute, "orbitdb", "heads", log.Address))
	if slices.Sort(heads); !slices.Equal(got, heads) {
		t.Fatalf("the heads are %v, want %v", got, heads)
	}
	if entries := restoreOrbitDB(t, c, reader, log.Address, got); len(entries) != 303 {
		t.Errorf("restored %d of 303 entries", len(entries))
	}
	if _, problems, err := c.peers[0].ctl(time.Minute, "orbitdb", "unpin", log.Address); exitCode(err) != 2 || !strings.Contains(problems, "protected") {
		t.Errorf("unpin without force: %v: %s", err, problems)
	}
	c.peers[0].mustCtl(time.Minute, "orbitdb", "unpin", "--force", log.Address)
	if out := c.peers[0].mustCtl(time.Minute, "orbitdb", "ls"); out != "" {
		t.Errorf("after the unpin: %s", out)
	}
	c.noPanic()
}

// openOutsideNode starts an IPFS node that has no bootstrap nodes, routers or peers of its own.
func openOutsideNode(t *testing.T) (_ *node.Node, stop func()) {
	n, err := node.New(node.Config{Dir: t.TempDir(), SwarmListen: []string{loopback(freePort(t))}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	stop = sync.OnceFunc(func() { cancel(); <-ended })
	t.Cleanup(stop)
	select {
	case <-n.Ready():
	case <-time.After(startTime):
		t.Fatal("the node is not ready")
	}
	return n, stop
}

// withoutAddresses drops the addresses of nodes, so that a node that peers with them admits them but cannot dial them.
func withoutAddresses(nodes []peer.AddrInfo) []peer.AddrInfo {
	for i := range nodes {
		nodes[i].Addrs = nil
	}
	return nodes
}

// orbitDBNodes returns the IPFS nodes of the peers.
func orbitDBNodes(t *testing.T, peers ...*testPeer) (out []peer.AddrInfo) {
	for _, p := range peers {
		id, err := p.rest.ID(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		infos, err := peer.AddrInfosFromP2pAddrs(id.IPFS.Addresses...)
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, infos...)
	}
	return out
}

// restoreOrbitDB reads a database by Bitswap from one of its holders alone.
func restoreOrbitDB(t *testing.T, c *testCluster, reader *node.Node, address string, heads []string) []string {
	db, err := c.peers[0].rest.OrbitDB(t.Context(), address)
	if err != nil {
		t.Fatal(err)
	}
	pin, err := c.peers[0].rest.Allocation(t.Context(), db.Indexes[0])
	if err != nil || len(pin.Allocations) != 2 {
		t.Fatalf("the holders are %v: %v", pin.Allocations, err)
	}
	// This holder did not walk the log, so only the pin has kept its blocks from GC.
	at := slices.IndexFunc(c.peers[1:], func(p *testPeer) bool { return pin.AllocatedTo(p.id) })
	holder := orbitDBNodes(t, c.peers[1+at])
	reader.Peer(holder)
	reader.Connect(t.Context(), holder)
	return slices.Collect(maps.Keys(orbitlog.Restore(address, heads, func(id cid.Cid) []byte {
		data, err := reader.Block(t.Context(), id)
		if err != nil {
			t.Fatal(err)
		}
		return data
	})))
}

// checkOrbitDBQuota pins a database with a namespace's token, which must not see the database at hidden.
func checkOrbitDBQuota(t *testing.T, p *testPeer, store orbitlog.Store, w orbitlog.Writer, hidden string) {
	p.mustCtl(time.Minute, "namespace", "create", "--max-bytes", "30000", "acme")
	token := p.mustCtl(time.Minute, "token", "create", "--namespace", "acme", "--scope", "read,pin", "-Q")
	ctl := func(want int, text string, args ...string) {
		t.Helper()
		out, problems, err := p.ctl(time.Minute, append([]string{"--force-http", "--token", token, "orbitdb"}, args...)...)
		if exitCode(err) != want || !strings.Contains(out+problems, text) {
			t.Errorf("orbitdb %v: %v: %s%s", args, err, out, problems)
		}
	}
	log := store.Database("small", "events", w.ID)
	ctl(0, "entries: 3 (3 new)", "pin", log.Address, "--head", log.Fill(w, 3))
	head := log.Fill(w, 2)
	ctl(0, "entries: 5 (2 new)", "pin", log.Address, "--head", head)
	ctl(2, "max-bytes", "pin", log.Address, "--head", log.Fill(w, 40))
	ctl(0, head, "heads", log.Address)
	ctl(2, "not pinned in this namespace", "heads", hidden)
	ctl(2, "unpin", "unpin", log.Address) // the token lacks the scope
	db, err := p.rest.OrbitDB(t.Context(), log.Address)
	if api.CodeOf(err) != api.CodeNotFound {
		t.Errorf("the default namespace sees %+v: %v", db, err)
	}
}
