package peerfetch

import (
	"slices"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/libp2p/go-libp2p/core/peer"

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
