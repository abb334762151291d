package peerfetch

import (
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
)

// AsksFirst reports whether the root of a pin is requested from receiver, the member through which it
// was pinned, before the holders. It is not if the receiver has failed, or is far while a holder is nearby.
func (m *Members) AsksFirst(receiver peer.ID, holders []peer.ID) bool {
	if receiver == "" || m.avoids(receiver) {
		return false
	}
	nearby := m.nearby()
	return slices.Contains(nearby, receiver) || !slices.ContainsFunc(holders, func(id peer.ID) bool { return slices.Contains(nearby, id) })
}
