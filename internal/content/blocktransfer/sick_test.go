package blocktransfer

import (
	"context"
	"iter"
	"slices"
	"testing"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
)

func TestReadLeavesASickHolderUnlessItIsTheLast(t *testing.T) {
	block, up := blocks.NewBlock([]byte("content")), []peer.ID{"a", "b"}
	var asked peer.ID
	p := Peers{Health: new(sickness.Table), Up: func() ([]peer.ID, bool) { return up, true }, Holders: func(api.Cid) []peer.ID { return up },
		Fetch: func(_ context.Context, from peer.ID, wanted []api.Cid) iter.Seq2[api.Block, error] {
			asked = from
			return func(yield func(api.Block, error) bool) { yield(api.Block{Cid: wanted[0], Data: block.RawData()}, nil) }
		}}
	session := p.NewSession()
	source := func() peer.ID {
		for _, err := range session(t.Context(), []cid.Cid{block.Cid()}) {
			if err != nil {
				t.Fatal(err)
			}
		}
		return asked
	}
	for range 10 {
		sick := source()
		p.Health.Update(slices.Values([]*api.PeerView{{Report: api.PeerReport{Peer: sick}, Sick: &api.Sickness{}}}))
		if source() == sick {
			t.Fatal("the read stays with a sick holder")
		}
	}
	up = []peer.ID{asked}
	p.Health.Update(slices.Values([]*api.PeerView{{Report: api.PeerReport{Peer: asked}, Sick: &api.Sickness{}}}))
	if asked = ""; source() != up[0] {
		t.Error("the only holder was not asked")
	}
}
