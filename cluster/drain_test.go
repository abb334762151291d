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

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/state"
)

// fetchWorld is a world whose peers take time to fetch each pin.
type fetchWorld struct {
	*world
	takes time.Duration
	size  uint64 // of every pin

	mu          sync.Mutex
	since       map[peer.ID]map[string]time.Time // when a peer's status for an allocated pin was first queried
	unfetchable map[string]bool                  // pins that no peer can fetch
}

// newFetchWorld returns a cluster of n peers at the newest command version.
func newFetchWorld(t *testing.T, n int, takes time.Duration, change func(*Config)) *fetchWorld {
	t.Helper()
	f := &fetchWorld{world: newWorld(t, n, change), takes: takes, size: 1000, since: map[peer.ID]map[string]time.Time{}, unfetchable: map[string]bool{}}
	for i := range n {
		id := testPeer(i)
		tracker := f.tracker
		if i > 0 {
			tracker = f.others[id]
		}
		tracker.statusOf = func(c api.Cid) (api.PinInfoShort, bool) { return f.statusOf(id, c) }
		tracker.held = func() (held []api.Cid) {
			for pin, err := range f.state.Select(t.Context(), api.PinFilter{Peer: id}) {
				if err != nil {
					t.Error(err)
				}
				held = append(held, pin.Cid)
			}
			return held
		}
		f.propose(state.PutMemberCommand{Member: api.Member{ID: id, CommandVersion: f.state.Known()}}.Encode())
	}
	f.cluster.agreement.RaiseVersion(t.Context())
	return f
}

func (f *fetchWorld) statusOf(id peer.ID, c api.Cid) (api.PinInfoShort, bool) {
	pin := f.get(c)
	f.mu.Lock()
	defer f.mu.Unlock()
	if pin.Revision == 0 || !pin.AllocatedTo(id) {
		return api.PinInfoShort{}, false
	}
	if f.since[id] == nil {
		f.since[id] = map[string]time.Time{}
	}
	begun, known := f.since[id][c.KeyString()]
	if !known {
		begun = time.Now()
		f.since[id][c.KeyString()] = begun
	}
	switch {
	case f.unfetchable[c.KeyString()]:
		return api.PinInfoShort{Status: api.StatusPinError, Error: "not found"}, true
	case time.Since(begun) >= f.takes:
		return api.PinInfoShort{Status: api.StatusPinned, Bytes: f.size}, true
	}
	return api.PinInfoShort{Status: api.StatusPinning}, true
}

// have creates a pin that is already complete on its holders.
func (f *fetchWorld) have(i int, options api.PinOptions, holders ...int) {
	f.t.Helper()
	for _, holder := range holders {
		options.Prefer = append(options.Prefer, testPeer(holder))
	}
	result, err := f.cluster.Pin(f.t.Context(), pinRequest(testCid(i), options))
	if err != nil {
		f.t.Fatal(err)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for j := range f.members {
		if id := testPeer(j); result.Pin.AllocatedTo(id) {
			if f.since[id] == nil {
				f.since[id] = map[string]time.Time{}
			}
			f.since[id][testCid(i).KeyString()] = time.Time{}
		}
	}
}

// completeCopies counts the holders that have a complete copy of a pin.
func (f *fetchWorld) completeCopies(i int) int {
	n := 0
	for _, holder := range f.get(testCid(i)).Allocations {
		if short, _ := f.statusOf(holder, testCid(i)); short.Status == api.StatusPinned {
			n++
		}
	}
	return n
}

func (f *fetchWorld) drain(req api.DrainRequest) api.Drain {
	f.t.Helper()
	drain, err := f.cluster.Drain(f.t.Context(), req)
	if err != nil {
		f.t.Fatal(err)
	}
	return drain
}

// lead runs the mover until stop is called.
func (f *fetchWorld) lead() (stop func()) {
	ctx, cancel := context.WithCancel(f.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		f.cluster.duties.Lead(ctx)
	})
	return func() { cancel(); running.Wait() }
}

