//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// admitsStrangers reports whether the outside node can connect to a peer's IPFS node.
func admitsStrangers(t *testing.T, d *fixture.Deployment, p *fixture.Peer) bool {
	t.Helper()
	eventually(t, startTime, p.Name+" is ready", p.REST.Ready)
	node := p.Shell(localIPFS + " id -f '<id>'")
	_, err := d.Outside.Try(t.Context(), "ipfs", "ping", "-n", "1", "/ip4/"+p.IP+"/tcp/4001/p2p/"+node)
	return err == nil
}

func TestJoinerInheritsPrivacy(t *testing.T) {
	t.Parallel()
	d := deploy(t)
	first := d.NewPeer("first")
	automatic := []string{"CLUSTER_INIT=true", "CLUSTER_FOUNDER=first", "CLUSTER_SECRET=" + strings.Repeat("5a", 32)}
	first.Env = append(append(first.Env, automatic...), "CLUSTER_IPFS_PUBLIC=false")
	first.Start()
	join := func(p *fixture.Peer) {
		p.Run("cluster-service", "join", first.Run("cluster-service", "token", "create"))
	}
	for name, prepare := range map[string]func(*fixture.Peer){
		"token":     join,
		"init-join": func(p *fixture.Peer) { p.Run("cluster-service", "init"); join(p) },
		"secret": func(p *fixture.Peer) {
			p.Env = append(append(p.Env, automatic...), "CLUSTER_JOIN=/ip4/"+first.IP+"/tcp/9096")
		},
	} {
		p := d.NewPeer(name)
		prepare(p)
		if p.Start(); admitsStrangers(t, d, p) {
			t.Errorf("the peer that joined by %s is public", name)
		}
	}

	open := d.NewPeer("open")
	open.Env = append(open.Env, "CLUSTER_IPFS_PUBLIC=true")
	join(open)
	if open.Start(); !admitsStrangers(t, d, open) {
		t.Error("ipfs.public does not override what was inherited")
	}
	awaitHealthText(t, first, "open serves content to anyone")
}
