package cluster

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// uneven returns a cluster whose first peer holds every pin, each with a second replica, and whose
// last peer is empty.
func uneven(t *testing.T, pins int, change func(*Config)) *fetchWorld {
	t.Helper()
	w := newFetchWorld(t, 4, 3*time.Second, change)
	for i := range pins {
		w.have(i, api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 2}, 0, 1+i%2)
	}
	w.reportUsage()
	return w
}

// reportUsage makes each peer report the size of its pins. The capacity is 100,000 bytes.
func (f *fetchWorld) reportUsage() {
	pins := f.state.Stats().Peers
	for i := range f.members {
		used := 1000 * pins[testPeer(i)]
		f.change(i, func(view *api.PeerView) { view.Report.RepoBytes, view.Report.FreeBytes = used, 100_000-used })
	}
}

func (f *fetchWorld) rebalance(req api.RebalanceRequest) api.Rebalance {
	f.t.Helper()
	out, err := f.cluster.Rebalance(f.t.Context(), req)
	if err != nil {
		f.t.Fatal(err)
	}
	return out
}

// held counts the pins of each peer, and fails unless every pin has two holders.
func (f *fetchWorld) held(pins int) map[peer.ID]int {
	f.t.Helper()
	out := map[peer.ID]int{}
	for i := range pins {
		holders := f.get(testCid(i)).Allocations
		if len(holders) != 2 || f.completeCopies(i) != 2 {
			f.t.Errorf("pin %d is on %v, whole on %d", i, holders, f.completeCopies(i))
		}
		for _, id := range holders {
			out[id]++
		}
	}
	return out
}

// A rebalance moves what its plan said, each copy once, and releases none before its replacement is
// complete.
func TestRebalance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pins = 60
		w := uneven(t, pins, nil) // 60, 30, 30 and none
		plan := w.rebalance(api.RebalanceRequest{Plan: true})
		if plan.PinsToMove == nil || *plan.PinsToMove < 28 || *plan.PinsToMove > 30 || *plan.BytesToMove != 1000**plan.PinsToMove || plan.Running {
			t.Fatalf("the plan is %+v", plan)
		}
		if full := plan.Peers[0]; full.Peer != testPeer(0) || full.UsedBytes != 60_000 || *full.PlannedBytes > 32_000 {
			t.Errorf("the fullest peer is %+v, then with %d bytes", full, *full.PlannedBytes)
		}
		before := w.index
		if out := w.rebalance(api.RebalanceRequest{Begin: true}); !out.Running {
			t.Errorf("begun: %+v", out)
		}
		for begun := time.Now(); w.rebalance(api.RebalanceRequest{}).Running; {
			if time.Since(begun) > 10*time.Minute {
				t.Fatalf("it does not end: %+v", w.rebalance(api.RebalanceRequest{}))
			}
			// Each round is a new term, as after a leader failure.
			w.cluster.duties.Mover().Round(t.Context())
			for i := range pins {
				if w.completeCopies(i) < 2 {
					t.Fatalf("pin %d has %d whole copies", i, w.completeCopies(i))
				}
			}
			w.reportUsage()
			time.Sleep(time.Second)
		}
		got := w.held(pins)
		if got[testPeer(0)] != pins-int(*plan.PinsToMove) || got[testPeer(3)] != int(*plan.PinsToMove) {
			t.Errorf("the peers hold %v; the plan was to move %d", got, *plan.PinsToMove)
		}
		if entries := w.index - before; entries != 2**plan.PinsToMove+2 {
			t.Errorf("%d entries of the log for %d pins", entries, *plan.PinsToMove)
		}
		if source := w.repair()[api.RepairBalance]; source.PinsMoved != *plan.PinsToMove || source.BytesMoved != *plan.BytesToMove {
			t.Errorf("repair says %+v", source)
		}
		if again := w.rebalance(api.RebalanceRequest{Begin: true}); again.Running || again.Note == "" {
			t.Errorf("it begins again: %+v", again)
		}
	})
}

// Maintenance blocks a rebalance, and cancelling it leaves no excess replicas.
func TestRebalanceHeldUpAndCancelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pins = 40
		w := uneven(t, pins, nil)
		r := w.cluster.duties.Mover()
		r.Round(t.Context()) // checks whether an automatic rebalance is due
		w.rebalance(api.RebalanceRequest{Begin: true})
		w.maintain(api.MaintenanceRequest{Begin: true, For: time.Minute})
		r.Round(t.Context())
		if got := w.held(pins); got[testPeer(3)] > 0 {
			t.Errorf("during the maintenance the peers hold %v", got)
		}
		time.Sleep(time.Minute)
		ctx, stop := context.WithCancel(t.Context())
		var moving sync.WaitGroup
		moving.Go(func() { r.Run(ctx) })
		time.Sleep(2 * time.Second)
		synctest.Wait()
		over := 0
		for i := range pins {
			over += len(w.get(testCid(i)).Allocations) - 2
		}
		if over == 0 {
			t.Error("nothing is on its way")
		}
		w.rebalance(api.RebalanceRequest{Cancel: true})
		time.Sleep(5 * time.Minute)
		stop()
		moving.Wait()
		if got := w.held(pins); got[testPeer(3)] > over {
			t.Errorf("the peers hold %v, and %d were on their way", got, over)
		}
	})
}

// A rebalance starts automatically only if a threshold is set and exceeded.
func TestAutomaticRebalance(t *testing.T) {
	for above, want := range map[float64]bool{0: false, 0.2: true, 0.5: false} {
		synctest.Test(t, func(t *testing.T) {
			w := uneven(t, 60, func(cfg *Config) { cfg.RebalanceAbove = above })
			w.cluster.duties.Mover().Round(t.Context())
			if got := w.rebalance(api.RebalanceRequest{}); (got.Since != nil) != want {
				t.Errorf("above %v: %+v", above, got)
			}
		})
	}
}
