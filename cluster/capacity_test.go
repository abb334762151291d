package cluster

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A pin above a peer's size limit moves to a peer that accepts it, not to one with the same limit.
// Its other holders keep it whatever their limits.
func TestDeclinedPinMovesToPeerWithHigherLimit(t *testing.T) {
	w := newWorld(t, 5, nil)
	made, err := w.cluster.Pin(t.Context(), pinRequest(testCid(1), api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 2}))
	if err != nil {
		t.Fatal(err)
	}
	from, stays := made.Pin.Allocations[0], made.Pin.Allocations[1]
	var takes []peer.ID // without a limit
	for i := range w.view {
		switch id := w.view[i].Report.Peer; {
		case id == from || id == stays || len(takes) == 1:
			w.view[i].Report.PinMost = 1000
		default:
			takes = append(takes, id)
		}
	}
	decline := func(who peer.ID) []peer.ID {
		t.Helper()
		if err := w.cluster.Decline(t.Context(), api.DeclineRequest{Cid: testCid(1), Peer: who, Reason: "too large", Bytes: 1000}); err != nil {
			t.Log(err)
		}
		return w.get(testCid(1)).Allocations
	}
	if got := decline(from); len(got) != 2 || !slices.Contains(got, stays) || !slices.Contains(got, takes[0]) {
		t.Fatalf("%v and %v became %v, want %v", from, stays, got, takes)
	}
	// No other peer accepts it now, so it stays.
	if got := decline(stays); len(got) != 2 || !slices.Contains(got, stays) {
		t.Errorf("it went to %v", got)
	}
}

// No kind of move sends a pin of known size to a peer whose size limit it exceeds.
func TestMovesRespectSizeLimits(t *testing.T) {
	for name, begin := range map[string]func(*fetchWorld){
		"drain": func(f *fetchWorld) { f.drain(api.DrainRequest{Peer: testPeer(1), Begin: true}) },
		"loss":  func(f *fetchWorld) { f.down(1) },
		"more replicas": func(f *fetchWorld) {
			for i := range 20 {
				if _, err := f.cluster.Pin(f.t.Context(), pinRequest(testCid(i), factors(2, 3))); err != nil {
					t.Error(err)
				}
			}
		},
		"wishes": func(f *fetchWorld) {
			f.tag("ssd", "hdd", "ssd", "ssd")
			for i := range 20 {
				if _, err := f.cluster.Pin(f.t.Context(), pinRequest(testCid(i), api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 2, Require: []string{"disk=ssd"}})); err != nil {
					t.Error(err)
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFetchWorld(t, 4, 3*time.Second, nil)
				for i := range 20 {
					f.have(i, factors(2, 2), 0, 1)
				}
				f.change(2, func(view *api.PeerView) { view.Report.PinMost, view.Report.FreeBytes = 999, 1<<40 })
				begin(f)
				stop := f.lead()
				defer stop()
				for range 60 {
					for i := range 20 {
						if got := f.get(testCid(i)); got.AllocatedTo(testPeer(2)) {
							t.Fatalf("pin %d went to a peer that does not fetch it", i)
						}
					}
					time.Sleep(time.Second)
				}
				for i := range 20 {
					if got := f.get(testCid(i)); !got.AllocatedTo(testPeer(3)) {
						t.Fatalf("pin %d is on %v", i, got.Allocations)
					}
				}
				e, err := f.cluster.Explain(t.Context(), testCid(0))
				if err != nil || !slices.ContainsFunc(e.Peers, func(p api.PeerReason) bool {
					return p.Peer == testPeer(2) && strings.Contains(p.Why, "exceeds its size limit of 999 B")
				}) {
					t.Errorf("explained as %+v, %v", e, err)
				}
			})
		})
	}
}

