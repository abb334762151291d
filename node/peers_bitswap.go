package node

import (
	"sync"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
)

// peerListener is the part of the bitswap client that receives connection events.
type peerListener interface {
	PeerConnected(peer.ID)
	PeerDisconnected(peer.ID)
}

// bitswapPeers adds connected peers back to the bitswap client. Bitswap drops a connected peer
// in two cases, and then sends it no requests, possibly for as long as the connection lasts:
//
//   - It handles the end of the previous connection after the start of the current one.
//   - It marks the peer unresponsive because a send failed, for example while the peer was
//     starting. Only a message from the peer clears the mark.
type bitswapPeers struct {
	network network.Network
	client  peerListener

	mu       sync.Mutex
	restored map[peer.ID]bool // peers that restore has added back since they last connected
}

func newBitswapPeers(n network.Network, client peerListener) *bitswapPeers {
	return &bitswapPeers{network: n, client: client, restored: map[peer.ID]bool{}}
}

// restore adds the connected peers among ids back to the bitswap client. The client keeps its state
// for a peer that it already has, so running transfers are not interrupted.
func (b *bitswapPeers) restore(ids []peer.ID) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, id := range ids {
		if b.network.Connectedness(id) == network.Connected {
			b.restored[id] = true
			b.client.PeerConnected(id)
		}
	}
}

// watch removes restored peers when they disconnect, until stop is called. Bitswap does not
// report the disconnect of a peer that it has dropped, so the client would keep dialling it.
func (b *bitswapPeers) watch() (stop func()) {
	events := &network.NotifyBundle{DisconnectedF: func(_ network.Network, c network.Conn) { b.disconnected(c.RemotePeer()) }}
	b.network.Notify(events)
	return func() { b.network.StopNotify(events) }
}

func (b *bitswapPeers) disconnected(id peer.ID) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.restored[id] && b.network.Connectedness(id) != network.Connected {
		delete(b.restored, id)
		b.client.PeerDisconnected(id)
	}
}
