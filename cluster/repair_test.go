package cluster

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/leading"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/state"
)

// parallel is how many pins repair reallocates at once.
const parallel = 64

func TestRepair(t *testing.T) { testRepair(t, api.PeerDown) }

// A peer whose external node is down is repaired like a lost peer.
func TestRepairWithoutNode(t *testing.T) { testRepair(t, api.PeerNodeDown) }

// reportStored records pin.pinned for every pin, as the leader does once it is stored. Until then a pin gets no long grace.
func (w *world) reportStored() {
	w.t.Helper()
	cmd := state.SettlePinsCommand{Seen: w.state.Applied(), At: time.Now()}
	for pin, err := range w.state.AwaitedPins(api.EventID{}, w.state.LastEvent()) {
		if err != nil {
			w.t.Fatal(err)
		}
		cmd.Outcomes = append(cmd.Outcomes, state.PinOutcome{Accepted: pin.Accepted, Type: api.EventPinPinned})
	}
	if _, err := w.cluster.agreement.Propose(w.t.Context(), cmd); err != nil {
		w.t.Fatal(err)
	}
}

func testRepair(t *testing.T, lost api.PeerState) {
	synctest.Test(t, func(t *testing.T) {
		w := newFetchWorld(t, 3, 0, nil)
		now := time.Now()
		two := api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 2, UserAllocations: []peer.ID{testPeer(0), testPeer(1)}}
		loose := two
		loose.ReplicationFactorMin = 1
		for i, options := range []api.PinOptions{two, loose} {
			if _, err := w.cluster.Pin(t.Context(), pinRequest(testCid(i), options)); err != nil {
				t.Fatal(err)
			}
		}
		w.reportStored()
		w.down(1)
		w.setState(1, lost)
		r := w.cluster.duties.Mover()
		holders := func(i int) []peer.ID { return w.get(testCid(i)).Allocations }
		step := func(after time.Duration, wantTwo, wantLoose bool) {
			t.Helper()
			time.Sleep(after)
			w.repairRounds(r)
			if moved := !slices.Contains(holders(0), testPeer(1)); moved != wantTwo {
				t.Errorf("%s down: the pin below its minimum was moved: %v", time.Since(now), moved)
			}
			if moved := !slices.Contains(holders(1), testPeer(1)); moved != wantLoose {
				t.Errorf("%s down: the pin above its minimum was moved: %v", time.Since(now), moved)
			}
		}
		step(time.Second, false, false)
		step(2*time.Second, true, false)
		if got := w.cluster.Repairs(); got != (leading.RepairStats{LostPeers: 1, LostReplicas: 1, Moved: 1}) {
			t.Errorf("one pin of two was moved, and repair says %+v", got)
		}
		before := w.index
		step(5*time.Minute, true, false)
		if w.index != before {
			t.Error("a repaired peer was repaired again")
		}
		step(6*time.Minute, true, true)
		w.setState(1, api.PeerUp)
		step(time.Second, true, true)
		if w.cluster.Repairs().LostPeers != 0 {
			t.Error("a peer that is back is still remembered as lost")
		}
	})
}

// A pin that falls below its minimum after the first repair, through a higher minimum or an import,
// does not wait for the long grace period.
func TestRepairRescansLostPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFetchWorld(t, 4, 0, nil)
		w.have(1, factors(1, 2), 0, 1)
		w.reportStored()
		w.down(1)
		stop := w.lead()
		defer stop()
		time.Sleep(10 * time.Second)
		if held := w.get(testCid(1)).Allocations; !slices.Contains(held, testPeer(1)) {
			t.Fatalf("a pin that has its minimum was moved to %v", held)
		}
		if _, err := w.cluster.Pin(t.Context(), pinRequest(testCid(1), factors(2, 2))); err != nil {
			t.Fatal(err)
		}
		w.mustImport(importOf(2, 1, 1, testPeer(1)))
		time.Sleep(time.Minute)
		for i := 1; i <= 2; i++ {
			if n := w.completeCopies(i); n < i%2+1 {
				t.Errorf("pin %d has %d live copies, on %v", i, n, w.get(testCid(i)).Allocations)
			}
		}
	})
}

func TestRepairAfterRemovalAndTopUp(t *testing.T) {
	w := newFetchWorld(t, 3, 0, nil)
	last := w.members[2]
	w.members = w.members[:2]
	for i := range 20 {
		if _, err := w.cluster.Pin(t.Context(), pinRequest(testCid(i), api.PinOptions{ReplicationFactorMin: 1, ReplicationFactorMax: 3})); err != nil {
			t.Fatal(err)
		}
	}
	r := w.cluster.duties.Mover()
	r.Round(t.Context())
	w.members = append(w.members, last)
	r.Round(t.Context())
	for i := range 20 {
		if got := w.get(testCid(i)).Allocations; len(got) != 3 {
			t.Fatalf("not topped up: %v", got)
		}
	}
	if err := w.cluster.RemovePeer(t.Context(), api.RemoveRequest{Peer: testPeer(1)}); err != nil {
		t.Fatal(err)
	}
	r.Round(t.Context())
	for i := range 20 {
		if got := w.get(testCid(i)).Allocations; slices.Contains(got, testPeer(1)) {
			t.Fatalf("still on the removed peer: %v", got)
		}
	}
}