// A pin gets the replicas that are possible, even if they are fewer than it needs.
func TestSomeCopiesAreBetterThanNone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 5, 3*time.Second, nil)
		f.have(0, factors(3, 3), 0, 1, 2)
		f.change(4, func(view *api.PeerView) { view.Report.PinMost = 999 })
		f.down(1)
		f.down(2)
		stop := f.lead()
		defer stop()
		time.Sleep(time.Minute)
		got := f.get(testCid(0))
		for i, want := range []bool{true, true, true, true, false} { // the absent peer may have the last copy
			if got.AllocatedTo(testPeer(i)) != want {
				t.Errorf("peer %d: %v; all: %v", i, !want, got.Allocations)
			}
		}
	})
}

// No kind of move sends a replica of known size to a peer where it does not fit.
func TestPinsGoWhereTheyFit(t *testing.T) {
	for name, begin := range map[string]func(*fetchWorld){
		"drain": func(f *fetchWorld) { f.drain(api.DrainRequest{Peer: testPeer(1), Begin: true}) },
		"loss":  func(f *fetchWorld) { f.down(1) },
		"more replicas": func(f *fetchWorld) {
			for i := range 20 {
				if _, err := f.cluster.Pin(f.t.Context(), pinRequest(testCid(i), factors(2, 3))); err != nil {
					t.Error(err)
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFetchWorld(t, 4, 3*time.Second, nil)
				for i := range 20 {
					f.have(i, factors(2, 2), 0, 1)
				}
				f.change(0, func(view *api.PeerView) { view.Report.RepoBytes = 20_000 })
				f.change(2, func(view *api.PeerView) { view.Report.FreeBytes = 999 })
				begin(f)
				stop := f.lead()
				defer stop()
				time.Sleep(time.Minute)
				for i := range 20 {
					if got := f.get(testCid(i)); got.AllocatedTo(testPeer(2)) || !got.AllocatedTo(testPeer(3)) {
						t.Fatalf("pin %d is on %v", i, got.Allocations)
					}
				}
			})
		})
	}
}

// A pin that fills a disk moves only to a peer with more free space, and its holders learn how much
// there is. It moves as soon as a peer has enough.
func TestDeclinedPinMovesToMoreFreeSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 5, nil)
		free := func(i int, bytes uint64) { w.view[i].Report.FreeBytes = bytes << 30 }
		for i, bytes := range []uint64{500, 500, 600, 600, 1000} {
			free(i, bytes)
		}
		options := factors(1, 1)
		options.UserAllocations = []peer.ID{testPeer(0)}
		if _, err := w.cluster.Pin(t.Context(), pinRequest(testCid(1), options)); err != nil {
			t.Fatal(err)
		}
		decline := func(who int, had uint64, want int, text string) {
			t.Helper()
			err := w.cluster.Decline(t.Context(), api.DeclineRequest{Cid: testCid(1), Peer: testPeer(who), Reason: "full", Bytes: had << 30})
			if got := w.get(testCid(1)).Allocations; !slices.Equal(got, []peer.ID{testPeer(want)}) {
				t.Errorf("it went to %v, want %v", got, testPeer(want))
			}
			if text != "" && (api.CodeOf(err) != api.CodeNoSpace || !strings.Contains(err.Error(), text)) || text == "" && err != nil {
				t.Errorf("told %v, want %q", err, text)
			}
		}
		decline(0, 500, 4, "")
		time.Sleep(time.Hour) // the declining peer is forgotten, but not the size
		decline(4, 1000, 4, "more than 1000 GiB (needs at least 1.2 TiB free); the emptiest other peer has 600 GiB free")
		free(2, 1200)
		decline(4, 1000, 4, "the emptiest other peer has 1.2 TiB free")
		free(2, 1300)
		decline(4, 1000, 2, "")
	})
}

