package state_test

import (
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// The pinset records a pin's former holders and, if known, why they lost it.
func TestFormer(t *testing.T) {
	p := open(t, vfs.NewMem(), "pinset")
	enableNewest(t, p)
	apply(t, p, 2, state.CreateTokenCommand{ExpiresAt: epoch.Add(time.Hour), Reusable: true}.Encode())
	index := uint64(3)
	for n := 2; n <= 8; n++ {
		member := testMember(n)
		member.CommandVersion = state.CommandVersion
		apply(t, p, index, state.JoinCommand{At: epoch, Member: member}.Encode())
		index++
	}
	revision := uint64(0)
	give := func(holders ...int) {
		t.Helper()
		pin := testPin(1)
		for _, holder := range holders {
			pin.Allocations = append(pin.Allocations, testPeer(holder))
		}
		at := epoch.Add(time.Duration(index) * time.Minute)
		if result := apply(t, p, index, state.PinCommand{Pin: pin, Expect: revision, At: at}.Encode())[0]; result.Err != nil {
			t.Fatal(result.Err)
		}
		revision = index
		index++
	}
	give(1, 2)
	apply(t, p, index, state.SetDrainingCommand{ID: testPeer(1), Draining: true}.Encode())
	index++
	give(1, 2, 3)
	if former := p.Former(testCid(1)); len(former) != 0 {
		t.Errorf("unexpected former holders: %+v", former)
	}
	give(2, 3)
	want := []api.FormerHolder{{Peer: testPeer(1), Until: epoch.Add(time.Duration(revision) * time.Minute).UTC(), Reason: api.RepairDrain}}
	if former := p.Former(testCid(1)); !slices.Equal(former, want) {
		t.Errorf("%+v, want %+v", former, want)
	}
	for n := 3; n < 8; n++ {
		give(n, n+1)
	}
	var who []peer.ID
	for _, one := range p.Former(testCid(1)) {
		who = append(who, one.Peer)
	}
	if want := []peer.ID{testPeer(6), testPeer(5), testPeer(4), testPeer(3)}; !slices.Equal(who, want) {
		t.Errorf("%v, want the last four, %v", who, want)
	}

	// During a rebalance, its moves are distinguished from unrelated ones.
	order := api.RebalanceOrder{Since: epoch, Shares: []api.Share{{Peer: testPeer(7)}}}
	apply(t, p, index, state.SetRebalanceCommand{Rebalance: order}.Encode())
	index++
	give(7, 8, 2)
	give(8, 2)
	give(8)
	former := p.Former(testCid(1))
	if former[0].Peer != testPeer(2) || former[0].Reason != "" || former[1].Peer != testPeer(7) || former[1].Reason != api.RepairBalance {
		t.Errorf("during a rebalance: %+v", former)
	}
}