// A pin written while a peer was away is topped up, although the number of peers has not grown.
func TestPeriodicTopUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3, nil)
		r := w.cluster.duties.Mover()
		r.Round(t.Context())
		w.setState(2, api.PeerDown)
		if _, err := w.cluster.Pin(t.Context(), pinRequest(testCid(1), api.PinOptions{ReplicationFactorMin: 1, ReplicationFactorMax: 3})); err != nil {
			t.Fatal(err)
		}
		if got := w.get(testCid(1)).Allocations; len(got) != 2 {
			t.Fatalf("allocated to %v", got)
		}
		w.setState(2, api.PeerUp)
		time.Sleep(16 * time.Second)
		r.Round(t.Context())
		if got := w.get(testCid(1)).Allocations; len(got) != 3 {
			t.Fatalf("not topped up: %v", got)
		}
	})
}

// Pins move at the configured rate, and a returning peer keeps those not yet moved.
func TestRepairEndsWhenThePeerReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFetchWorld(t, 3, 0, func(c *Config) { c.RepairRate = 100 })
		const pins = 1000
		options := api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 2, UserAllocations: []peer.ID{testPeer(0), testPeer(1)}}
		for i := range pins {
			if _, err := w.cluster.Pin(t.Context(), pinRequest(testCid(i), options)); err != nil {
				t.Fatal(err)
			}
		}
		moved := func() (n int) {
			for i := range pins {
				if !slices.Contains(w.get(testCid(i)).Allocations, testPeer(1)) {
					n++
				}
			}
			return n
		}
		w.down(1)
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		r := w.cluster.duties.Mover()
		running.Go(func() { r.Run(ctx) })
		time.Sleep(w.cfg.withDefaults().Limits.Current().BelowMinGrace + 3*time.Second)
		synctest.Wait()
		before := moved()
		if before < 100 || before > parallel+300 {
			t.Errorf("%d of %d pins were moved in some 3 s at 100 in a second", before, pins)
		}
		w.setState(1, api.PeerUp)
		time.Sleep(10 * time.Minute)
		synctest.Wait()
		if after := moved(); after > before+100 {
			t.Errorf("%d pins were moved when the peer came back, and %d after that", before, after-before)
		}
		cancel()
		running.Wait()
	})
}

// The pins of all lost peers form one queue, fewest live replicas first.
func TestRepairBeginsWithTheFewestReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 5, nil)
		holders := [][]peer.ID{{testPeer(0), testPeer(1), testPeer(3)}, {testPeer(0), testPeer(1), testPeer(2)}}
		const each = 200
		for i := range 2 * each {
			options := api.PinOptions{ReplicationFactorMin: 3, ReplicationFactorMax: 3, UserAllocations: holders[i%2]}
			if _, err := w.cluster.Pin(t.Context(), pinRequest(testCid(i), options)); err != nil {
				t.Fatal(err)
			}
		}
		w.view[3].Report.FreeBytes = 1 << 40
		for _, i := range []int{1, 2} {
			w.down(i)
		}
		time.Sleep(w.cfg.withDefaults().Limits.Current().BelowMinGrace)
		begun := w.index
		w.cluster.duties.Mover().Round(t.Context())
		var two, one []uint64 // revisions, by how many replicas were live
		for i := range 2 * each {
			pin := w.get(testCid(i))
			switch {
			case pin.Revision <= begun:
				if i%2 == 0 {
					t.Fatalf("pin %d with two live replicas of three was not moved", i)
				}
			case i%2 == 0:
				two = append(two, pin.Revision)
			default:
				one = append(one, pin.Revision)
			}
		}
		if len(one) != each || slices.Max(one) >= slices.Min(two)+parallel {
			t.Errorf("%d pins with one live replica were moved at %d to %d, %d with two at %d to %d",
				len(one), slices.Min(one), slices.Max(one), len(two), slices.Min(two), slices.Max(two))
		}
	})
}

// A second loss during a repair takes effect at once.
func TestRepairSeesAnotherLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 4, func(c *Config) { c.RepairRate = 10 })
		for i := range 1000 {
			options := api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 2, UserAllocations: []peer.ID{testPeer(0), testPeer(1)}}
			if i >= 900 {
				options.ReplicationFactorMin, options.ReplicationFactorMax = 1, 1
				options.UserAllocations = []peer.ID{testPeer(2)}
			}
			if _, err := w.cluster.Pin(t.Context(), pinRequest(testCid(i), options)); err != nil {
				t.Fatal(err)
			}
		}
		w.down(1)
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		r := w.cluster.duties.Mover()
		running.Go(func() { r.Run(ctx) })
		time.Sleep(10 * time.Second)
		w.down(2)
		time.Sleep(20 * time.Second)
		synctest.Wait()
		moved := 0
		for i := 900; i < 1000; i++ {
			if len(w.get(testCid(i)).Allocations) > 1 { // beside the lost one, which may have the last copy
				moved++
			}
		}
		if moved < 100 {
			t.Errorf("%d of 100 pins whose only replica was lost were placed anew within 18 s at 10 in a second", moved)
		}
		cancel()
		running.Wait()
	})
}

