package cluster

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// makeUnfetchable makes every holder fail to find some pins. As in a real tracker, a change of such
// a pin queues it again, and a long queue keeps it there.
func (f *fetchWorld) makeUnfetchable(pins ...int) {
	revisions := map[api.Cid]uint64{}
	for _, i := range pins {
		revisions[testCid(i)] = f.get(testCid(i)).Revision
	}
	for i := range f.members {
		id, tracker := testPeer(i), f.tracker
		if i > 0 {
			tracker = f.others[id]
		}
		tracker.statusOf = func(c api.Cid) (api.PinInfoShort, bool) {
			short, known := f.statusOf(id, c)
			if revision, dead := revisions[c]; known && dead {
				short = api.PinInfoShort{Status: api.StatusPinning, Reason: api.ReasonNoProviders}
				if f.get(c).Revision != revision {
					short.Status = api.StatusPinQueued
				}
			}
			return short, known
		}
	}
}

// run runs the background work of a member until the function that it returns is called.
func (f *fetchWorld) run() (stop func()) {
	ctx, cancel := context.WithCancel(f.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := f.cluster.Run(ctx); err != nil {
			f.t.Error(err)
		}
	})
	return func() { cancel(); running.Wait() }
}

// The voter that remembers this need not have been the leader when the holder died.
func TestNeverFetchedIsNoLastCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 4, 0, nil)
		f.have(1, factors(1, 1), 1)
		f.have(2, factors(1, 2), 1, 2)
		f.have(3, factors(1, 1), 1) // a real last copy
		f.have(4, factors(1, 1), 1) // added just before the holder dies
		f.makeUnfetchable(1, 2, 4)
		defer f.run()()
		synctest.Wait()
		f.setLeader(testPeer(1))
		time.Sleep(7 * time.Second)
		f.down(1)
		f.setLeader(testPeer(0))
		f.have(4, factors(1, 1), 1)
		time.Sleep(time.Minute)
		text := f.lastCopies()
		for i, last := range map[int]bool{1: false, 2: false, 3: true, 4: true} {
			if strings.Contains(text, testCid(i).String()) != last {
				t.Errorf("pin %d, a last copy: %t; the alert is %q", i, last, text)
			}
		}
		for _, i := range []int{3, 4} {
			if _, err := f.cluster.Unpin(t.Context(), api.UnpinRequest{Cid: testCid(i)}); err != nil {
				t.Fatal(err)
			}
		}
		if err := f.cluster.RemovePeer(t.Context(), api.RemoveRequest{Peer: testPeer(1)}); err != nil {
			t.Error(err)
		}
	})
}

func TestNeverFetchedDelaysNoDrainOrRemoval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 5, 0, nil)
		f.have(1, factors(1, 2), 1, 2)
		f.have(2, factors(1, 1), 3)
		f.makeUnfetchable(1, 2)
		defer f.run()()
		defer f.lead()()
		time.Sleep(7 * time.Second)
		if err := f.cluster.RemovePeer(t.Context(), api.RemoveRequest{Peer: testPeer(3)}); err != nil {
			t.Error(err)
		}
		f.drain(api.DrainRequest{Peer: testPeer(1), Begin: true})
		time.Sleep(10 * time.Second)
		if drain := f.drain(api.DrainRequest{Peer: testPeer(1)}); !drain.Done || len(f.get(testCid(1)).Allocations) != 2 {
			t.Errorf("%+v; the pin is on %v", drain, f.get(testCid(1)).Allocations)
		}
	})
}

func TestStuckAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 3, 0, nil)
		f.have(1, factors(1, 2), 1, 2)
		f.have(2, factors(1, 2), 1, 2)
		f.makeUnfetchable(1)
		defer f.lead()()
		after := func(wait time.Duration) string {
			time.Sleep(wait)
			for _, alert := range f.cluster.Alerts() {
				if alert.Name == "stuck" {
					return alert.Message
				}
			}
			return ""
		}
		if text := after(40 * time.Second); text != "" {
			t.Errorf("too early: %s", text)
		}
		if text := after(40 * time.Second); !strings.Contains(text, ": 1 ("+testCid(1).String()+")") {
			t.Errorf("the alert is %q", text)
		}
		if _, err := f.cluster.Unpin(t.Context(), api.UnpinRequest{Cid: testCid(1)}); err != nil {
			t.Fatal(err)
		}
		if text := after(20 * time.Second); text != "" {
			t.Errorf("after the unpin: %s", text)
		}
	})
}

func TestStuckFilter(t *testing.T) {
	f := newFetchWorld(t, 5, time.Hour, nil)
	f.have(1, factors(1, 2), 0, 1) // no peer has it
	f.have(2, factors(1, 1), 2)    // its holder is down
	f.have(3, factors(1, 1), 3)    // its holder was removed, as by a quorum recovery
	f.have(4, factors(1, 2), 1, 2) // one complete copy is left
	f.have(5, factors(1, 1), 4)    // being fetched
	f.have(6, factors(1, 2), 3, 4) // its holder was removed, and the replacement has no block
	clear(f.since[testPeer(4)])
	f.makeUnfetchable(1)
	f.down(2)
	if err := f.cluster.RemovePeer(t.Context(), api.RemoveRequest{Peer: testPeer(3), Force: true}); err != nil {
		t.Fatal(err)
	}
	list := func(filter string, q api.StatusQuery) (pins []int, err error) {
		if q.Filter, err = api.ParseTrackerStatus(filter); err != nil {
			t.Fatal(err)
		}
		for info, err := range f.cluster.StatusAll(t.Context(), q) {
			if err != nil {
				return nil, err
			}
			for i := 1; i <= 6; i++ {
				if info.Cid == testCid(i) {
					pins = append(pins, i)
				}
			}
			if filter == "stuck" && len(info.PeerMap) != len(info.Allocations) {
				t.Errorf("%s on %v has the statuses %v", info.Cid, info.Allocations, info.PeerMap)
			}
		}
		slices.Sort(pins)
		return pins, nil
	}
	for filter, want := range map[string][]int{"stuck": {1, 2, 3, 6}, "stuck,pinned": {1, 2, 3, 4, 6}} {
		if got, err := list(filter, api.StatusQuery{}); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %v, %v; want %v", filter, got, err, want)
		}
	}
	if got, err := list("stuck", api.StatusQuery{Cids: []api.Cid{testCid(3), testCid(4), testCid(9)}}); err != nil || !slices.Equal(got, []int{3}) {
		t.Errorf("of some CIDs: %v, %v", got, err)
	}
	if got, err := list("stuck", api.StatusQuery{Limit: 2}); err != nil || len(got) != 2 {
		t.Errorf("with a limit: %v, %v", got, err)
	}
	if _, err := list("stuck", api.StatusQuery{Local: true}); !errors.Is(err, api.ErrInvalid) {
		t.Errorf("local: %v", err)
	}
}
