package muxer

import (
	"testing"

	"github.com/libp2p/go-libp2p/core/network"

	"github.com/holdfast-ipfs/holdfast/internal/share"
)

func TestWindowsShareTheirGrowth(t *testing.T) {
	scope := connScope{&network.NullScope{}, share.NewBytes("windows", 100)}
	first, _ := scope.BeginSpan()
	second, _ := scope.BeginSpan()
	if first.ReserveMemory(100, 128) != nil || second.ReserveMemory(100, 128) == nil {
		t.Error("exactly one window must grow")
	}
	if err := second.ReserveMemory(100, network.ReservationPriorityAlways); err != nil {
		t.Errorf("an initial window: %v", err)
	}
	first.Done()
	if err := second.ReserveMemory(100, 128); err != nil {
		t.Errorf("after the other stream has ended: %v", err)
	}
}
