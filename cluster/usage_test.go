package cluster

import (
	"context"
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

func amount(pins uint64) api.Amount {
	return api.Amount{Pins: pins, Blocks: 2 * pins, Bytes: 10 * pins}
}

// The total counts each pin once, including everywhere pins. Peers that report no usage are named.
func TestUsageOfAll(t *testing.T) {
	w := newWorld(t, 4, nil)
	for i := range 10 {
		if _, err := w.cluster.Pin(t.Context(), api.PinRequest{Cid: testCid(i)}); err != nil {
			t.Fatal(err)
		}
	}
	report := func(i int, held *api.Held) {
		w.change(i, func(view *api.PeerView) { view.Report.Version, view.Report.Held = "1", held })
	}
	report(0, &api.Held{First: amount(3), Everywhere: amount(2), Other: amount(1)})
	report(1, &api.Held{First: amount(2), Everywhere: amount(1)}) // it does not have the other one yet
	report(2, nil)
	report(3, &api.Held{First: amount(1)})
	w.down(3)
	usage, err := w.cluster.Usage(t.Context(), api.PinFilter{})
	if err != nil {
		t.Fatal(err)
	}
	if usage.Content != amount(7) || usage.Copies != amount(9) || usage.PinsLeftOut != 3 || usage.Note == "" {
		t.Errorf("in all: %+v", usage)
	}
	told := []bool{}
	for _, one := range usage.Peers {
		told = append(told, one.Error == "")
	}
	members := w.cluster.Peers(t.Context())
	want := []bool{}
	for id := range members {
		want = append(want, id.ID == testPeer(0) || id.ID == testPeer(1))
	}
	if !reflect.DeepEqual(told, want) {
		t.Errorf("who is counted: %v, want %v: %+v", told, want, usage.Peers)
	}
}

// The usage of selected pins is queried from the peers.
func TestUsageOfSome(t *testing.T) {
	w := newWorld(t, 3, nil)
	for i, name := range []string{"backups/a", "backups/b", "else", "backups/c"} {
		options := api.PinOptions{Name: name, ReplicationFactorMin: 2, ReplicationFactorMax: 2}
		options.UserAllocations = append(options.UserAllocations, testPeer(0), testPeer(1))
		if _, err := w.cluster.Pin(t.Context(), api.PinRequest{Cid: testCid(i), Options: options}); err != nil {
			t.Fatal(err)
		}
	}
	has := func(f *fakeTracker, of ...int) {
		f.statusOf = func(c api.Cid) (api.PinInfoShort, bool) {
			for _, i := range of {
				if c.Equals(testCid(i).Cid) {
					return api.PinInfoShort{Status: api.StatusPinned, Blocks: 2, Bytes: 10}, true
				}
			}
			return api.PinInfoShort{Status: api.StatusPinning, Blocks: 1, Bytes: 5}, true
		}
	}
	has(w.tracker, 0, 1, 2)
	has(w.others[testPeer(1)], 0, 2)
	usage, err := w.cluster.Usage(t.Context(), api.PinFilter{NamePrefix: "backups/"})
	if err != nil {
		t.Fatal(err)
	}
	if usage.Content != amount(2) || usage.Copies != amount(3) || usage.PinsLeftOut != 1 || len(usage.Peers) != 3 {
		t.Errorf("%+v", usage)
	}
	// The list of the same pins has the same sizes.
	for _, down := range []bool{false, true} {
		if down {
			w.down(1)
			if usage, err = w.cluster.Usage(t.Context(), api.PinFilter{NamePrefix: "backups/"}); err != nil {
				t.Fatal(err)
			}
		}
		var sum api.Amount
		unknown, last := uint64(0), api.Cid{}
		for pin, err := range w.cluster.Sizes(t.Context(), api.PinFilter{NamePrefix: "backups/"}) {
			switch {
			case err != nil:
				t.Fatal(err)
			case pin.Bytes == nil:
				unknown++
			default:
				sum = sum.Plus(api.Amount{Pins: 1, Blocks: *pin.Blocks, Bytes: *pin.Bytes})
			}
			last = pin.Cid
		}
		if sum != usage.Content || unknown != usage.PinsLeftOut {
			t.Errorf("the list has %+v, and %d without a size; usage is %+v", sum, unknown, usage)
		}
		for pin, err := range w.cluster.Sizes(t.Context(), api.PinFilter{NamePrefix: "backups/", After: last}) {
			t.Errorf("behind the last there is %+v, %v", pin, err)
		}
	}
}

// A peer sends its identity once per query, not with every pin.
func TestSizesAreSignedOnce(t *testing.T) {
	w := newWorld(t, 2, nil)
	other := w.others[testPeer(1)]
	for i := range 10 {
		if _, err := w.cluster.Pin(t.Context(), pinRequest(testCid(i), api.PinOptions{Name: "some"})); err != nil {
			t.Fatal(err)
		}
		other.set(testCid(i), api.StatusPinned)
	}
	for pin, err := range w.cluster.Sizes(t.Context(), api.PinFilter{}) {
		if err != nil || pin.Bytes == nil {
			t.Errorf("%+v, %v", pin, err)
		}
	}
	if n := other.signed.Load(); n != 1 {
		t.Errorf("it said %d times who it is", n)
	}
	for info, err := range w.cluster.StatusAll(t.Context(), api.StatusQuery{Pins: api.PinFilter{Name: "some"}}) {
		if name := info.PeerMap[testPeer(1).String()].PeerName; err != nil || name != "the one of "+testPeer(1).String() {
			t.Errorf("%s is told by %q, %v", info.Cid, name, err)
		}
	}
}

// A cancelled size listing does not report the pins as missing.
func TestSizeListingCancelled(t *testing.T) {
	w := newWorld(t, 2, nil)
	if _, err := w.cluster.Pin(t.Context(), pinRequest(testCid(1), api.PinOptions{})); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	w.others[testPeer(1)].statusOf = func(api.Cid) (api.PinInfoShort, bool) {
		cancel()
		return api.PinInfoShort{}, false
	}
	ended := false
	for pin, err := range w.cluster.Sizes(ctx, api.PinFilter{}) {
		if ended = errors.Is(err, context.Canceled); !ended {
			t.Errorf("%+v, %v", pin, err)
		}
	}
	if !ended {
		t.Error("it ends as if it was whole")
	}
}

// A scrub starts on one peer or on all. An unreachable peer is named, or is the error if it was the only
// one.
func TestScrubOfPeers(t *testing.T) {
	w := newWorld(t, 3, nil)
	second := w.others[testPeer(1)]
	start := api.ScrubRequest{Start: true}
	if all, err := w.cluster.Scrub(t.Context(), start); err != nil || len(all) != 3 {
		t.Fatalf("%+v, %v", all, err)
	}
	one := api.ScrubRequest{Peer: testPeer(1), Pause: true}
	if some, err := w.cluster.Scrub(t.Context(), one); err != nil || len(some) != 1 || some[0].Peer != testPeer(1) || some[0].PeerName != "peer1" {
		t.Fatalf("%+v, %v", some, err)
	}
	if want := []api.ScrubRequest{start, one}; !reflect.DeepEqual(second.scrubs, want) || len(w.tracker.scrubs) != 1 {
		t.Errorf("the second was asked %+v, the first %+v", second.scrubs, w.tracker.scrubs)
	}
	second.err = api.Errorf(api.CodeUnsupported, "it is of an earlier version")
	all, err := w.cluster.Scrub(t.Context(), api.ScrubRequest{})
	failed := 0
	for _, s := range all {
		if s.Error != "" && s.Peer == testPeer(1) && s.State == "" {
			failed++
		}
	}
	if err != nil || failed != 1 {
		t.Errorf("%+v, %v", all, err)
	}
	if _, err := w.cluster.Scrub(t.Context(), one); api.CodeOf(err) != api.CodeUnsupported {
		t.Errorf("of the one that cannot: %v", err)
	}
	if _, err := w.cluster.Scrub(t.Context(), api.ScrubRequest{Peer: testPeer(9)}); api.CodeOf(err) != api.CodeNotFound {
		t.Errorf("of a stranger: %v", err)
	}
	if _, err := w.cluster.Scrub(t.Context(), api.ScrubRequest{Start: true, Pause: true}); api.CodeOf(err) != api.CodeInvalid {
		t.Errorf("of nonsense: %v", err)
	}
}

// A pin counts if any holder has it, also when its first holder is down, removed or still fetching.
func TestUsageWithoutFirstHolder(t *testing.T) {
	f := newFetchWorld(t, 5, time.Hour, nil)
	for i := 1; i <= 3; i++ {
		f.have(i, factors(1, 2), i, 4)
		pin := f.get(testCid(i))
		pin.Allocations = []peer.ID{testPeer(i), testPeer(4)}
		f.propose(state.PinCommand{Pin: pin, Expect: pin.Revision}.Encode())
	}
	f.have(4, factors(1, 1), 1) // its only holder is down
	delete(f.since[testPeer(3)], testCid(3).KeyString())
	for i := range 5 {
		f.change(i, func(view *api.PeerView) { view.Report.Version, view.Report.Held = "1", &api.Held{} })
	}
	f.down(1)
	if err := f.cluster.RemovePeer(t.Context(), api.RemoveRequest{Peer: testPeer(2), Force: true}); err != nil {
		t.Fatal(err)
	}
	usage, err := f.cluster.Usage(t.Context(), api.PinFilter{})
	if want := (api.Amount{Pins: 3, Bytes: 3000}); err != nil || usage.Content != want || usage.PinsLeftOut != 1 {
		t.Errorf("%+v, %v; want %+v", usage, err, want)
	}
}