// An alert lasts while pins are below their minimum for lack of peers, including pins that never reached
// it.
func TestShortageAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3, nil)
		for i := range 3 {
			if _, err := w.cluster.Pin(t.Context(), pinRequest(testCid(i), api.PinOptions{ReplicationFactorMin: 1 + i, ReplicationFactorMax: 3})); err != nil {
				t.Fatal(err)
			}
		}
		r := w.cluster.duties.Mover()
		expect := func(when, text string) {
			t.Helper()
			r.Round(t.Context())
			alerts := slices.DeleteFunc(w.cluster.Alerts(), func(a api.Alert) bool { return a.Name != api.AlertReplicas })
			if (text == "") != (len(alerts) == 0) || text != "" && !strings.Contains(alerts[0].Message, text) {
				t.Errorf("%s: %+v, want %q", when, alerts, text)
			}
			for _, a := range alerts {
				if a.Count == 0 || len(a.Cids.All()) != 1 || a.Remedy == "" || strings.Contains(a.Detail, "Lower the") {
					t.Errorf("%s: the fields are %+v", when, a)
				}
			}
		}
		expect("all are up", "")
		w.down(2)
		time.Sleep(3 * time.Second)
		expect("one is down", "can take: 1.")
		w.down(1)
		time.Sleep(time.Minute)
		expect("two are down", "can take: 2.")
		w.setState(1, api.PeerUp)
		w.setState(2, api.PeerUp)
		expect("all are back", "")
	})
}

// A partly repaired pin that is still below its minimum keeps the alert.
func TestShortageAlertAfterPartialRepair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 5, nil)
		holders := []peer.ID{testPeer(0), testPeer(1), testPeer(2), testPeer(3)}
		if _, err := w.cluster.Pin(t.Context(), pinRequest(testCid(0), api.PinOptions{ReplicationFactorMin: 4, ReplicationFactorMax: 4, UserAllocations: holders})); err != nil {
			t.Fatal(err)
		}
		r := w.cluster.duties.Mover()
		r.Round(t.Context())
		w.down(2)
		w.down(3)
		time.Sleep(w.cfg.withDefaults().Limits.Current().BelowMinGrace)
		for range 30 {
			r.Round(t.Context())
			if !slices.ContainsFunc(w.cluster.Alerts(), func(a api.Alert) bool { return a.Name == api.AlertReplicas }) {
				t.Fatalf("three of four copies are live, on %v, and nobody is told", w.get(testCid(0)).Allocations)
			}
			time.Sleep(time.Second)
		}
		if !w.get(testCid(0)).AllocatedTo(testPeer(4)) {
			t.Error("the copy that can be made is not made")
		}
	})
}

// Losing a peer with thousands of pins costs two log entries for each of them, to add and to release a holder,
// and none for other pins.
func TestLossOfManyPins(t *testing.T) {
	slow.Test(t)
	synctest.Test(t, func(t *testing.T) {
		const pins, batch = 1800, 600
		f := newFetchWorld(t, 4, 0, func(c *Config) { c.RepairRate = 1000 })
		commands := make([][]byte, 0, batch)
		for i := range pins {
			pin := api.Pin{Cid: testCid(i), Type: api.TypeData, PinOptions: factors(2, 2), Allocations: []peer.ID{testPeer(i % 3), testPeer(3)}}
			if i%3 == 0 {
				pin.Allocations[1] = testPeer(2)
			}
			pin.Mode = api.ModeRecursive
			if commands = append(commands, state.PinCommand{Pin: pin, At: time.Now()}.Encode()); len(commands) == batch {
				f.index++
				if _, err := f.state.Apply(f.index, commands); err != nil {
					t.Fatal(err)
				}
				commands = commands[:0]
			}
		}
		lost := f.state.Stats().Peers[testPeer(3)]
		f.down(3)
		before := f.state.Applied()
		defer f.lead()()
		for begun := time.Now(); f.state.Stats().Peers[testPeer(3)] > 0; time.Sleep(time.Second) {
			if time.Since(begun) > 5*time.Minute {
				t.Fatalf("%d of %d pins are left", f.state.Stats().Peers[testPeer(3)], lost)
			}
		}
		time.Sleep(10 * time.Minute)
		if entries := f.state.Applied() - before; entries != 2*lost || lost != 2*pins/3 {
			t.Errorf("%d entries of the log for %d lost pins", entries, lost)
		}
	})
}