// A pin that wants two replicas gets one if only one peer has the space.
func TestOneCopyIfOnlyOnePeerHasSpace(t *testing.T) {
	w := newWorld(t, 4, nil)
	w.view[3].Report.FreeBytes = 1 << 40
	options := factors(2, 2)
	options.UserAllocations = []peer.ID{testPeer(0), testPeer(1)}
	if _, err := w.cluster.Pin(t.Context(), pinRequest(testCid(1), options)); err != nil {
		t.Fatal(err)
	}
	for i := range 2 {
		if err := w.cluster.Decline(t.Context(), api.DeclineRequest{Cid: testCid(1), Peer: testPeer(i), Reason: "full", Bytes: 1 << 30}); err != nil && api.CodeOf(err) != api.CodeNoSpace {
			t.Error(err)
		}
	}
	if got := w.get(testCid(1)); len(got.Allocations) != 2 || !got.AllocatedTo(testPeer(3)) {
		t.Errorf("it is on %v", got.Allocations)
	}
}

// As a last resort a pin goes to a peer whose GC may free enough space, but only once.
func TestGarbageIsTriedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3, nil)
		for i := range w.view {
			r := &w.view[i].Report
			r.FreeBytes, r.RepoBytes, r.Held = 100, 900, &api.Held{First: api.Amount{Bytes: 900}}
		}
		w.view[2].Report.Held = &api.Held{}
		options := factors(1, 1)
		options.UserAllocations = []peer.ID{testPeer(0)}
		if _, err := w.cluster.Pin(t.Context(), pinRequest(testCid(1), options)); err != nil {
			t.Fatal(err)
		}
		for _, step := range []struct{ from, to int }{{0, 2}, {2, 2}, {2, 2}} {
			_ = w.cluster.Decline(t.Context(), api.DeclineRequest{Cid: testCid(1), Peer: testPeer(step.from), Reason: "full", Bytes: 200})
			if got := w.get(testCid(1)).Allocations; !slices.Equal(got, []peer.ID{testPeer(step.to)}) {
				t.Fatalf("%+v: it is on %v", step, got)
			}
			time.Sleep(time.Hour)
		}
		w.view[0].Report.Held = &api.Held{} // it has declined it before
		_ = w.cluster.Decline(t.Context(), api.DeclineRequest{Cid: testCid(1), Peer: testPeer(2), Reason: "full", Bytes: 200})
		if got := w.get(testCid(1)).Allocations; !slices.Equal(got, []peer.ID{testPeer(2)}) {
			t.Fatalf("it went back to %v", got)
		}
	})
}

// A peer that declined a pin but has completed it since keeps it, although its disk is full.
func TestCompletedPinStaysAfterDecline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 4, 0, nil)
		f.have(1, factors(2, 2), 0, 1)
		free := func(i int, bytes uint64) { f.change(i, func(view *api.PeerView) { view.Report.FreeBytes = bytes }) }
		decline := func(who int) {
			_ = f.cluster.Decline(t.Context(), api.DeclineRequest{Cid: testCid(1), Peer: testPeer(who), Reason: "full", Bytes: 900})
		}
		for i := range 4 {
			free(i, 10)
		}
		decline(1)
		time.Sleep(time.Hour)
		free(3, 1<<30)
		decline(0)
		if got := f.get(testCid(1)); !got.AllocatedTo(testPeer(1)) || !got.AllocatedTo(testPeer(3)) {
			t.Errorf("it is on %v", got.Allocations)
		}
	})
}

