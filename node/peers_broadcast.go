package node

import (
	"context"

	"github.com/ipfs/boxo/bitswap/message"
	"github.com/ipfs/boxo/bitswap/network"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
)

// skipsBroadcast reports whether a node is a member that is connected only by chance: it is neither a neighbour
// nor in demand. Fetches and reads ask it directly, and bitswap's wants would keep the connection from closing.
func (p *peerManager) skipsBroadcast(id peer.ID) bool {
	members, neighbours := p.topology()
	_, member := members[id]
	return member && !neighbours[id] && p.asksDirectly() && !p.demand.has(id)
}

// broadcastFilter keeps the wants that bitswap broadcasts from some of the members.
type broadcastFilter struct {
	network.BitSwapNetwork
	isMember, skips func(peer.ID) bool
}

// NewMessageSender returns the sender of the wants for one node.
func (f broadcastFilter) NewMessageSender(ctx context.Context, to peer.ID, options *network.MessageSenderOpts) (network.MessageSender, error) {
	sender, err := f.BitSwapNetwork.NewMessageSender(ctx, to, options)
	if err != nil || !f.isMember(to) {
		return sender, err
	}
	return &filteredSender{MessageSender: sender, skips: func() bool { return f.skips(to) }, sent: cid.NewSet()}, nil
}

// filteredSender is used by one goroutine, that of bitswap's queue for the node.
type filteredSender struct {
	network.MessageSender
	skips func() bool
	sent  *cid.Set // the wants that the node has got, and so needs cancelled
}

// SendMsg removes entries from m, and sends it unless it is then empty. Only broadcast wants ask for no "don't have".
func (s *filteredSender) SendMsg(ctx context.Context, m message.BitSwapMessage) error {
	skips := s.skips()
	for _, entry := range m.Wantlist() {
		switch {
		case entry.Cancel && s.sent.Has(entry.Cid):
			s.sent.Remove(entry.Cid)
		case entry.Cancel, skips && !entry.SendDontHave:
			m.Remove(entry.Cid)
		default:
			s.sent.Add(entry.Cid)
		}
	}
	if m.Empty() {
		return nil
	}
	return s.MessageSender.SendMsg(ctx, m)
}
