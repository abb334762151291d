package peerfetch

import (
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
)

// AsksFirst reports whether the root of a pin is requested from receiver, the member through which it
// was pinned, before the holders. It is not if the receiver has failed, or a holder is nearer.
func (m *Members) AsksFirst(receiver peer.ID, holders []peer.ID) bool {
	if receiver == "" || m.avoids(receiver) {
		return false
	}
	return slices.Contains(m.health.Order(append(slices.Clip(holders), receiver))[0], receiver)
}
