package cluster

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// A peer removed between a decision and its commit gets no pin, although it leaves Raft a moment later.
func TestPinDecidedBeforeRemoval(t *testing.T) {
	wish := api.PinOptions{ReplicationFactorMin: 1, ReplicationFactorMax: 4} // every peer
	for name, pin := range map[string]func(*world) error{
		"one": func(w *world) error {
			_, err := w.cluster.Pin(t.Context(), pinRequest(testCid(1), wish))
			return err
		},
		"added": func(w *world) error {
			request := pinRequest(testCid(1), wish)
			request.Allocations = []peer.ID{testPeer(1), testPeer(2)}
			_, err := w.cluster.Pin(t.Context(), request)
			return err
		},
		"bulk": func(w *world) error {
			if refusal := bulkAll(t, w.cluster, []api.BulkLine{bulkPin(1, 1, wish)})[0].Err; refusal != nil {
				return refusal
			}
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 4, nil)
			w.useVersion2()
			w.before = func() { w.propose(state.RemoveMemberCommand{ID: testPeer(1)}.Encode()) }
			if err := pin(w); err != nil {
				t.Fatal(err)
			}
			if got := w.get(testCid(1)); got.Revision == 0 || got.AllocatedTo(testPeer(1)) {
				t.Errorf("the pin is on %v", got.Allocations)
			}
		})
	}
}

// A peer with the only complete copy of a pin is removed only by force. A peer that is still
// fetching is no copy.
func TestRemovalKeepsLastCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 5, time.Minute, nil)
		remove := func(i int, force bool) error {
			return f.cluster.RemovePeer(t.Context(), api.RemoveRequest{Peer: testPeer(i), Force: force})
		}
		f.have(0, factors(1, 2), 2, 4)
		if err := remove(2, false); err != nil {
			t.Errorf("when another has all of it: %v", err)
		}
		for i := 1; i < 8; i++ {
			f.have(i, factors(1, 2), 1, 3)
			delete(f.since[testPeer(3)], testCid(i).KeyString()) // it starts to fetch now
		}
		f.have(8, factors(1, 1), 1)
		f.unfetchable[testCid(8).KeyString()] = true // the peer itself has nothing of it
		if err := remove(1, false); api.CodeOf(err) != api.CodeConflict || !strings.Contains(err.Error(), "and at least 2 more") || !strings.Contains(err.Error(), "cluster-ctl peers drain") {
			t.Errorf("while another fetches 7 pins: %v", err)
		}
		time.Sleep(time.Minute)
		moved := api.PinInfo{Cid: testCid(9), PinInfoShort: api.PinInfoShort{Status: api.StatusUnpinQueued, Blocks: 3}}
		f.others[testPeer(1)].infos = []api.PinInfo{moved}
		options := factors(1, 1)
		options.UserAllocations = []peer.ID{testPeer(3)}
		if _, err := f.cluster.Pin(t.Context(), pinRequest(moved.Cid, options)); err != nil {
			t.Fatal(err)
		}
		if err := remove(1, false); api.CodeOf(err) != api.CodeConflict || !strings.Contains(err.Error(), moved.Cid.String()) {
			t.Errorf("while it keeps a pin that moved: %v", err)
		}
		time.Sleep(time.Minute)
		if err := remove(1, false); err != nil {
			t.Errorf("when the others have all: %v", err)
		}
		f.have(10, factors(1, 1), 3)
		if err := remove(3, true); err != nil {
			t.Errorf("by force: %v", err)
		}
		f.have(11, factors(1, 1), 4)
		f.down(4)
		if err := remove(4, false); api.CodeOf(err) != api.CodeConflict || !strings.Contains(err.Error(), "copy of 2 of its pins: ") {
			t.Errorf("while it is down: %v", err)
		}
		f.setState(4, api.PeerUp) // its failure is not detected yet
		f.others[testPeer(4)].statusOf, f.others[testPeer(4)].held = nil, nil
		f.others[testPeer(4)].err = api.Errorf(api.CodeUnavailable, "connection refused")
		if err := remove(4, false); api.CodeOf(err) != api.CodeConflict || !strings.Contains(err.Error(), testCid(11).String()) {
			t.Errorf("when it has just died: %v", err)
		}
		if err := remove(4, true); err != nil {
			t.Errorf("by force, while it is down: %v", err)
		}
	})
}

// The peer that handles the removal has lost its external node. That node's data does not count as
// a remaining copy (INV-LAST).
func TestRemovalWithoutOwnNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 3, 0, nil)
		f.have(1, factors(2, 2), 0, 1)
		f.down(1)
		remove := func() error { return f.cluster.RemovePeer(t.Context(), api.RemoveRequest{Peer: testPeer(1)}) }
		away := func(state api.PeerState) {
			f.change(0, func(view *api.PeerView) {
				view.State, view.Report.NodeAway, view.Report.NodeError = state, true, "no answer"
			})
		}
		away(api.PeerSuspect)
		if err := remove(); api.CodeOf(err) != api.CodeConflict || !strings.Contains(err.Error(), "IPFS node of peer0") {
			t.Errorf("when its node has just stopped to answer: %v", err)
		}
		removed := make(chan error, 1)
		go func() { removed <- remove() }()
		time.Sleep(8 * time.Second) // removal waits this long for the node to return or be declared lost
		away(api.PeerNodeDown)
		if err := <-removed; !strings.Contains(fmt.Sprint(err), testCid(1).String()) {
			t.Errorf("when its node turns out to be down: %v", err)
		}
		if err := remove(); api.CodeOf(err) != api.CodeConflict || !strings.Contains(err.Error(), testCid(1).String()) {
			t.Errorf("while its node is down: %v", err)
		}
		f.change(0, func(view *api.PeerView) {
			view.State, view.Report.NodeAway, view.Report.NodeError = api.PeerUp, false, ""
		})
		if err := remove(); err != nil {
			t.Errorf("when its node is back: %v", err)
		}
	})
}

// A peer that has just started on a pin may have unique blocks: they were added there earlier, or
// its records were lost.
func TestRemovalWaitsForFirstAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 4, time.Minute, nil)
		options := factors(1, 1)
		options.UserAllocations = []peer.ID{testPeer(1)}
		if _, err := f.cluster.Pin(t.Context(), pinRequest(testCid(1), options)); err != nil {
			t.Fatal(err)
		}
		remove := func() error { return f.cluster.RemovePeer(t.Context(), api.RemoveRequest{Peer: testPeer(1)}) }
		if err := remove(); api.CodeOf(err) != api.CodeConflict {
			t.Errorf("before it has looked: %v", err)
		}
		f.unfetchable[testCid(1).KeyString()] = true
		if err := remove(); err != nil {
			t.Errorf("when it has nothing: %v", err)
		}
	})
}
