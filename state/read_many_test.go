package state_test

import (
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

func TestGetMany(t *testing.T) {
	p := open(t, vfs.NewMem(), "state")
	var commands [][]byte
	for i := 0; i < 100; i += 2 {
		commands = append(commands, state.PinCommand{Pin: testPin(i, testPeer(1)), At: epoch}.Encode())
	}
	apply(t, p, 1, commands...)
	var cids []cid.Cid
	for i := range 100 {
		cids = append(cids, testCid(99-i))
	}
	cids = append(cids, testCid(4), testCid(4))
	pins := make([]api.Pin, len(cids))
	if err := p.GetMany(cids, pins); err != nil {
		t.Fatal(err)
	}
	for i, c := range cids {
		want, _, err := p.Get(c)
		if err != nil {
			t.Fatal(err)
		}
		assertPin(t, pins[i], want)
	}
	few := slices.Clone(pins[95:100]) // prefilled with other pins
	if err := p.GetMany(cids[:5], few); err != nil {
		t.Fatal(err)
	}
	for i := range few {
		assertPin(t, few[i], pins[i])
	}
	if err := p.GetMany(nil, nil); err != nil {
		t.Errorf("pins of none: %v", err)
	}
}

// GetMany agrees with Get when more pins change than the cache holds, also after a restart.
func TestGetManyBeyondMemory(t *testing.T) {
	const pins = 20_000
	fs := vfs.NewMem()
	p := open(t, fs, "state")
	cids := make([]cid.Cid, pins)
	for i := range cids {
		cids[i] = testCid(i)
	}
	index := uint64(0)
	write := func(from, to, step int, command func(i int) []byte) {
		for i := from; i < to; {
			var commands [][]byte
			for ; i < to && len(commands) < 1000; i += step {
				commands = append(commands, command(i))
			}
			index++
			apply(t, p, index, commands...)
		}
	}
	check := func() {
		t.Helper()
		got := make([]api.Pin, len(cids))
		if err := p.GetMany(cids, got); err != nil {
			t.Fatal(err)
		}
		for i, c := range cids {
			want, _, err := p.Get(c)
			if err != nil {
				t.Fatal(err)
			}
			if got[i].Revision != want.Revision || got[i].Name != want.Name {
				t.Fatalf("pin %d: %+v, want %+v", i, got[i], want)
			}
		}
	}
	pin := func(name string) func(int) []byte {
		return func(i int) []byte {
			old, _, err := p.Get(cids[i])
			if err != nil {
				t.Fatal(err)
			}
			next := testPin(i, testPeer(1))
			next.Name = name
			return state.PinCommand{Pin: next, Expect: old.Revision, At: epoch}.Encode()
		}
	}
	unpin := func(i int) []byte {
		old, _, err := p.Get(cids[i])
		if err != nil {
			t.Fatal(err)
		}
		return state.UnpinCommand{Cid: cids[i], Expect: old.Revision, At: epoch}.Encode()
	}
	write(0, pins, 1, pin("first"))
	check()
	write(0, pins, 7, pin("second"))
	write(0, pins, 5, unpin)
	check()
	write(0, pins, 35, pin("third"))
	check()
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	p = open(t, fs, "state")
	check()
}

// A change must not appear in the feed before reads return its new value, or a follower would miss
// it for good.
func TestFeedShowsOnlyReadableChanges(t *testing.T) {
	p := open(t, vfs.NewMem(), "pinset")
	pin := func(name string, expect uint64) []byte {
		changed := testPin(1, testPeer(1))
		changed.Name = name
		return state.PinCommand{Pin: changed, Expect: expect, RequestID: name, At: epoch}.Encode()
	}
	apply(t, p, 1, state.InitClusterCommand{ClusterID: "c", Member: testMember(1)}.Encode())
	apply(t, p, 2, pin("before", 0))
	show, err := p.ApplyUnpublished(3, [][]byte{pin("after", 2)})
	if err != nil {
		t.Fatal(err)
	}
	follow := func() string {
		t.Helper()
		changes, ok := p.Changes(2)
		if !ok {
			t.Fatal("the feed does not cover the index")
		}
		if len(changes) == 0 {
			return ""
		}
		pins := make([]api.Pin, 1)
		if err := p.GetMany([]cid.Cid{changes[0].Cid.Cid}, pins); err != nil {
			t.Fatal(err)
		}
		return pins[0].Name
	}
	if got := follow(); got != "" {
		t.Errorf("a change is in the feed, but the pin reads as %q", got)
	}
	if _, err := p.SomeChanges(3, 1); api.CodeOf(err) != api.CodeUnavailable {
		t.Errorf("changes after what is not shown yet: %v", err)
	}
	show()
	if got := follow(); got != "after" {
		t.Errorf("the change is read as %q", got)
	}
}
