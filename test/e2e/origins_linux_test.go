//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	blocks "github.com/ipfs/go-block-format"
	"github.com/libp2p/go-libp2p/core/test"

	"github.com/holdfast-ipfs/holdfast/internal/testing/orbitlog"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// checkScript runs a script, and continues the test if it fails.
func checkScript(t *testing.T, what string, m *fixture.Machine, script string) {
	t.Helper()
	if _, err := m.Try(t.Context(), "bash", "-euo", "pipefail", "-c", script); err != nil {
		t.Errorf("%s: %v", what, err)
	}
}

// silentKubo starts a node that no lookup finds, connects it to the given peers and adds a file.
// Each case needs its own, because bitswap favours a node that has sent a block.
func silentKubo(d *fixture.Deployment, name string, peers ...*fixture.Peer) (k *fixture.Kubo, file string) {
	k = d.StartKubo(name, `{"Bootstrap": [], "Routing": {"Type": "none"}, "Provide": {"Enabled": false}}`)
	for _, p := range peers {
		node := p.Run("ipfs", "--api", "/ip4/127.0.0.1/tcp/9095", "--api-auth", proxyLogin, "id", "-f", "<id>")
		k.Run("ipfs", "swarm", "connect", "/ip4/"+p.IP+"/tcp/4001/p2p/"+node)
	}
	return k, k.Shell("seq -f " + name + "%g 50000 | ipfs add -Q")
}

const (
	proxyLogin = "basic:" + fixture.AdminUser + ":" + fixture.AdminPassword
	// localIPFS is Kubo's command for the proxy of the peer on which it runs.
	localIPFS = "ipfs --api /ip4/127.0.0.1/tcp/9095 --api-auth " + proxyLogin
)

// pinFrom returns a script that pins a CID with origins and waits for a copy.
func pinFrom(cid, origins string) string {
	return `curl -fsS -X POST "$CLUSTER_URL/pins/` + cid + `?origins=` + origins + `"
		timeout 20 sh -c 'until cluster-ctl status ` + cid + ` | grep -w PINNED; do sleep 0.5; done'`
}

func TestOutsideNodesAreAsked(t *testing.T) {
	t.Parallel()
	d := deploy(t)
	k, file := silentKubo(d, "connected", d.Peers...)
	checkScript(t, "a connected origin", d.Alice.Machine, pinFrom(file, k.Addr))

	_, file = silentKubo(d, "client", d.Peers...)
	checkScript(t, "a client that is connected to the delegates", d.Alice.Machine, `
		curl -fsS --json '{"cid": "`+file+`"}' "$PINNING_URL/pins"
		timeout 20 sh -c 'until curl -fsS "$PINNING_URL/pins?cid=`+file+`" | grep pinned; do sleep 0.2; done'`)

	k, file = silentKubo(d, "last")
	d.Bob.CutOff()
	var dead strings.Builder
	for i := range 19 {
		fmt.Fprintf(&dead, "/ip4/%s/tcp/%d/p2p/%s,", d.Bob.IP, 5000+i, test.RandPeerIDFatal(t))
	}
	checkScript(t, "an origin after dead ones", d.Alice.Machine, pinFrom(file, dead.String()+k.Addr))

	k, file = silentKubo(d, "introduced")
	checkScript(t, "swarm connect through a peer that is no holder", d.Peers[0].Machine,
		localIPFS+" swarm connect "+k.Addr+"\ntimeout 20 cluster-ctl pin add --wait --replication 1 --allocations "+d.Peers[1].ID.String()+" "+file)

	k, _ = silentKubo(d, "writer", d.Peers...)
	ann := orbitlog.NewWriter("ann")
	log := orbitlog.Store(func(b blocks.Block) {
		if err := os.WriteFile(filepath.Join(k.Home, b.Cid().String()+".block"), b.RawData(), 0o600); err != nil {
			t.Fatal(err)
		}
	}).Database("notes", "keyvalue", ann.ID)
	head := log.Fill(ann, 3)
	k.Shell("ipfs block put --cid-codec dag-cbor *.block")
	checkScript(t, "the writer of a database", d.Alice.Machine,
		"timeout 20 cluster-ctl orbitdb pin "+log.Address+" --head "+head+strings.ReplaceAll(","+dead.String()+k.Addr, ",", " --origins "))
}

// The peer with the old pin's blocks is no holder of the new one, and bitswap cannot reach it (INV-LINKED).
func TestLinkedContentWithoutIPFSPort(t *testing.T) {
	t.Parallel()
	d := deploy(t, "CLUSTER_REPLICATION_MAX=1")
	for _, p := range d.Peers {
		p.CutPort(4001)
	}
	d.Peers[0].Shell(`seq 100000 >file
		old=$(cluster-ctl add -Q --allocations ` + d.Peers[2].ID.String() + ` file)
		new=$(echo "{\"file\": {\"/\": \"$old\"}}" | ` + localIPFS + ` dag put)
		cluster-ctl pin add --allocations ` + d.Peers[1].ID.String() + ` $new
		cluster-ctl pin rm --force $old
		timeout 100 sh -c 'until cluster-ctl ipfs gc; do sleep 1; done'
		timeout 10 ` + localIPFS + ` cat $old | cmp - file`)
}

// An external Kubo asks a connected origin, and keeps only its operator's peering entries afterwards.
func TestExternalNodeAsksOrigins(t *testing.T) {
	t.Parallel()
	d := deploy(t)
	origin, file := silentKubo(d, "origin")
	node := d.StartKubo("external", `{"Addresses": {"API": "/ip4/0.0.0.0/tcp/5001", "Swarm": ["/ip4/0.0.0.0/tcp/4001"]}}`)
	node.Shell("ipfs swarm connect " + origin.Addr + "; ipfs swarm peering add " + d.Outside.Addr)
	p := d.NewPeer("single")
	p.Env = append(p.Env, "CLUSTER_IPFS_NODE=http://"+node.IP+":5001", "CLUSTER_IPFS_GATEWAY_LISTEN=")
	p.Run("cluster-service", "init")
	p.Start()
	eventually(t, startTime, "the peer is ready", p.REST.Ready)
	p.Shell("CLUSTER_URL=http://$CLUSTER_CREDENTIALS@127.0.0.1:9094\n" + pinFrom(file, d.Outside.Addr+","+origin.Addr))
	p.Stop()
	if list := node.Run("ipfs", "swarm", "peering", "ls"); strings.Contains(list, origin.ID) || !strings.Contains(list, d.Outside.ID) {
		t.Errorf("the peering list is:\n%s", list)
	}
}
