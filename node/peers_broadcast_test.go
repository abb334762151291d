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
	for count, want := range map[int]int{3: 3, 39: 6} {
		m := newManyMembers(count)
		p := m.join(t, time.Minute).peers
		reached := slices.DeleteFunc(idsOf(m.infos), p.skipsBroadcast)
		if len(reached) != want || p.skipsBroadcast("outsider") {
			t.Errorf("broadcasts reach %d of %d members, want %d and all outsiders", len(reached), count, want)
		}
		if p.demand.add(idsOf(m.infos)); slices.ContainsFunc(idsOf(m.infos), p.skipsBroadcast) {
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
	wire, skips, c := &countingSender{}, false, rawBlock(t, []byte("wanted")).Cid()
	sender, err := broadcastFilter{wire, func(peer.ID) bool { return true }, func(peer.ID) bool { return skips }}.NewMessageSender(t.Context(), "member", nil)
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
	}{
		{broadcast, true, false}, {cancel, true, false},
		{broadcast, true, false}, {request, true, true}, {cancel, true, true},
		{broadcast, false, true}, {broadcast, true, false}, {cancel, true, true},
	} {
		m := message.New(false)
		step.add(m, c)
		skips, wire.messages = step.skips, 0
		if err := sender.SendMsg(t.Context(), m); err != nil || (wire.messages > 0) != step.sent {
			t.Errorf("step %d sent %d messages: %v", i, wire.messages, err)
		}
	}
}