func factors(lo, hi int) api.PinOptions {
	return api.PinOptions{ReplicationFactorMin: lo, ReplicationFactorMax: hi}
}

// A draining peer keeps each pin until others have it, gets no new pins, and is done when nothing
// depends on it. A new leader resumes the drain.
func TestDrain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 4, 3*time.Second, func(c *Config) { c.RepairRate = 100 })
		const pins = 600
		want := make([]int, pins)
		for i := range pins {
			switch i % 4 {
			case 0:
				f.have(i, factors(1, 1), 1)
			case 1:
				f.have(i, factors(1, 2), 1, 2)
			case 2:
				f.have(i, factors(2, 3), 0, 1, 3)
			case 3:
				f.have(i, factors(-1, -1))
			}
			want[i] = min(f.completeCopies(i), 3)
		}
		drained := testPeer(1)
		if got := f.drain(api.DrainRequest{Peer: drained, Begin: true}); !got.Draining || got.Done || got.PinsLeft != pins*3/4 {
			t.Errorf("begun: %+v", got)
		}
		stop := f.lead()
		for second := 0; !f.drain(api.DrainRequest{Peer: drained}).Done; second++ {
			if second > 60 {
				t.Fatalf("after a minute: %+v", f.drain(api.DrainRequest{Peer: drained}))
			}
			if second == 3 {
				stop()
				stop = f.lead()
			}
			time.Sleep(time.Second)
			for i := range pins {
				if got := f.completeCopies(i); got < want[i] {
					t.Fatalf("after %d s pin %d has %d copies of %d", second, i, got, want[i])
				}
			}
		}
		// A new everywhere pin, of which the draining peer may have the only copy.
		late := testCid(pins + 100)
		if _, err := f.cluster.Pin(t.Context(), pinRequest(late, factors(-1, -1))); err != nil {
			t.Fatal(err)
		}
		if got := f.drain(api.DrainRequest{Peer: drained}); got.Done {
			t.Errorf("right after a pin for every peer: %+v", got)
		}
		time.Sleep(time.Minute)
		if got := f.drain(api.DrainRequest{Peer: drained}); !got.Done {
			t.Errorf("a minute after a pin for every peer: %+v", got)
		}
		stop()
		for i := range pins {
			pin := f.get(testCid(i))
			if !pin.IsEverywhere() && (pin.AllocatedTo(drained) || len(pin.Allocations) != pin.ReplicationFactorMax) {
				t.Errorf("pin %d is on %v in the end", i, pin.Allocations)
			}
		}
		e, err := f.cluster.Explain(t.Context(), testCid(0))
		if err != nil || len(e.Former) != 1 || e.Former[0].Peer != drained || e.Former[0].PeerName != "peer1" || e.Former[0].Reason != api.RepairDrain {
			t.Errorf("who had it: %+v, %v", e.Former, err)
		}
		for i := range 20 {
			result, err := f.cluster.Pin(t.Context(), pinRequest(testCid(pins+i), api.PinOptions{ReplicationFactorMin: 1, ReplicationFactorMax: 4, PinUpdate: testCid(0)}))
			if err != nil || result.Pin.AllocatedTo(drained) {
				t.Errorf("a new pin is on %v, %v", result.Pin.Allocations, err)
			}
		}
	})
}

// After a cancelled drain the peer keeps its pins and none is over-replicated, even if the leader
// changes at that moment.
func TestDrainCancelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 4, 10*time.Second, func(c *Config) { c.RepairRate = 100 })
		const pins = 1000
		for i := range pins {
			f.have(i, factors(1, 2), 1, 2)
		}
		f.drain(api.DrainRequest{Peer: testPeer(1), Begin: true})
		stop := f.lead()
		time.Sleep(14 * time.Second)
		if got := f.drain(api.DrainRequest{Peer: testPeer(1), Cancel: true}); got.Draining || got.Done {
			t.Errorf("cancelled: %+v", got)
		}
		synctest.Wait() // a move that was decided before the cancellation may commit after it
		left := f.state.Stats().Peers[testPeer(1)]
		stop()
		stop = f.lead()
		time.Sleep(time.Minute)
		stop()
		if now := f.state.Stats().Peers[testPeer(1)]; left == pins || left < pins/2 || now != left {
			t.Errorf("of %d pins %d were left when the drain was cancelled, and %d later", pins, left, now)
		}
		for i := range pins {
			if pin := f.get(testCid(i)); len(pin.Allocations) != 2 || f.completeCopies(i) != 2 {
				t.Fatalf("pin %d is on %v, %d have it", i, pin.Allocations, f.completeCopies(i))
			}
		}
	})
}

