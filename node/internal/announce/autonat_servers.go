package announce

import (
	"slices"

	"github.com/libp2p/go-libp2p/core/event"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/host/autonat"
	"github.com/libp2p/go-libp2p/p2p/protocol/autonatv2"
)

// TestedByOutsiders returns a peerstore in which no member offers AutoNAT, whose clients have no other way to choose
// their servers. Members pass a firewall that stops everybody else, so their success proves nothing.
func TestedByOutsiders(store peerstore.Peerstore, isMember func(peer.ID) bool) peerstore.Peerstore {
	certified, ok := peerstore.GetCertifiedAddrBook(store)
	if !ok {
		return store // libp2p refuses it
	}
	return outsideServers{store, certified, isMember}
}

// DropServer makes AutoNAT v2 read the protocols of a connected node again, after it has become a member.
// Otherwise it stays a server until it disconnects.
func DropServer(bus event.Bus, id peer.ID) error {
	emitter, err := bus.Emitter(new(event.EvtPeerProtocolsUpdated))
	if err != nil {
		return err
	}
	defer emitter.Close()
	return emitter.Emit(event.EvtPeerProtocolsUpdated{Peer: id, Removed: []protocol.ID{autonat.AutoNATProto, autonatv2.DialProtocol}})
}

type outsideServers struct {
	peerstore.Peerstore
	peerstore.CertifiedAddrBook
	isMember func(peer.ID) bool
}

// SupportsProtocols returns those of protocols that a peer supports, without AutoNAT for a member.
func (s outsideServers) SupportsProtocols(id peer.ID, protocols ...protocol.ID) ([]protocol.ID, error) {
	supported, err := s.Peerstore.SupportsProtocols(id, protocols...)
	return slices.DeleteFunc(supported, func(p protocol.ID) bool {
		return (p == autonat.AutoNATProto || p == autonatv2.DialProtocol) && s.isMember(id)
	}), err
}
