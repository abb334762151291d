package asking

import (
	"context"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
)

type namedNode struct{ Node }

func (namedNode) ID() peer.ID                      { return "node" }
func (namedNode) Addresses() []multiaddr.Multiaddr { return []multiaddr.Multiaddr{nil} }

// Every status names its peer, whether the peer sends its identity once or each time.
func TestStatusesCarryPeerIdentity(t *testing.T) {
	three := func(yield func(api.PinInfo, error) bool) {
		for range 3 {
			if !yield(api.PinInfo{}, nil) {
				return
			}
		}
	}
	local := &Local{cfg: Config{Self: "peer", Name: "ann"}, node: namedNode{}}
	for _, once := range []bool{false, true} {
		reported := local.withIdentity(context.Background(), three, once)
		s := &source{cursor: newCursor(reported)}
		defer s.stop()
		for i := range 3 {
			if sent := s.item.PeerName != ""; sent != (i == 0 || !once) {
				t.Errorf("once %v, status %d: the name was sent: %v", once, i, sent)
			}
			if got := s.status(); got.PeerName != "ann" || got.IPFS != "node" || len(got.IPFSAddresses) != 1 {
				t.Errorf("once %v, status %d: %+v", once, i, got)
			}
			s.advance()
		}
	}
}