// A drain that cannot finish does not start, and the error names the pins.
func TestDrainRefused(t *testing.T) {
	f := newFetchWorld(t, 3, 0, nil)
	drain := func(i int) error {
		_, err := f.cluster.Drain(t.Context(), api.DrainRequest{Peer: testPeer(i), Begin: true})
		return err
	}
	for i := range 8 {
		f.have(i, factors(3, 3), 0, 1, 2)
	}
	f.have(8, factors(2, 3), 0, 1, 2)
	err := drain(1)
	if api.CodeOf(err) != api.CodeConflict || !strings.Contains(err.Error(), "8 pins below their minimum replicas") || !strings.Contains(err.Error(), "and 3 more") {
		t.Errorf("three replicas on two peers: %v", err)
	}
	named := 0
	for i := range 9 {
		if strings.Contains(err.Error(), testCid(i).String()) {
			named++
		}
	}
	if named != 5 {
		t.Errorf("%d pins are named in: %v", named, err)
	}
	f.setState(2, api.PeerDown)
	if err := drain(1); api.CodeOf(err) != api.CodeConflict || !strings.Contains(err.Error(), "only 1 of 2 voters would be alive") {
		t.Errorf("without a quorum: %v", err)
	}
	if err := drain(7); api.CodeOf(err) != api.CodeNotFound {
		t.Errorf("a stranger: %v", err)
	}
	f.setState(2, api.PeerUp)
	f.change(0, func(v *api.PeerView) { v.Report.FreeBytes = 0 })
	if err := drain(1); api.CodeOf(err) != api.CodeConflict || strings.Count(err.Error(), "is not usable: it has no free space") != 1 ||
		!strings.Contains(err.Error(), testPeer(0).String()) {
		t.Errorf("with one full peer: %v", err)
	}
	f.change(2, func(v *api.PeerView) { v.Report.FreeBytes = 0 })
	if err := drain(1); api.CodeOf(err) != api.CodeConflict || !strings.Contains(err.Error(), "no other peer can take the pins") {
		t.Errorf("with full peers: %v", err)
	}
	if members, err := f.state.Members(); err != nil || slices.ContainsFunc(members, func(m api.Member) bool { return m.Draining }) {
		t.Errorf("members %+v, %v", members, err)
	}
}

// A pin that no peer has does not block a drain. A briefly absent peer does, because it could take
// a copy. Pins that cannot be placed are reported.
func TestDrainProblems(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 3, time.Second, nil)
		f.have(0, factors(1, 2), 1, 2)
		f.have(1, factors(1, 2), 1, 2)
		f.unfetchable[testCid(0).KeyString()] = true
		f.down(0)
		f.drain(api.DrainRequest{Peer: testPeer(1), Begin: true})
		stop := f.lead()
		time.Sleep(10 * time.Second)
		if got := f.drain(api.DrainRequest{Peer: testPeer(1)}); got.PinsLeft != 2 || len(got.Problems) != 2 || !strings.Contains(got.Problems[0].Error, "restart the peers that are down") {
			t.Errorf("with a peer away: %+v", got)
		}
		f.setState(0, api.PeerUp)
		time.Sleep(3 * time.Minute)
		if got := f.drain(api.DrainRequest{Peer: testPeer(1)}); !got.Done || len(got.Problems) > 0 {
			t.Errorf("when it is back: %+v", got)
		}
		stop()
	})
}

