package peerfetch

import (
	"slices"
	"testing"

	blocks "github.com/ipfs/go-block-format"
	"github.com/libp2p/go-libp2p/core/peer"
)

func TestReceiverIsAskedFirst(t *testing.T) {
	m := NewMembers(new(fakeMembers).ask, func() []peer.ID { return []peer.ID{"near", "near holder"} }, nil)
	m.recordResult("failed", false, true)
	for c, want := range map[[2]peer.ID]bool{{"far", "far holder"}: true, {"near", "near holder"}: true,
		{"far", "near holder"}: false, {"failed", "far holder"}: false, {"", "far holder"}: false} {
		if m.AsksFirst(c[0], c[1:]) != want {
			t.Errorf("receiver %q with a %s: want %t", string(c[0]), string(c[1]), want)
		}
	}
}

// A pin whose receiver is unknown tries the last one, although a holder has supplied blocks since.
func TestLastReceiverIsRemembered(t *testing.T) {
	all, cids := makeBlocks(3)
	w := &fakeMembers{has: map[peer.ID][]blocks.Block{"receiver": all, "holder": all[1:2]}}
	m, members := NewMembers(w.ask, nil, nil), []peer.ID{"holder", "receiver", "a", "b", "c", "d", "e", "f"}
	for i, receiver := range []peer.ID{"receiver", "", ""} {
		get(t, m.Source(receiver, members[:1], members, false), cids[i:i+1])
	}
	if !slices.Equal(w.asked, []peer.ID{"receiver", "holder", "holder", "receiver"}) {
		t.Errorf("asked %#v", w.asked)
	}
}

// Behind a load balancer, the blocks and the pin can reach different peers.
func TestWrongReceiverDoesNotHideTheLastSupplier(t *testing.T) {
	all, cids := makeBlocks(1)
	w := &fakeMembers{has: map[peer.ID][]blocks.Block{"supplier": all}}
	m := NewMembers(w.ask, nil, nil)
	m.recordResult("supplier", true, false)
	get(t, m.Source("receiver", nil, []peer.ID{"receiver", "supplier", "a", "b"}, false), cids)
	if !slices.Equal(w.asked, []peer.ID{"receiver", "supplier"}) {
		t.Errorf("asked %#v", w.asked)
	}
}
