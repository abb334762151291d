package cluster

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/mover"
	"github.com/holdfast-ipfs/holdfast/state"
)

// replacingWorld has a peer for each letter of zones. Pin 0 is on peers 0 and 1, of which 1 is down and is being
// replaced, which takes a minute.
func replacingWorld(t *testing.T, zones string, change func(*Config)) (_ *fetchWorld, stop func()) {
	f := newFetchWorld(t, len(zones), time.Minute, change)
	f.setZones(zones)
	f.have(0, factors(2, 2), 0, 1)
	f.down(1)
	stop = f.lead()
	time.Sleep(5 * time.Second)
	return f, stop
}

func (f *fetchWorld) setZones(zones string) {
	for i, zone := range zones {
		f.change(i, func(view *api.PeerView) {
			view.Report.Tags, view.Report.Version, view.Report.Wall = map[string]string{"zone": string(zone)}, "test", time.Now()
		})
	}
}

// repairRounds runs the round that replaces lost holders, and the one that releases them.
func (f *fetchWorld) repairRounds(m *mover.Mover) {
	m.Round(f.t.Context())
	time.Sleep(500 * time.Millisecond)
	m.Round(f.t.Context())
}

func (f *fetchWorld) wantHoldersAfter(wait time.Duration, holders ...int) {
	f.t.Helper()
	time.Sleep(wait)
	if got := f.get(testCid(0)).Allocations; !slices.EqualFunc(got, holders, func(id peer.ID, i int) bool { return id == testPeer(i) }) {
		f.t.Errorf("the pin is on %v, want peers %v", got, holders)
	}
}

func TestReturnCancelsReplacement(t *testing.T) {
	for name, before := range map[string]func(*fetchWorld) error{
		"plain": func(*fetchWorld) error { return nil },
		"pinned again": func(f *fetchWorld) error {
			_, err := f.cluster.Pin(f.t.Context(), pinRequest(testCid(0), factors(2, 2)))
			return err
		},
		"maintenance": func(f *fetchWorld) error {
			_, err := f.cluster.Maintain(f.t.Context(), api.MaintenanceRequest{Begin: true})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, stop := replacingWorld(t, "abc", func(c *Config) { c.RepairBytes = 1 }) // the limit delays no cancellation
				defer stop()
				if err := before(f); err != nil {
					t.Fatal(err)
				}
				f.wantHoldersAfter(0, 0, 1, 2)
				f.setState(1, api.PeerUp)
				f.wantHoldersAfter(1100*time.Millisecond, 0, 1)
			})
		})
	}
}

func TestReplacementIsCancelledOnceTheHolderAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, stop := replacingWorld(t, "abc", nil)
		stop()
		over := f.silence(1)
		f.setState(1, api.PeerUp)
		defer f.lead()() // this term never sees the peer lost
		f.wantHoldersAfter(time.Second, 0, 1, 2)
		over()
		f.wantHoldersAfter(12*time.Second, 0, 1)
	})
}

func TestLostHolderLeavesWhenItsReplacementIsComplete(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, stop := replacingWorld(t, "abc", nil)
		defer stop()
		f.wantHoldersAfter(50*time.Second, 0, 1, 2)
		f.wantHoldersAfter(20*time.Second, 0, 2)
	})
}

func TestReplacementWithBetterSpreadContinues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, stop := replacingWorld(t, "aab", nil)
		defer stop()
		f.setState(1, api.PeerUp)
		f.wantHoldersAfter(30*time.Second, 0, 1, 2)
		f.wantHoldersAfter(2*time.Minute, 0, 2)
	})
}

// The returning holder says that it has the pin, but no peer of this world passes a storage proof.
func TestCompleteReplacementOutranksAnUnprovenHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 3, time.Hour, func(c *Config) { c.BelowMaxGrace = 3 * time.Second })
		f.have(0, factors(1, 2), 0, 1)
		f.down(1)
		defer f.lead()()
		f.wantHoldersAfter(6500*time.Millisecond, 0, 1, 2)
		f.mu.Lock()
		f.takes = 0
		f.mu.Unlock()
		f.setState(1, api.PeerUp)
		f.wantHoldersAfter(10*time.Second, 0, 2)
	})
}

func TestDeclinedReplacementIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, stop := replacingWorld(t, "abca", nil)
		defer stop()
		f.wantHoldersAfter(0, 0, 1, 2)
		if err := f.cluster.leader.Decline(t.Context(), api.DeclineRequest{Cid: testCid(0), Peer: testPeer(2), Bytes: 1000}); err != nil {
			t.Fatal(err)
		}
		f.wantHoldersAfter(0, 0, 1, 3)
	})
}

func TestCancelledReplacementDelaysNoRepair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, stop := replacingWorld(t, "abc", func(c *Config) { c.RepairBytes = 1 }) // the pin has 1,000 bytes
		defer stop()
		f.setState(1, api.PeerUp)
		f.wantHoldersAfter(2*time.Second, 0, 1)
		f.down(1)
		f.wantHoldersAfter(5*time.Second, 0, 1, 2)
	})
}

// A rebalance takes any extra holder of an overfull peer's pin for its own move.
func TestRebalanceKeepsTheSpreadOfAReturningHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, stop := replacingWorld(t, "aba", nil)
		defer stop()
		f.rebalanceFrom(1)
		f.setState(1, api.PeerUp)
		for range 120 {
			if time.Sleep(time.Second); !f.get(testCid(0)).AllocatedTo(testPeer(1)) {
				t.Fatal("the only copy in zone b was released")
			}
		}
		f.wantHoldersAfter(0, 0, 1)
	})
}

// rebalanceFrom starts a rebalance that empties one peer.
func (f *fetchWorld) rebalanceFrom(i int) {
	f.propose(state.SetRebalanceCommand{Rebalance: api.RebalanceOrder{Since: time.Now(), Shares: []api.Share{{Peer: testPeer(i)}}}}.Encode())
}

// The rebalance is held up by another peer, and would otherwise move the pin.
func TestReturnCancelsReplacementDuringARebalance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, stop := replacingWorld(t, "abac", nil)
		defer stop()
		f.maintain(api.MaintenanceRequest{Peer: testPeer(2), Begin: true})
		f.propose(state.SetRebalanceCommand{Rebalance: api.RebalanceOrder{Since: time.Now(),
			Shares: []api.Share{{Peer: testPeer(0), Bytes: 1000}, {Peer: testPeer(2)}}}}.Encode())
		f.wantHoldersAfter(20*time.Second, 0, 1, 3)
		f.setState(1, api.PeerUp)
		f.wantHoldersAfter(2*time.Second, 0, 1)
		f.wantHoldersAfter(2*time.Minute, 0, 1)
	})
}

func TestRebalanceLeavesTheMoveOfADrainAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 3, time.Minute, nil)
		f.setZones("baa")
		f.have(0, factors(2, 2), 0, 1)
		f.drain(api.DrainRequest{Peer: testPeer(1), Begin: true})
		defer f.lead()()
		f.wantHoldersAfter(5*time.Second, 0, 1, 2)
		f.rebalanceFrom(0)
		before := f.get(testCid(0)).Revision
		if time.Sleep(30 * time.Second); f.get(testCid(0)).Revision != before {
			t.Error("the pin has changed while its new holder was fetching it")
		}
		f.wantHoldersAfter(time.Minute, 0, 2)
	})
}
