package blocktransfer

import (
	"context"
	"iter"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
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

func TestReadLeavesASourceThatHangsButNotASlowOne(t *testing.T) {
	for name, test := range map[string]struct {
		silent, leaves bool
		sick           *api.Sickness
	}{
		"slow":        {},
		"silent":      {silent: true, leaves: true},
		"frozen disk": {sick: &api.Sickness{Cause: api.CauseSickDisk}, leaves: true},
		"lossy":       {sick: &api.Sickness{Cause: api.CauseSickLinks}, silent: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			block, health, began := blocks.NewBlock([]byte("content")), new(sickness.Table), time.Now()
			health.UseProbe(func(context.Context, peer.ID) error { return api.ErrUnavailable }) // alone, this shows no silence
			time.AfterFunc(time.Second, func() {
				health.UsePings(func(id peer.ID) bool { return test.silent && id == "a" })
				health.Update(slices.Values([]*api.PeerView{{Report: api.PeerReport{Peer: "a"}, Sick: test.sick}}))
			})
			r := session{source: "a", peers: Peers{Health: health, Up: func() ([]peer.ID, bool) { return []peer.ID{"a", "b"}, true },
				Fetch: func(ctx context.Context, from peer.ID, wanted []api.Cid) iter.Seq2[api.Block, error] {
					if from == "a" {
						backoff.Sleep(ctx, time.Minute)
					}
					return func(yield func(api.Block, error) bool) {
						yield(api.Block{Cid: wanted[0], Data: block.RawData()}, ctx.Err())
					}
				}}}
			for _, err := range r.read(t.Context(), []cid.Cid{block.Cid()}) {
				if took := time.Since(began); err != nil || test.leaves && took > 2*time.Second || !test.leaves && took < time.Minute {
					t.Errorf("%s: the read took %s: %v", name, took, err)
				}
			}
		})
	}
}
