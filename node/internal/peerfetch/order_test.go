package peerfetch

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
)

// A near holder that was still fetching is asked again, although a farther member has supplied blocks since.
func TestSourceReturnsToTheNearestHolder(t *testing.T) {
	all, cids := makeBlocks(2)
	w := &fakeMembers{has: map[peer.ID][]blocks.Block{"near": all[1:], "far": all, "receiver": all}}
	table := new(sickness.Table)
	table.UseRoundTrips(func(id peer.ID) time.Duration {
		return map[peer.ID]time.Duration{"near": 1, "far": 80, "receiver": 200}[id] * time.Millisecond
	})
	s := NewMembers(w.ask, nil, table).Source("receiver", []peer.ID{"far", "near"}, []peer.ID{"receiver", "far", "near"}, false)
	get(t, s, cids[:1])
	get(t, s, cids[1:])
	if !slices.Equal(w.asked, []peer.ID{"near", "far", "near"}) {
		t.Errorf("asked %#v", w.asked)
	}
}

func TestFrozenNearHolderIsPassed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, cids := makeBlocks(1)
		w, table := &fakeMembers{has: map[peer.ID][]blocks.Block{"far": all}}, new(sickness.Table)
		table.Update(slices.Values([]*api.PeerView{{Report: api.PeerReport{Peer: "frozen", IPFS: "near"}}}))
		silent := false
		table.UsePings(func(id peer.ID) bool { return id == "frozen" && silent })
		table.UseProbe(func(context.Context, peer.ID) error { silent = true; return api.ErrUnavailable })
		m, began := NewMembers(func(ctx context.Context, node peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
			if node == "near" {
				<-ctx.Done()
			}
			return w.ask(ctx, node, wanted)
		}, func() []peer.ID { return []peer.ID{"near"} }, table), time.Now()
		holders := []peer.ID{"far", "near"}
		if got := get(t, m.Source("", holders, holders, false), cids); got != 1 || time.Since(began) > time.Second {
			t.Errorf("%d blocks after %s", got, time.Since(began))
		}
	})
}
