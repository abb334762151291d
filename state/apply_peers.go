package state

import (
	"encoding/binary"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// peerTable assigns the small numbers that stand for peer IDs in stored pins, and counts the pins
// allocated to each peer.
type peerTable struct {
	g     *generation
	batch *pebble.Batch
	meta  *statepb.Meta

	ids      []peer.ID          // peer number n is at index n-1
	assigned map[peer.ID]uint32 // numbers assigned by this entry
	pins     map[uint32]uint64  // pin counts changed by this entry, by peer number
}

// number returns a peer's number, assigning the next one if it has none.
func (t *peerTable) number(data []byte) (uint32, error) {
	if n, ok := t.g.numbers[peer.ID(data)]; ok {
		return n, nil
	}
	if n, ok := t.assigned[peer.ID(data)]; ok {
		return n, nil
	}
	id := peer.ID(data)
	if t.assigned == nil {
		t.assigned = map[peer.ID]uint32{}
		t.ids = slices.Clone(t.ids) // readers share the original
	}
	t.meta.Peers++
	t.assigned[id] = t.meta.Peers
	t.ids = append(t.ids, id)
	return t.meta.Peers, t.batch.Set(layout.PeerKey(layout.PrefixPeer, t.meta.Peers), []byte(id), nil)
}

// count adds by to the pin count of a peer or, for layout.EveryPeer, of the pins held by all peers.
func (t *peerTable) count(number uint32, by int) {
	if number == layout.EveryPeer {
		t.meta.Everywhere += uint64(by)
		return
	}
	n, counted := t.pins[number]
	if !counted {
		n = t.g.peerPins[number]
	}
	t.pins[number] = n + uint64(by)
}

func (t *peerTable) writeCounts() error {
	for number, pins := range t.pins {
		value := binary.BigEndian.AppendUint64(nil, pins)
		if err := t.batch.Set(layout.PeerKey(layout.PrefixPeerPins, number), value, nil); err != nil {
			return err
		}
	}
	return nil
}
