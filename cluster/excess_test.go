package cluster

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// silence makes a peer fail status queries, while it still reports, until over is called.
func (f *fetchWorld) silence(i int) (over func()) {
	f.others[testPeer(i)].silent.Store(true)
	return func() { f.others[testPeer(i)].silent.Store(false) }
}

// Lowering the maximum while possible holders do not answer leaves the pin over-replicated
// (INV-LAST). The same leader trims it when they answer.
func TestExcessWhileHoldersAreUnresponsive(t *testing.T) {
	lower := map[string]func(*fetchWorld, int) error{
		"pin": func(f *fetchWorld, i int) error {
			_, err := f.cluster.Pin(f.t.Context(), pinRequest(testCid(i), factors(1, 1)))
			return err
		},
		"bulk": func(f *fetchWorld, i int) error {
			line := api.BulkLine{Cid: testCid(i), Options: factors(1, 1)}
			for result := range f.cluster.Bulk(f.t.Context(), slices.Values([]api.BulkLine{line})) {
				if result.Err != nil {
					return result.Err
				}
			}
			return nil
		},
	}
	for name, lower := range lower {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const pins = 10
				f := newFetchWorld(t, 4, time.Hour, nil)
				for i := range pins {
					f.have(i, factors(3, 3), 1, 2, 3)
					f.mu.Lock()
					delete(f.since[testPeer(1)], testCid(i).KeyString()) // it has only started to fetch
					f.mu.Unlock()
				}
				defer f.lead()()
				time.Sleep(10 * time.Minute) // the scan at the start of the term is over
				two, three := f.silence(2), f.silence(3)
				for i := range pins {
					if err := lower(f, i); err != nil {
						t.Fatal(err)
					}
					if held := f.get(testCid(i)).Allocations; len(held) < 2 {
						t.Fatalf("pin %d is on %v while nobody says that he has it", i, held)
					}
				}
				time.Sleep(10 * time.Minute)
				two()
				time.Sleep(10 * time.Minute)
				three()
				time.Sleep(10 * time.Minute)
				for i := range pins {
					if held := f.get(testCid(i)).Allocations; len(held) != 1 || f.completeCopies(i) != 1 {
						t.Errorf("pin %d is on %v, whole on %d", i, held, f.completeCopies(i))
					}
				}
			})
		})
	}
}

// A new leader has not verified its predecessor's failed proofs. Until it has, the replacement copy
// stays, while other excess replicas go.
func TestExcessAfterFailedProof(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 5, time.Hour, nil)
		for i := range 2 {
			f.have(i, factors(3, 3), 1, 2, 3)
			pin := f.get(testCid(i))
			pin.ReplicationFactorMin, pin.ReplicationFactorMax = 1, 2
			f.propose(state.PinCommand{Pin: pin, Expect: pin.Revision, At: time.Now()}.Encode())
		}
		f.change(4, func(view *api.PeerView) { view.Report.Doubts = []api.Doubt{{Peer: testPeer(1), Cid: testCid(1)}} })
		ctx, cancel := context.WithCancel(t.Context())
		var leading sync.WaitGroup
		leading.Go(func() { f.cluster.Lead(ctx) })
		defer func() { cancel(); leading.Wait() }()
		time.Sleep(10 * time.Minute)
		for i, want := range []int{2, 3} {
			if held := f.get(testCid(i)).Allocations; len(held) != want {
				t.Errorf("pin %d is on %v, want %d", i, held, want)
			}
		}
	})
}

// A peer may be lost for less time than passes between two looks for excess replicas.
func TestExcessAfterABriefLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pins = 5
		f := newFetchWorld(t, 3, time.Hour, nil)
		for i := range pins {
			f.have(i, factors(1, 1), 1)
		}
		replicas := func() (n int) {
			for i := range pins {
				n += len(f.get(testCid(i)).Allocations)
			}
			return n
		}
		defer f.lead()()
		for round := range 10 {
			for f.down(1); replicas() == pins; {
				time.Sleep(time.Millisecond)
			}
			f.setState(1, api.PeerUp)
			if time.Sleep(3*time.Minute + 137*time.Millisecond); replicas() != pins {
				t.Fatalf("round %d: %d pins have %d replicas", round, pins, replicas())
			}
		}
	})
}