// The pins that block a drain are reported within seconds, not only after a fetch has failed.
func TestDrainReportsSlowMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pins = 8
		f := newFetchWorld(t, 3, time.Minute, nil)
		for i := range pins {
			options := factors(1, 1)
			options.Name = "film"
			f.have(i, options, 1)
		}
		f.drain(api.DrainRequest{Peer: testPeer(1), Begin: true})
		stop := f.lead()
		time.Sleep(8 * time.Second)
		got := f.drain(api.DrainRequest{Peer: testPeer(1)})
		if got.PinsLeft != pins || len(got.Problems) != 5 {
			t.Fatalf("while others fetch them: %+v", got)
		}
		named := map[string]bool{}
		for _, problem := range got.Problems {
			named[problem.Cid.String()] = true
			if problem.Name != "film" || !strings.Contains(problem.Error, "is still fetching it") {
				t.Errorf("%+v", problem)
			}
		}
		if len(named) != 5 {
			t.Errorf("%d pins are named", len(named))
		}
		time.Sleep(2 * time.Minute)
		if got := f.drain(api.DrainRequest{Peer: testPeer(1)}); !got.Done || len(got.Problems) > 0 {
			t.Errorf("when they have them: %+v", got)
		}
		stop()
	})
}

// A returning peer retains the pins that repair reallocated until their new holders have them. Its
// drain is not done before that.
func TestDrainOfRetainedPins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 3, time.Minute, nil)
		moved, nobodys := testCid(0), testCid(1)
		f.unfetchable[nobodys.KeyString()] = true
		for _, c := range []api.Cid{moved, nobodys} {
			options := factors(1, 1)
			options.UserAllocations = []peer.ID{testPeer(2)}
			if _, err := f.cluster.Pin(t.Context(), pinRequest(c, options)); err != nil {
				t.Fatal(err)
			}
			f.others[testPeer(1)].set(c, api.StatusUnpinQueued)
		}
		for i, info := range f.others[testPeer(1)].infos {
			if info.Cid == moved {
				f.others[testPeer(1)].infos[i].Blocks = 3
			}
		}
		f.drain(api.DrainRequest{Peer: testPeer(1), Begin: true})
		stop := f.lead()
		time.Sleep(30 * time.Second)
		if got := f.drain(api.DrainRequest{Peer: testPeer(1)}); got.Done || got.PinsLeft != 1 || len(got.Problems) != 1 ||
			got.Problems[0].Cid != moved || !strings.Contains(got.Problems[0].Error, "leave this peer running") {
			t.Errorf("with the only copy of a pin: %+v", got)
		}
		f.others[testPeer(1)].unpin(func(c api.Cid) bool { return c == moved })
		time.Sleep(time.Minute)
		if got := f.drain(api.DrainRequest{Peer: testPeer(1)}); !got.Done || got.PinsLeft != 0 || len(got.Problems) > 0 {
			t.Errorf("when another has it: %+v", got)
		}
		stop()
	})
}

// While others fetch a draining peer's retained pins, it is not listed in full over and over, and
// the remaining count is still reported.
func TestDrainOfManyRetainedPins(t *testing.T) {
	slow.Test(t)
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 3, 30*time.Second, nil)
		const pins = 5000 // more than fit in the window
		keeper := f.others[testPeer(1)]
		options := factors(1, 1)
		options.UserAllocations = []peer.ID{testPeer(2)}
		lines := make([]api.BulkLine, pins)
		for i := range lines {
			lines[i] = bulkPin(i+1, i, options)
			keeper.infos = append(keeper.infos, api.PinInfo{Cid: testCid(i), PinInfoShort: api.PinInfoShort{Status: api.StatusUnpinQueued, Blocks: 3}})
		}
		slices.SortFunc(keeper.infos, func(a, b api.PinInfo) int { return slices.Compare(a.Cid.Bytes(), b.Cid.Bytes()) })
		bulkAll(t, f.cluster, lines)
		f.drain(api.DrainRequest{Peer: testPeer(1), Begin: true})
		stop := f.lead()
		defer stop()
		time.Sleep(25 * time.Second)
		if got := f.drain(api.DrainRequest{Peer: testPeer(1)}); got.Done || got.PinsLeft != pins || len(got.Problems) != 5 {
			t.Errorf("while others fetch them: %+v", got)
		}
		time.Sleep(10 * time.Second)
		keeper.unpin(func(api.Cid) bool { return true })
		time.Sleep(time.Minute)
		if got := f.drain(api.DrainRequest{Peer: testPeer(1)}); !got.Done || got.PinsLeft != 0 {
			t.Errorf("when they have them: %+v", got)
		}
		if n := keeper.listed.Load(); n > 3*pins {
			t.Errorf("%d statuses were listed for %d pins", n, pins)
		}
	})
}

