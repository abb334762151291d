package blocktransfer

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

func numberedCid(n int) api.Cid { return api.NewCid(blocks.NewBlock(fmt.Append(nil, n)).Cid()) }

func TestReceiversKeepTheLatestPins(t *testing.T) {
	var r Receivers
	if got := r.Of(numberedCid(0)); got != "" {
		t.Errorf("an empty table has %s", got)
	}
	for n := range 2 * rememberedPins {
		r.Note(numberedCid(n), "a")
	}
	r.Note(numberedCid(rememberedPins+1), "b")
	for n, want := range map[int]peer.ID{0: "", rememberedPins: "a", rememberedPins + 1: "b"} {
		if got := r.Of(numberedCid(n)); got != want {
			t.Errorf("pin %d: %q, want %q", n, string(got), string(want))
		}
	}
}

func TestReceiverLookup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ids, leader := []peer.ID{"up", "self", "down", "removed", ""}, peer.ID("")
		lookup := ReceiverLookup{Self: "self", Local: new(Receivers), Leader: func() (peer.ID, bool) { return leader, true },
			Remote: func(ctx context.Context, to peer.ID, _ []api.Cid) ([]peer.ID, error) {
				if to == "frozen" {
					<-ctx.Done()
					return nil, ctx.Err()
				}
				return ids, nil
			},
			ViewOf: func(selected func(peer.ID) bool) []api.PeerView {
				return slices.DeleteFunc([]api.PeerView{{Report: api.PeerReport{Peer: "up", IPFS: "node"}, State: api.PeerUp},
					{Report: api.PeerReport{Peer: "self", IPFS: "own"}, State: api.PeerUp},
					{Report: api.PeerReport{Peer: "down", IPFS: "lost"}, State: api.PeerDown},
				}, func(v api.PeerView) bool { return !selected(v.Report.Peer) })
			}}
		var roots []cid.Cid
		for n := range ids {
			roots = append(roots, numberedCid(n).Cid)
		}
		lookup.Local.Note(numberedCid(1), "up")
		for id, want := range map[peer.ID]map[cid.Cid]peer.ID{"self": {roots[1]: "node"}, "other": {roots[0]: "node"}, "frozen": nil} {
			leader = id
			began := time.Now()
			if got := lookup.Nodes(t.Context(), roots); !maps.Equal(got, want) || time.Since(began) > lookupTimeout {
				t.Errorf("leader %s: %v after %s", string(id), got, time.Since(began))
			}
		}
	})
}