// Bytes that a peer has yet to fetch do not count as free space.
func TestPendingBytesReduceFreeSpace(t *testing.T) {
	w := newWorld(t, 4, nil)
	for i := range w.view {
		w.view[i].Report.FreeBytes, w.view[i].Report.RepoBytes = 200<<30, 10<<30
	}
	w.view[1].Report.PinQueue, w.view[2].Report.PinQueue = 1000, 1000
	for i := range 60 {
		options := factors(1, 1)
		options.UserAllocations = []peer.ID{testPeer(0)}
		if _, err := w.cluster.Pin(t.Context(), pinRequest(testCid(i), options)); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 60 {
		if err := w.cluster.Decline(t.Context(), api.DeclineRequest{Cid: testCid(i), Peer: testPeer(0), Reason: "full", Bytes: 10 << 30}); err != nil {
			t.Error(err)
		}
		if got := w.get(testCid(i)).Allocations; !slices.Equal(got, []peer.ID{testPeer(3)}) {
			t.Errorf("pin %d went to %v", i, got)
		}
	}
}

// A pin that takes more disk space than its size does not return to a peer that declined it until
// that has much more free space.
func TestDeclinedPinDoesNotReturn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2, nil)
		free := func(i int, bytes uint64) { w.view[i].Report.FreeBytes = bytes << 30 }
		options := factors(1, 1)
		options.UserAllocations = []peer.ID{testPeer(0)}
		if _, err := w.cluster.Pin(t.Context(), pinRequest(testCid(1), options)); err != nil {
			t.Fatal(err)
		}
		moves, on := 0, 0
		for range 20 { // the holder fills its disk with 60 of it, and the other peer runs GC
			free(on, 1)
			free(1-on, 100)
			_ = w.cluster.Decline(t.Context(), api.DeclineRequest{Cid: testCid(1), Peer: testPeer(on), Reason: "full", Bytes: 60 << 30})
			if !w.get(testCid(1)).AllocatedTo(testPeer(on)) {
				moves, on = moves+1, 1-on
			}
			time.Sleep(time.Hour)
		}
		if moves > 2 {
			t.Errorf("it moved %d times", moves)
		}
		free(1-on, 130)
		if _ = w.cluster.Decline(t.Context(), api.DeclineRequest{Cid: testCid(1), Peer: testPeer(on), Reason: "full", Bytes: 60 << 30}); w.get(testCid(1)).AllocatedTo(testPeer(on)) {
			t.Error("it did not go where there is much more room by now")
		}
	})
}

// A peer that the user names gets a pin even if it seems not to fit: it may have most of the blocks.
func TestUserAllocationOverridesFreeSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 3, 0, nil)
		f.have(1, factors(1, 1), 1)
		f.change(0, func(view *api.PeerView) { view.Report.FreeBytes = 10 })
		options := factors(2, 2)
		options.UserAllocations = []peer.ID{testPeer(0)}
		if _, err := f.cluster.Pin(t.Context(), pinRequest(testCid(1), options)); err != nil {
			t.Fatal(err)
		}
		if got := f.get(testCid(1)); !got.AllocatedTo(testPeer(0)) {
			t.Errorf("it is on %v", got.Allocations)
		}
	})
}

// During a bulk write the peers' pending bytes are unknown. Pins that lose a holder are still repaired.
func TestRepairDuringBulkWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFetchWorld(t, 4, 0, nil)
		for i := range w.view {
			tracker := w.tracker
			if i > 0 {
				tracker = w.others[testPeer(i)]
			}
			tell := tracker.statusOf
			tracker.statusOf = func(c api.Cid) (api.PinInfoShort, bool) {
				short, known := tell(c)
				short.Bytes = 100 << 20
				return short, known
			}
			w.view[i].Report.RepoBytes, w.view[i].Report.PinQueue = 1<<40, 100_000
		}
		options := factors(2, 2)
		options.UserAllocations = []peer.ID{testPeer(0), testPeer(1)}
		if _, err := w.cluster.Pin(t.Context(), pinRequest(testCid(1), options)); err != nil {
			t.Fatal(err)
		}
		w.down(1)
		r := w.cluster.duties.Mover()
		for range 3 {
			time.Sleep(2 * time.Second)
			r.Round(t.Context())
		}
		if pin := w.get(testCid(1)); !pin.AllocatedTo(testPeer(2)) && !pin.AllocatedTo(testPeer(3)) {
			t.Errorf("the pin has no new holder, but %v", pin.Allocations)
		}
	})
}
