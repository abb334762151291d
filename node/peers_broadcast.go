package node

import (
	"context"

	"github.com/ipfs/boxo/bitswap/message"
	"github.com/ipfs/boxo/bitswap/network"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
)

// maxNeighbourWants is how many open wants are broadcast to the neighbours in a cluster with distant members.
const maxNeighbourWants = 16

// skipsBroadcast reports whether a node is a member that gets no broadcasts while the given number of wants is open.
// Fetches and reads ask it directly. Wants would keep a connection that is not in demand from closing. Many of them
// also skip the neighbours if there are distant members, because the roots are then searched for at once anyway.
func (p *peerManager) skipsBroadcast(id peer.ID, wants int) bool {
	members, neighbours := p.topology()
	_, member := members[id]
	flooded := wants > maxNeighbourWants && len(members) > len(neighbours)
	return member && (flooded || !neighbours[id]) && p.asksDirectly() && !p.demand.has(id)
}

// broadcastFilter keeps the wants that bitswap broadcasts from some of the members.
type broadcastFilter struct {
	network.BitSwapNetwork
	isMember func(peer.ID) bool
	skips    func(id peer.ID, wants int) bool
}

// NewMessageSender returns the sender of the wants for one node.
func (f broadcastFilter) NewMessageSender(ctx context.Context, to peer.ID, options *network.MessageSenderOpts) (network.MessageSender, error) {
	sender, err := f.BitSwapNetwork.NewMessageSender(ctx, to, options)
	if err != nil || !f.isMember(to) {
		return sender, err
	}
	return &filteredSender{MessageSender: sender, skips: func(wants int) bool { return f.skips(to, wants) }, open: map[cid.Cid]bool{}}, nil
}

// filteredSender is used by one goroutine, that of bitswap's queue for the node.
type filteredSender struct {
	network.MessageSender
	skips func(wants int) bool
	open  map[cid.Cid]bool // the wants; true if the node has got one, and so needs it cancelled
}

// SendMsg removes entries from m, and sends it unless it is then empty. Only broadcast wants ask for no "don't have".
func (s *filteredSender) SendMsg(ctx context.Context, m message.BitSwapMessage) error {
	skips := s.skips(len(s.open))
	for _, entry := range m.Wantlist() {
		sent := s.open[entry.Cid]
		send := sent
		if entry.Cancel {
			delete(s.open, entry.Cid)
		} else {
			send = !skips || entry.SendDontHave
			s.open[entry.Cid] = sent || send
		}
		if !send {
			m.Remove(entry.Cid)
		}
	}
	if m.Empty() {
		return nil
	}
	return s.MessageSender.SendMsg(ctx, m)
}
