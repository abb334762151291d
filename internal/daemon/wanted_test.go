package daemon

import (
	"iter"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// told are statuses as a list has them, and as they are by now where that differs.
type told struct {
	all []api.PinInfo
	now map[cid.Cid]api.PinInfoShort
}

func (l told) StatusAll(query api.StatusQuery) iter.Seq2[api.PinInfo, error] {
	return func(yield func(api.PinInfo, error) bool) {
		for _, info := range l.all {
			if info.Status.Match(query.Filter) && !yield(info, nil) {
				return
			}
		}
	}
}

func (l told) Status(c cid.Cid) (api.PinInfoShort, bool, error) {
	if now, changed := l.now[c]; changed {
		return now, true, nil
	}
	i := slices.IndexFunc(l.all, func(info api.PinInfo) bool { return info.Cid.Cid == c })
	return l.all[i].PinInfoShort, true, nil
}

// The part of a pin that a peer has given up, as too large for it or for its disk, is garbage
// there, unless somebody has just asked for the pin again. What failed for other reasons, or
// waits for room, is kept for the next attempt.
func TestWhatIsGivenUpIsNotKept(t *testing.T) {
	large := api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeTooLarge}
	lost := large // it was here as a whole, before it was too large
	lost.Reason = api.ReasonIncomplete
	soon := time.Now()
	here := told{now: map[cid.Cid]api.PinInfoShort{}}
	var pins []api.Pin
	for i, status := range []api.PinInfoShort{{Status: api.StatusPinned}, {Status: api.StatusPinQueued}, {Status: api.StatusPinError, ErrorCode: api.CodeUnavailable}, large, large,
		{Status: api.StatusPinError, ErrorCode: api.CodeNoSpace}, {Status: api.StatusPinError, ErrorCode: api.CodeNoSpace, NextAttempt: &soon}, lost} {
		hash, err := multihash.Sum([]byte{byte(i)}, multihash.SHA2_256, -1)
		if err != nil {
			t.Fatal(err)
		}
		c := api.NewCid(cid.NewCidV1(cid.Raw, hash))
		here.all = append(here.all, api.PinInfo{Cid: c, PinInfoShort: status})
		pins = append(pins, api.Pin{Cid: c})
	}
	here.now[pins[4].Cid.Cid] = api.PinInfoShort{Status: api.StatusPinQueued}
	all := func(yield func(api.Pin, error) bool) {
		for _, pin := range pins {
			if !yield(pin, nil) {
				return
			}
		}
	}
	var kept []int
	_, err := eachWanted(all, here, func(pin api.Pin) bool {
		kept = append(kept, slices.IndexFunc(pins, func(p api.Pin) bool { return p.Cid == pin.Cid }))
		return true
	})
	if err != nil || !slices.Equal(kept, []int{0, 1, 2, 4, 6, 7}) {
		t.Errorf("kept %v, %v", kept, err)
	}
}

// A collection hears of all of this peer's pins, and then of those that have changed or were taken
// up again; of all again where the pinset does not know which these are.
func TestWantedPins(t *testing.T) {
	pinset, err := state.Open(vfs.NewMem(), "state")
	if err != nil {
		t.Fatal(err)
	}
	defer pinset.Close()
	hash := func(text string) multihash.Multihash {
		sum, err := multihash.Sum([]byte(text), multihash.SHA2_256, -1)
		if err != nil {
			t.Fatal(err)
		}
		return sum
	}
	self, other := peer.ID(hash("self")), peer.ID(hash("other"))
	apply := func(command []byte) {
		t.Helper()
		if results, err := pinset.Apply(pinset.Applied()+1, [][]byte{command}); err != nil || results[0].(*state.Result).Err != nil {
			t.Fatal(results, err)
		}
	}
	pin := func(name string, replicas int, on ...peer.ID) {
		t.Helper()
		apply(state.PinCommand{At: time.Now(), Pin: api.Pin{Cid: api.NewCid(cid.NewCidV1(cid.Raw, hash(name))), Type: api.TypeData, MaxDepth: -1, Allocations: on,
			PinOptions: api.PinOptions{Name: name, Mode: api.ModeRecursive, ReplicationFactorMin: replicas, ReplicationFactorMax: replicas}}}.Encode())
	}
	pin("before", 1, self)
	before := "checkpoint"
	if err := pinset.Checkpoint(before); err != nil {
		t.Fatal(err)
	}
	pin("given up", 1, self)
	large := api.PinInfo{Cid: api.NewCid(cid.NewCidV1(cid.Raw, hash("given up"))), PinInfoShort: api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeTooLarge}}
	here := told{all: []api.PinInfo{large}, now: map[cid.Cid]api.PinInfoShort{}}
	wanted := &wantedPins{pinset: pinset, self: self, here: here}
	expect := func(want ...string) {
		t.Helper()
		var names []string
		err := wanted.each(func(pin api.Pin) bool {
			names = append(names, pin.Name)
			return true
		})
		if err != nil || !slices.Equal(names, want) {
			t.Errorf("%q are wanted, want %q; %v", names, want, err)
		}
	}
	expect("before")
	expect()
	here.now[large.Cid.Cid] = api.PinInfoShort{Status: api.StatusPinQueued}
	expect("given up")
	pin("here", 1, self)
	pin("elsewhere", 1, other)
	pin("everywhere", api.Everywhere)
	pin("gone", 1, self)
	apply(state.UnpinCommand{Cid: cid.NewCidV1(cid.Raw, hash("gone")), Expect: pinset.Applied()}.Encode())
	expect("given up", "here", "everywhere")
	if err := pinset.Restore(before); err != nil {
		t.Fatal(err)
	}
	expect("before")
}
