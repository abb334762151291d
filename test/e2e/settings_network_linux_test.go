//go:build e2e

package e2e

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// The cluster's bootstrap list and routers reach a running public peer, and one that joins. A private peer ignores
// them, although it admits the node.
func TestClusterWideNetwork(t *testing.T) {
	t.Parallel()
	d := fixture.Start(t, fixture.Options{Bin: filepath.Dir(serviceBin), Dir: workDir(t), Bare: true, Sites: make([]fixture.Site, 2)})
	outsider, public, private := d.NewPeer("outsider"), d.Peers[0], d.Peers[1]
	outsider.Env = append(outsider.Env, "CLUSTER_IPFS_PUBLIC=true", "CLUSTER_IPFS_BOOTSTRAP=", "CLUSTER_IPFS_DELEGATED_ROUTERS=")
	outsider.Run("cluster-service", "init")
	outsider.Start()
	id, err := outsider.REST.ID(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	shell := settingsShell + `
		ipfs() { curl -q -fsS -u $CLUSTER_CREDENTIALS -X POST "localhost:9095/api/v0/$1"; }
		has() { ipfs "$1" | grep -F "$2"; }
		node=` + id.IPFS.ID.String() + ` host=` + outsider.IP + "\n"
	private.Env = append(private.Env, "CLUSTER_IPFS_ADMIT="+id.IPFS.ID.String())
	public.Env = slices.Concat(public.Env, []string{"CLUSTER_IPFS_PUBLIC=true", "CLUSTER_IPFS_ALLOW_MIXED=true"})
	private.Shell(shell + `soon config set ipfs.bootstrap=/ip4/$host/tcp/1/p2p/$node ipfs.delegated_routers=http://$host:1`)
	public.Restart()
	public.Shell(shell + `
		soon has bootstrap/list /tcp/1/
		soon config set ipfs.bootstrap=/ip4/$host/tcp/4001/p2p/$node ipfs.delegated_routers=http://$host:8080
		soon has swarm/peers $node
		has 'config?arg=Routing.DelegatedRouters' $host:8080
		cluster-service config show | grep '^ipfs.bootstrap .* cluster '`)
	private.Restart()
	private.Shell(shell + `
		soon confirmed
		{ ipfs swarm/peers; ipfs config/show; } >seen
		if grep -F -e $node -e $host: seen; then exit 1; fi`)

	joined := d.NewPeer("joined")
	joined.Env = slices.Concat(joined.Env, []string{"CLUSTER_IPFS_PUBLIC=true", "CLUSTER_IPFS_ALLOW_MIXED=true"})
	joined.Join()
	joined.Shell(shell + `
		soon has bootstrap/list $node
		has 'config?arg=Routing.DelegatedRouters' $host:8080`)
}

// A new member whose bootstrap node is dead joins the public DHT through a member that is no DHT server, and
// needs neither after a restart.
func TestJoinThroughMemberBehindNAT(t *testing.T) {
	t.Parallel()
	home := fixture.Site{NAT: "home"}
	d := deployOnInternet(t, fixture.Options{Sites: []fixture.Site{home}})
	joined := d.NewPeerAt("peer1", home)
	const id = "12D3KooWEks2S21Gd4MYnSnHgm2A4LE3Qj6HHYVeDQTErssuhrwe" // of no node, or the member would know its address
	joined.Env = append(joined.Env, "CLUSTER_IPFS_DELEGATED_ROUTERS=", "CLUSTER_IPFS_BOOTSTRAP=/ip4/"+d.Internet.Servers[0].IP+"/tcp/1/p2p/"+id)
	script := settingsShell + `
		reached() { curl -q -fsS -u $CLUSTER_CREDENTIALS -X POST localhost:9095/api/v0/swarm/peers | grep -F /` + d.Internet.Servers[1].IP + `/; }
		soon reached`
	joined.Join()
	joined.Shell(script)
	joined.Stop()
	d.Peers[0].Kill()
	joined.Start()
	joined.Shell(script)
}
