package node

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/ipfs/boxo/bitswap/message"
	pb "github.com/ipfs/boxo/bitswap/message/pb"
	"github.com/ipfs/boxo/bitswap/network"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
)

func TestBroadcastsReachFewMembers(t *testing.T) {
	for _, c := range []struct{ members, wants, reached int }{
		{3, 0, 3}, {3, maxNeighbourWants + 1, 3}, {39, maxNeighbourWants, 6}, {39, maxNeighbourWants + 1, 0},
	} {
		m := newManyMembers(c.members)
		p := m.join(t, time.Minute).peers
		skips := func(id peer.ID) bool { return p.skipsBroadcast(id, c.wants) }
		if reached := slices.DeleteFunc(idsOf(m.infos), skips); len(reached) != c.reached || skips("outsider") {
			t.Errorf("%d broadcasts reach %d of %d members, want %d and all outsiders", c.wants, len(reached), c.members, c.reached)
		}
		if p.demand.add(idsOf(m.infos)); slices.ContainsFunc(idsOf(m.infos), skips) {
			t.Error("broadcasts skip a member in demand")
		}
	}
}

// countingSender counts messages, as its own network.
type countingSender struct {
	network.BitSwapNetwork
	network.MessageSender
	messages int
}

func (s *countingSender) NewMessageSender(context.Context, peer.ID, *network.MessageSenderOpts) (network.MessageSender, error) {
	return s, nil
}

func (s *countingSender) SendMsg(context.Context, message.BitSwapMessage) error {
	s.messages++
	return nil
}

func TestBroadcastFilter(t *testing.T) {
	wire, skips, open, c := &countingSender{}, false, 0, rawBlock(t, []byte("wanted")).Cid()
	filter := broadcastFilter{wire, func(peer.ID) bool { return true }, func(_ peer.ID, wants int) bool {
		open = wants
		return skips
	}}
	sender, err := filter.NewMessageSender(t.Context(), "member", nil)
	if err != nil {
		t.Fatal(err)
	}
	broadcast := func(m message.BitSwapMessage, c cid.Cid) int {
		return m.AddEntry(c, 1, pb.Message_Wantlist_Have, false)
	}
	request := func(m message.BitSwapMessage, c cid.Cid) int {
		return m.AddEntry(c, 1, pb.Message_Wantlist_Block, true)
	}
	cancel := message.BitSwapMessage.Cancel
	for i, step := range []struct {
		add         func(message.BitSwapMessage, cid.Cid) int
		skips, sent bool
		open        int // before the step
	}{
		{broadcast, true, false, 0}, {cancel, true, false, 1},
		{broadcast, true, false, 0}, {request, true, true, 1}, {cancel, true, true, 1},
		{broadcast, false, true, 0}, {broadcast, true, false, 1}, {cancel, true, true, 1},
	} {
		m := message.New(false)
		step.add(m, c)
		skips, wire.messages = step.skips, 0
		if err := sender.SendMsg(t.Context(), m); err != nil || (wire.messages > 0) != step.sent || open != step.open {
			t.Errorf("step %d sent %d messages with %d open wants: %v", i, wire.messages, open, err)
		}
	}
}
