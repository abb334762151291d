package cluster

import (
	"context"
	"iter"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// prePinnedNode is a node with pre-existing pins.
type prePinnedNode struct {
	fakeNode
	pins []api.NodePin
	ours []cid.Cid // the CIDs that it has pinned for the cluster
}

func (n *prePinnedNode) Kept(_ context.Context, cids []cid.Cid) ([]bool, error) {
	kept := make([]bool, len(cids))
	for i, c := range cids {
		kept[i] = slices.Contains(n.ours, c)
	}
	return kept, nil
}

func (n *prePinnedNode) UserPins(context.Context) iter.Seq2[api.NodePin, error] {
	return func(yield func(api.NodePin, error) bool) {
		for _, pin := range slices.Clone(n.pins) {
			if !yield(pin, nil) {
				return
			}
		}
	}
}

func (n *prePinnedNode) DropUserPins(_ context.Context, cids []cid.Cid) (int, error) {
	before := len(n.pins)
	n.pins = slices.DeleteFunc(n.pins, func(pin api.NodePin) bool { return slices.Contains(cids, pin.Cid.Cid) })
	return before - len(n.pins), nil
}

// TestHandOver checks that a node drops exactly the pre-existing pins that the cluster keeps.
func TestHandOver(t *testing.T) {
	w := newWorld(t, 2, func(c *Config) { c.KeepsWanted = true })
	node := &prePinnedNode{}
	for i := range 5 {
		node.pins = append(node.pins, api.NodePin{Cid: testCid(i), Mode: api.ModeRecursive})
	}
	w.restart(func(d *Deps) { d.Node = node })
	pin := func(i, holder int, options api.PinOptions) api.Pin {
		options.ReplicationFactorMin, options.ReplicationFactorMax = 1, 1
		options.UserAllocations = append(options.UserAllocations, testPeer(holder))
		result, err := w.cluster.Pin(t.Context(), api.PinRequest{Cid: testCid(i), Options: options})
		if err != nil {
			t.Fatal(err)
		}
		if !result.Pin.AllocatedTo(testPeer(holder)) {
			t.Fatalf("pin %d is not where it was wished to be: %v", i, result.Pin.Allocations)
		}
		return result.Pin
	}
	pin(0, 0, api.PinOptions{})                                // kept here
	pin(1, 0, api.PinOptions{Mode: api.ModeDirect})            // less than the node keeps
	elsewhere := pin(2, 1, api.PinOptions{})                   // complete on another peer
	pin(3, 1, api.PinOptions{})                                // not there yet
	w.others[testPeer(1)].set(elsewhere.Cid, api.StatusPinned) // the fifth is not in the pinset

	for _, want := range []api.Handover{{Taken: 2, Left: 3}, {Left: 3}} {
		if got, err := w.cluster.HandOver(t.Context()); err != nil || got != want {
			t.Errorf("handed over %+v (%v), want %+v", got, err, want)
		}
	}
	if err := w.cluster.RemoveNodePin(t.Context(), testCid(4)); err != nil {
		t.Error(err)
	}
	if err := w.cluster.RemoveNodePin(t.Context(), testCid(4)); api.CodeOf(err) != api.CodeNotFound {
		t.Errorf("removed twice: %v", err)
	}
	var left []api.Cid
	for pin := range w.cluster.NodePins(t.Context()) {
		left = append(left, pin.Cid)
	}
	if want := []api.Cid{testCid(1), testCid(3)}; !slices.Equal(left, want) {
		t.Errorf("left are %v, want %v", left, want)
	}
}

// A node's pre-existing pin is dropped automatically once the cluster has it, however it was imported.
func TestFollowImports(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2, func(c *Config) { c.KeepsWanted = true })
		node := &prePinnedNode{ours: []cid.Cid{testCid(0).Cid, testCid(3).Cid}}
		for i := range 6 {
			node.pins = append(node.pins, api.NodePin{Cid: testCid(i), Mode: api.ModeRecursive})
		}
		w.restart(func(d *Deps) { d.Node = node })
		pin := func(i, holder int, options api.PinOptions) {
			options.ReplicationFactorMin, options.ReplicationFactorMax = 1, 1
			options.UserAllocations = append(options.UserAllocations, testPeer(holder))
			if _, err := w.cluster.Pin(t.Context(), api.PinRequest{Cid: testCid(i), Options: options}); err != nil {
				t.Fatal(err)
			}
		}
		expect := func(when string, want ...int) {
			t.Helper()
			time.Sleep(2 * time.Second)
			synctest.Wait()
			if !slices.EqualFunc(node.pins, want, func(pin api.NodePin, i int) bool { return pin.Cid == testCid(i) }) {
				t.Errorf("%s: the node has %v, want pins %v", when, node.pins, want)
			}
		}
		w.tracker.mode = api.ModeRecursive
		pin(0, 0, api.PinOptions{})
		go func() { _ = w.cluster.FollowImports(t.Context(), slog.New(slog.DiscardHandler)) }() // ends with nil
		pin(1, 1, api.PinOptions{})
		pin(2, 1, api.PinOptions{})
		pin(3, 0, api.PinOptions{ExpireAt: time.Now().Add(time.Hour)})
		pin(4, 0, api.PinOptions{Mode: api.ModeDirect})
		expect("while no copy is complete", 0, 1, 2, 3, 4, 5)

		w.tracker.set(testCid(0), api.StatusPinned)
		w.tracker.set(testCid(3), api.StatusPinned)
		w.others[testPeer(1)].set(testCid(1), api.StatusPinned)
		expect("when copies are complete", 2, 3, 4, 5)

		for i := 2; i <= 4; i++ {
			if _, err := w.cluster.Unpin(t.Context(), api.UnpinRequest{Cid: testCid(i)}); err != nil {
				t.Fatal(err)
			}
		}
		expect("after the unpins", 3, 4, 5)
	})
}

// An external node's GC removes whatever is unpinned. So its own pin is dropped only when it has
// the cluster's pin, whatever the pinset and the status say.
func TestHandOverOnExternalNode(t *testing.T) {
	w := newWorld(t, 1, nil)
	node := &prePinnedNode{}
	for i := range 3 {
		c := testCid(i)
		node.pins = append(node.pins, api.NodePin{Cid: c, Mode: api.ModeRecursive})
		if _, err := w.cluster.Pin(t.Context(), api.PinRequest{Cid: c, Options: factors(1, 1)}); err != nil {
			t.Fatal(err)
		}
	}
	w.restart(func(d *Deps) { d.Node = node })
	expect := func(when string, want api.Handover) {
		t.Helper()
		if got, err := w.cluster.HandOver(t.Context()); err != nil || got != want {
			t.Errorf("%s: handed over %+v (%v), want %+v", when, got, err, want)
		}
	}
	expect("while all are queued", api.Handover{Left: 3})
	w.tracker.set(testCid(0), api.StatusPinned)
	w.tracker.set(testCid(1), api.StatusPinned)
	w.tracker.mode = api.ModeDirect // their previous mode
	node.ours = []cid.Cid{testCid(1).Cid}
	expect("while less is kept", api.Handover{Left: 3})
	w.tracker.mode = api.ModeRecursive
	w.tracker.set(testCid(2), api.StatusPinning) // a direct pin becomes a recursive one
	node.ours = []cid.Cid{testCid(1).Cid, testCid(2).Cid}
	expect("when one is kept", api.Handover{Taken: 1, Left: 2})
	if len(node.pins) != 2 || slices.ContainsFunc(node.pins, func(pin api.NodePin) bool { return pin.Cid == testCid(1) }) {
		t.Errorf("left are %v", node.pins)
	}
}