// The drain of a peer that is down cannot finish, because its data is unknown.
func TestDrainOfDeadPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 3, time.Second, nil)
		f.drain(api.DrainRequest{Peer: testPeer(1), Begin: true})
		f.down(1)
		stop := f.lead()
		time.Sleep(10 * time.Second)
		if got := f.drain(api.DrainRequest{Peer: testPeer(1)}); got.Done || len(got.Problems) != 1 || !strings.Contains(got.Problems[0].Error, "Start it") {
			t.Errorf("while it is down: %+v", got)
		}
		f.setState(1, api.PeerUp)
		time.Sleep(10 * time.Second)
		if got := f.drain(api.DrainRequest{Peer: testPeer(1)}); !got.Done || len(got.Problems) > 0 {
			t.Errorf("when it is back: %+v", got)
		}
		stop()
	})
}

// The byte limit applies to the sizes that holders report.
func TestRepairBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 3, time.Second, func(c *Config) { c.RepairBytes = 10_000 })
		for i := range 600 {
			f.have(i, factors(2, 2), 0, 1)
		}
		f.down(1)
		time.Sleep(2 * time.Second)
		begun := time.Now()
		f.cluster.duties.Mover().Round(t.Context())
		if took := time.Since(begun); took < 50*time.Second || took > 61*time.Second {
			t.Errorf("600 pins of 1,000 bytes at 10,000 in a second took %s", took)
		}
	})
}

// A drain is cancelled during moves, and some of the pins are pinned again before the mover
// notices. The complete copy stays, not the partial one, whichever peer the allocator prefers.
func TestCancelledDrainKeepsCompleteCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pins = 20
		f := newFetchWorld(t, 4, time.Hour, nil)
		for i := range pins {
			f.have(i, factors(1, 1), 1)
		}
		f.drain(api.DrainRequest{Peer: testPeer(1), Begin: true})
		stop := f.lead()
		time.Sleep(3 * time.Second)
		stop()
		f.drain(api.DrainRequest{Peer: testPeer(1), Cancel: true})
		for i := range pins {
			if held := f.get(testCid(i)).Allocations; len(held) != 2 {
				t.Fatalf("pin %d is not on its way: %v", i, held)
			}
			var err error
			if i%2 == 0 {
				_, err = f.cluster.Pin(t.Context(), pinRequest(testCid(i), factors(1, 1)))
			} else {
				_, err = f.cluster.leader.Decide(t.Context(), testCid(i), func(ctx context.Context) (agreement.Command, error) {
					return f.cluster.leader.Replace(ctx, f.get(testCid(i)), nil, false)
				})
			}
			if err != nil && !errors.Is(err, agreement.ErrNothingToDo) {
				t.Fatal(err)
			}
			if f.completeCopies(i) != 1 {
				t.Errorf("pin %d is on %v, and none of them has it whole", i, f.get(testCid(i)).Allocations)
			}
		}
		defer f.lead()()
		time.Sleep(5 * time.Minute)
		for i := range pins {
			if held := f.get(testCid(i)).Allocations; !slices.Equal(held, []peer.ID{testPeer(1)}) {
				t.Errorf("pin %d is on %v", i, held)
			}
		}
	})
}
