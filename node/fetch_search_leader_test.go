package node

import (
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
)

// The leader's denial is proof for GC, so it covers the leader's own blocks and every member that the caller knows.
func TestSearchAtLeader(t *testing.T) {
	t.Parallel()
	own, lent, absent := rawBlock(t, []byte("own")), rawBlock(t, []byte("lent")), rawBlock(t, []byte("absent"))
	for name, c := range map[string]struct {
		unknown      int // members that the leader does not know
		broken, down peer.ID
		downForBoth  bool
		denied       bool
	}{
		"same view":                       {denied: true},
		"a member is down":                {down: "m3", downForBoth: true, denied: true},
		"a member does not answer":        {broken: "m3"},
		"the leader lacks a member":       {unknown: 1},
		"only the leader thinks one down": {down: "m3"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newManyMembers(12)
			m.has["m5"], m.broken, m.down = []blocks.Block{lent}, c.broken, c.down
			leader, config := m.join(t, time.Minute), testConfig(t)
			config.Cluster.SearchAtLeader = leader.searchFor
			config.Cluster.Down = func(id peer.ID) bool { return c.downForBoth && id == c.down }
			caller := start(t, config)
			caller.Peer(append([]peer.AddrInfo{{ID: leader.ID()}}, m.infos...))
			leader.Peer(append([]peer.AddrInfo{{ID: caller.ID()}}, m.infos[c.unknown:]...))
			if err := leader.PutBlocks(testContext(t), []blocks.Block{own}); err != nil {
				t.Fatal(err)
			}
			for b, want := range map[blocks.Block]peer.ID{own: leader.ID(), lent: "m5", absent: ""} {
				holder, denied := caller.searchAtLeader(testContext(t), []cid.Cid{absent.Cid(), b.Cid()}, time.Millisecond)
				if holder != want || denied != (want == "" && c.denied) {
					t.Errorf("block %q: holder %q, denied %t", b.RawData(), holder, denied)
				}
			}
		})
	}
}
