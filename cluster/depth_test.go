package cluster

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// newLevelsWorld returns a cluster of n peers that support depth-limited pins.
func newLevelsWorld(t *testing.T, n int) *world {
	t.Helper()
	w := newWorld(t, n, nil)
	for i := range w.members {
		w.propose(state.PutMemberCommand{Member: api.Member{ID: testPeer(i), CommandVersion: state.CommandVersion}}.Encode())
	}
	w.propose(state.RaiseVersionCommand{Version: state.CommandVersion}.Encode())
	return w
}

// A request can deepen an existing pin; making it shallower needs force.
func TestModeChanges(t *testing.T) {
	modes := []api.PinMode{api.ModeDirect, "recursive-1", "recursive-5", api.ModeRecursive}
	for i, from := range modes {
		for j, to := range modes {
			w := newLevelsWorld(t, 3)
			if _, err := w.cluster.Pin(t.Context(), pinRequest(testCid(1), api.PinOptions{Mode: from})); err != nil {
				t.Fatal(err)
			}
			request := pinRequest(testCid(1), api.PinOptions{Mode: to})
			_, err := w.cluster.Pin(t.Context(), request)
			if less := j < i; less && (api.CodeOf(err) != api.CodeInvalid || !strings.Contains(err.Error(), "--force")) || !less && err != nil {
				t.Errorf("%s to %s: %v", from, to, err)
			}
			request.RequestID, request.Force = "forced", true
			if _, err := w.cluster.Pin(t.Context(), request); err != nil {
				t.Errorf("%s to %s by force: %v", from, to, err)
			}
			if got := w.get(testCid(1)); got.Mode != to || got.MaxDepth != to.MaxDepth() {
				t.Errorf("%s to %s: it is %s, with depth %d", from, to, got.Mode, got.MaxDepth)
			}
		}
	}
}

// A peer with an external node cannot hold a depth-limited pin. The pin goes to others, or is
// refused before any write if there are none.
func TestDepthLimitAndExternalNodes(t *testing.T) {
	w := newLevelsWorld(t, 3)
	w.change(0, func(view *api.PeerView) { view.Report.NoLevels = true })
	some := api.PinOptions{Mode: "recursive-2", ReplicationFactorMin: 2, ReplicationFactorMax: 3}
	result, err := w.cluster.Pin(t.Context(), pinRequest(testCid(1), some))
	if err != nil || len(result.Pin.Allocations) != 2 || result.Pin.AllocatedTo(testPeer(0)) {
		t.Errorf("it is on %v, %v", result.Pin.Allocations, err)
	}
	before := w.index
	for _, factor := range []int{3, api.Everywhere} {
		some.ReplicationFactorMin, some.ReplicationFactorMax = factor, factor
		if _, err := w.cluster.Pin(t.Context(), pinRequest(testCid(2), some)); err == nil || !strings.Contains(err.Error(), "depth-limited pins") {
			t.Errorf("%d replicas: %v", factor, err)
		}
	}
	if w.index != before {
		t.Error("something was logged")
	}
}

// A depth-limited pin does not protect a pin below it, whose blocks may be deeper than the limit.
func TestPreviewBelowDepthLimitedPin(t *testing.T) {
	w := newLevelsWorld(t, 1)
	node := &dagNode{links: map[cid.Cid][]cid.Cid{inner(0).Cid: {inner(1).Cid}, inner(1).Cid: nil}}
	w.restart(func(d *Deps) { d.Node = node })
	for _, test := range []struct {
		mode api.PinMode
		last bool
	}{{"recursive-1", true}, {api.ModeRecursive, false}} {
		everywhere := api.PinOptions{Mode: test.mode, ReplicationFactorMin: -1, ReplicationFactorMax: -1}
		for i, options := range []api.PinOptions{everywhere, {ReplicationFactorMin: -1, ReplicationFactorMax: -1}} {
			request := pinRequest(inner(i), options)
			request.RequestID = fmt.Sprint(test.mode, i)
			if _, err := w.cluster.Pin(t.Context(), request); err != nil {
				t.Fatal(err)
			}
		}
		for p := range w.cluster.PreviewUnpins(t.Context(), func(yield func(api.BulkLine) bool) { yield(api.BulkLine{Line: 1, Cid: inner(1)}) }) {
			if p.LastCopy == nil || *p.LastCopy != test.last || (p.KeptBy == nil) != test.last {
				t.Errorf("below a pin that is %s: %+v", test.mode, p)
			}
		}
		if through, err := w.cluster.Above(t.Context(), []api.Cid{inner(1)}); err != nil || !through[0].Equals(inner(0).Cid) {
			t.Errorf("above it are %v, %v", through, err)
		}
	}
}

