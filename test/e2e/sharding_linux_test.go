//go:build e2e

package e2e

import (
	"fmt"
	"slices"
	"strconv"
	"testing"

	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// shardFunctions need $root. "shards FILTER" tests the status of its shards with jq.
const shardFunctions = customerFunctions + `
noise() { head -c $1 /dev/zero | openssl enc -aes-128-ctr -K $2$2$2$2 -iv $2$2$2$2; }
shards() { cluster-ctl --enc json status $root | jq -e ".sharding | $1"; }
count() { local out; out=$(cluster-ctl "${@:2}") && test "$(grep -c . <<<"$out")" = $1; }
`

// growTo adds peers that nginx does not know, and returns all peers.
func growTo(d *fixture.Deployment, n int) []*fixture.Peer {
	peers := slices.Clone(d.Peers)
	for len(peers) < n {
		p := d.NewPeer(fmt.Sprint("extra", len(peers)))
		p.Run("cluster-service", "join", peers[0].Run("cluster-service", "token", "create"))
		p.Start()
		peers = append(peers, p)
	}
	d.Admin.Shell(customerFunctions + fmt.Sprintf(`soon cluster-ctl pin add --no-status --replication %d bafkqaaa; soon cluster-ctl pin rm bafkqaaa`, n))
	return peers
}

func firstHolder(t *testing.T, u *fixture.User, root string, peers []*fixture.Peer) *fixture.Peer {
	t.Helper()
	id := u.Shell(`cluster-ctl --enc json status ` + root + ` | jq -r '.allocations[0]'`)
	i := slices.IndexFunc(peers, func(p *fixture.Peer) bool { return p.ID.String() == id })
	if i < 0 {
		t.Fatalf("%s is held by %q", root, id)
	}
	return peers[i]
}

// Seven peers store two copies of content that is three times as large as each. SHARDED_PEER_MIB=512 is the full size.
func TestContentLargerThanAPeer(t *testing.T) {
	limit := int(envNumber(t, "SHARDED_PEER_MIB", 64)) << 20
	d := deploy(t, fmt.Sprint("CLUSTER_IPFS_STORAGE_MAX=", limit))
	peers, size := growTo(d, 7), 3*limit
	sh := shardFunctions + fmt.Sprintf("content() { noise %d 00000001; }\n", size)
	root := d.Alice.Shell(sh + `content | cluster-ctl add -Q --shard -`)
	sh += "root=" + root + "\n"
	d.Alice.Shell(sh + `soon shards '.state == "sharded" and .survives == 1 and .peers == 7'
		says 'stays sharded' cluster-ctl pin convert --to whole $root`)

	holder := firstHolder(t, d.Alice, root, peers)
	stored := holder.Shell(localIPFS + " refs local | wc -l")
	reader := kuboBeside(d, holder, "reader")
	pinFromHolder(t, reader, holder, root)
	reader.Shell(sh + `test $(content | ipfs add -Q --only-hash) = $root
		ipfs cat $root | cmp - <(content)
		test $(ipfs swarm peers | sed 's|.*/||' | sort -u | wc -l) = 1`)
	holder.Shell("test $(" + localIPFS + " refs local | wc -l) -le " + stored) // a nearly full peer may have run GC

	used := 0
	for _, p := range peers {
		bytes, err := strconv.Atoi(p.Shell(`du -sb "$CLUSTER_DIR/ipfs" | cut -f1`))
		if used += bytes; err != nil {
			t.Fatal(err)
		}
	}
	ratio := float64(used) / float64(size)
	if t.Logf("the repositories take %.3f times the content", ratio); ratio < 2 || used > 2*size+len(peers)*16<<20 {
		t.Error("that is not two copies")
	}

	d.Admin.Shell(`cluster-ctl ipfs gc >/dev/null`)
	holder.Kill()
	d.Alice.Shell(sh + `soon shards '.survives == 0'; cluster-ctl cat $root | cmp - <(content)`)
	holder.Start()
	d.Alice.Shell(sh + `soon shards '.survives == 1'; soon cluster-ctl pin rm --no-status $root`)
	checkEmptied(d, peers)
}

// checkEmptied waits until no shard is pinned, and a GC leaves none of their blocks.
func checkEmptied(d *fixture.Deployment, peers []*fixture.Peer) {
	d.Admin.Shell(shardFunctions + `soon count 0 pin ls --filter shard-pin`)
	for _, p := range peers {
		p.Shell(shardFunctions + `empty() { cluster-ctl ipfs gc --local >/dev/null && test $(` + localIPFS + ` refs local | wc -l) -lt 5; }; soon empty`)
	}
}

// kuboBeside starts a Kubo that is connected only to holder.
func kuboBeside(d *fixture.Deployment, holder *fixture.Peer, name string) *fixture.Kubo {
	// Without routing, Kubo asks a node outside its LAN only if that is in its peering list.
	return d.StartKubo(name, fmt.Sprintf(`{"Bootstrap": [], "Routing": {"Type": "none"}, "Provide": {"Enabled": false},
		"Peering": {"Peers": [{"ID": %q, "Addrs": ["/ip4/%s/tcp/4001"]}]}}`, holder.Shell(localIPFS+" id -f '<id>'"), holder.IP))
}

// INV-FORM: a customer shards outside content through the load balancer, shares it with another, and converts it
// both ways. Each form alone must have every byte after a GC.
func TestShardsThroughBalancer(t *testing.T) {
	t.Parallel()
	d := deploy(t)
	sh := shardFunctions + `content() { noise 40M 00000002; }
		intact() { cluster-ctl cat $root | cmp - <(content); }
		`
	root := d.Outside.Shell(sh + `content | ipfs add -Q`)
	sh += "root=" + root + "\n"
	collect := func() { d.Admin.Shell(sh + `soon cluster-ctl ipfs gc >/dev/null`) }
	d.Alice.Shell(sh + `says 'only administrators' cluster-ctl pin add --shard --shard-size 1MiB $root
		says 'at least 4 peers' cluster-ctl pin add --shard --replication 4 $root
		cluster-ctl pin add --wait --shard --shard-size 16MiB --origins ` + d.Outside.Addr + ` $root
		soon shards '.shards == 3 and .survives == 1'; count 1 pin ls`)
	d.Outside.Kill()
	for _, p := range d.Peers { // the content has 161 blocks
		p.Shell("test $(" + localIPFS + " refs local | wc -l) -lt 140")
	}
	d.Bob.Shell(sh + `count 0 pin ls; says 'not pinned' cluster-ctl pin convert --to whole $root
		cluster-ctl pin add --wait $root; shards '.state == "sharded"'
		says 'another form' cluster-ctl pin convert --wait --to whole $root; shards '.state == "sharded"'`)
	d.Alice.Shell(sh + `cluster-ctl pin rm --no-status $root`)
	collect()

	d.Bob.Shell(sh + `thrice intact; cluster-ctl pin convert --wait --to whole $root; shards '. == null'`)
	d.Admin.Shell(sh + `soon count 0 pin ls --filter shard-pin`)
	collect()
	builder := firstHolder(t, d.Bob, root, d.Peers)
	d.Bob.Shell(sh + `thrice intact; cluster-ctl pin convert --to shards --shard-size 16MiB $root`)
	builder.Kill()
	d.Bob.Shell(sh + `soon intact`)
	builder.Start()
	d.Bob.Shell(sh + `soon cluster-ctl pin convert --wait --to shards $root`)
	collect()
	d.Bob.Shell(sh + `thrice intact`)
}
