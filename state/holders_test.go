package state_test

import (
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// A pin can only be allocated to current members, but may keep a removed holder until repair moves
// it. Version 1 has no such check.
func TestPinsAreAllocatedToMembers(t *testing.T) {
	give := func(n int, expect uint64, holders ...int) []byte {
		pin := testPin(n)
		for _, holder := range holders {
			pin.Allocations = append(pin.Allocations, testPeer(holder))
		}
		return state.PinCommand{Pin: pin, Expect: expect, At: epoch}.Encode()
	}
	old := open(t, vfs.NewMem(), "pinset")
	if result := apply(t, old, 1, give(1, 0, 7))[0]; result.Err != nil {
		t.Errorf("version 1: %v", result.Err)
	}
	alone := open(t, vfs.NewMem(), "pinset") // has no members yet
	for i, command := range [][]byte{state.RaiseVersionCommand{Version: 2}.Encode(), give(1, 0, 7)} {
		if result := apply(t, alone, uint64(i+1), command)[0]; result.Err != nil {
			t.Errorf("without members: %v", result.Err)
		}
	}
	p := open(t, vfs.NewMem(), "pinset")
	enableNewest(t, p)
	other := testMember(3)
	other.CommandVersion = state.CommandVersion
	for i, step := range []struct {
		what string
		do   []byte
		want api.Code
	}{
		{"to a member", give(1, 0, 1), ""},
		{"to a stranger", give(2, 0, 1, 2), api.CodeConflict},
		{"a token", state.CreateTokenCommand{ExpiresAt: epoch.Add(time.Hour)}.Encode(), ""},
		{"another member", state.JoinCommand{At: epoch, Member: other}.Encode(), ""},
		{"removal of the holder", state.RemoveMemberCommand{ID: testPeer(1)}.Encode(), ""},
		{"to who was a member", give(2, 0, 1), api.CodeConflict},
		{"left where it is", give(1, 2, 1), ""},
	} {
		if result := apply(t, p, uint64(i+2), step.do)[0]; code(result.Err) != step.want {
			t.Errorf("%s: %v, want code %q", step.what, result.Err, step.want)
		}
	}
}