// A lagging holder has pinned an earlier, shallower mode. No query counts that as a copy, and no
// other copy is released for it.
func TestHolderKnowsEarlierMode(t *testing.T) {
	for _, test := range []struct {
		knows, wanted api.PinMode
		copied        bool
	}{
		{api.ModeDirect, api.ModeDirect, true},
		{api.ModeDirect, "recursive-2", false},
		{api.ModeDirect, api.ModeRecursive, false},
		{"recursive-2", "recursive-5", false},
		{"recursive-2", api.ModeRecursive, false},
		{"recursive-5", "recursive-2", true},
		{api.ModeRecursive, api.ModeDirect, true},
		{"", api.ModeRecursive, true}, // an older peer reports no mode
	} {
		t.Run(string(test.knows)+" to "+string(test.wanted), func(t *testing.T) {
			w := newLevelsWorld(t, 3)
			c, options := testCid(1), factors(2, 2)
			options.Name, options.Mode, options.UserAllocations = "some", test.wanted, []peer.ID{testPeer(1), testPeer(2)}
			if _, err := w.cluster.Pin(t.Context(), pinRequest(c, options)); err != nil {
				t.Fatal(err)
			}
			whole, behind := w.others[testPeer(1)], w.others[testPeer(2)]
			whole.set(c, api.StatusPinned)
			behind.set(c, api.StatusPinned)
			whole.mode, behind.mode = test.wanted, test.knows

			one, err := w.cluster.Status(t.Context(), c, false)
			if err != nil {
				t.Fatal(err)
			}
			told := map[string]api.GlobalPinInfo{"one": one}
			for name, query := range map[string]api.StatusQuery{
				"list": {}, "list of pinned": {Filter: api.StatusPinned}, "selected": {Pins: api.PinFilter{Name: "some"}}, "named": {Cids: []api.Cid{c, testCid(2)}},
			} {
				for info, err := range w.cluster.StatusAll(t.Context(), query) {
					if err != nil {
						t.Fatal(err)
					}
					if info.Cid.Equals(c.Cid) {
						told[name] = info
					}
				}
			}
			for _, name := range []string{"one", "list", "list of pinned", "selected", "named"} {
				peers := told[name].PeerMap
				if peers[testPeer(1).String()].Status != api.StatusPinned || (peers[testPeer(2).String()].Status == api.StatusPinned) != test.copied {
					t.Errorf("INV-STATUS: %s: %+v", name, peers)
				}
			}
			err = w.cluster.RemovePeer(t.Context(), api.RemoveRequest{Peer: testPeer(1)})
			if (err == nil) != test.copied || err != nil && api.CodeOf(err) != api.CodeConflict {
				t.Errorf("INV-LAST: the other one is removed: %v", err)
			}
			whole.silent.Store(true)
			for pin, err := range w.cluster.Sizes(t.Context(), api.PinFilter{}) {
				if err != nil || (pin.Bytes != nil) != test.copied {
					t.Errorf("the size by who is behind: %+v, %v", pin, err)
				}
			}
		})
	}
}

// Nor is it a copy when the other holder is lost. Removal waits for a peer that lags or has not
// checked all its pins yet (INV-LAST).
func TestRemovalWaitsForLaggingHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newLevelsWorld(t, 3)
		options := factors(2, 2)
		options.UserAllocations = []peer.ID{testPeer(1), testPeer(2)}
		if _, err := w.cluster.Pin(t.Context(), pinRequest(testCid(1), options)); err != nil {
			t.Fatal(err)
		}
		behind := w.others[testPeer(2)]
		behind.set(testCid(1), api.StatusPinned)
		behind.mode = api.ModeDirect
		w.down(1)
		remove := func() error { return w.cluster.RemovePeer(t.Context(), api.RemoveRequest{Peer: testPeer(1)}) }
		refused := func(when string) {
			t.Helper()
			if err := remove(); api.CodeOf(err) != api.CodeConflict || !strings.Contains(err.Error(), "Try again") {
				t.Errorf("INV-LAST: %s: %v", when, err)
			}
		}
		now := w.state.Applied()
		w.applied = map[peer.ID]uint64{testPeer(2): now - 1}
		refused("it is behind the log")
		w.applied = nil
		looked := now - 1
		w.change(2, func(view *api.PeerView) { view.Report.Looked = &looked })
		refused("it has not looked yet")
		removed := make(chan error, 1)
		go func() { removed <- remove() }()
		time.Sleep(time.Second)
		behind.mode = api.ModeRecursive
		w.change(2, func(view *api.PeerView) { view.Report.Looked = &now })
		if err := <-removed; err != nil {
			t.Errorf("when it has looked, and has all: %v", err)
		}
	})
}
