package node

import (
	"context"
	"iter"
	"testing"
	"testing/synctest"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/node/internal/peerfetch"
)

// A receiver behind a slow link is asked after a nearer holder, because no other member may have the roots yet.
func TestSlowReceiverSuppliesTheRoots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stored, wants := map[cid.Cid]blocks.Block{}, rootWants{}
		for range 3 {
			b := rawBlock(t, random(t, 32<<10))
			stored[b.Cid()] = b
			wants[dag.Key(b.Cid())] = []rootWant{{cid: b.Cid(), holders: []peer.AddrInfo{{ID: "near"}}, recent: true, receiver: "far"}}
		}
		lend := func(_ context.Context, from peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
			return func(yield func(blocks.Block, error) bool) {
				for _, c := range wanted {
					if time.Sleep(time.Second); from != "far" || !yield(stored[c], nil) {
						return
					}
				}
			}
		}
		n := &Node{members: peerfetch.NewMembers(lend, func() []peer.ID { return []peer.ID{"near"} }, nil),
			peers: &peerManager{members: map[peer.ID]peer.AddrInfo{"near": {}, "far": {}}}}
		for _, batch := range []string{"first", "next"} { // the first shows that the receiver is slow
			if len(wants.byReceiver(n)) > 0 {
				t.Fatal("the receiver is asked before a nearer holder")
			}
			arrived := 0
			for _, request := range wants.byHolders(n) {
				arrivals, err := request.source.GetBlocks(t.Context(), request.cids)
				if err != nil {
					t.Fatal(err)
				}
				for range arrivals {
					arrived++
				}
			}
			if arrived != len(stored) {
				t.Errorf("%d of the %d roots of the %s batch arrived", arrived, len(stored), batch)
			}
		}
	})
}
