package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/node/fake"
)

// failProofs makes a peer report its pins as pinned but fail every storage proof.
func (p *Peer) failProofs(does bool) {
	if !does {
		p.fault.Store(nil)
		return
	}
	fault := func(op fake.Op) error {
		if op.Name == "read" {
			return api.Errorf(api.CodeNotFound, "there is no such block")
		}
		return nil
	}
	p.fault.Store(&fault)
}

// untilHours is like until but waits for hours, because repair reacts slowly to failed proofs.
func (c *Cluster) untilHours(what string, try func() error) {
	c.t.Helper()
	for begun := time.Now(); ; time.Sleep(10 * time.Second) {
		err := try()
		if err == nil {
			return
		}
		if time.Since(begun) > 6*time.Hour {
			c.t.Fatalf("seed %d: %s: %v\n%s", c.options.Seed, what, err, c.describePeers())
		}
	}
}

// A peer reports its pins but fails every proof. Each pin gets enough other replicas, even if the
// leader crashes meanwhile.
func TestFailedProofs(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 5}, func(c *Cluster) {
		const pins = 10
		liar := c.Follower()
		others := c.others(liar)
		for i := range pins {
			options := replicas(2, 2)
			options.UserAllocations = []peer.ID{liar.ID, others[i%2].ID}
			c.Pin(c.Leader(), drained+i, options)
		}
		c.AwaitSettled()
		liar.failProofs(true)
		begun, moved := time.Now(), func() (n int) {
			for i := range pins {
				n += oneIf(!slices.Contains(c.Allocations(drained+i), liar.ID))
			}
			return n
		}
		c.untilHours("the first to move", func() error {
			if moved() == 0 {
				return errors.New("none")
			}
			return nil
		})
		leader := c.Leader()
		leader.Crash(50)
		c.Start(leader)
		c.untilHours("two copies of each pin elsewhere", func() error { return c.onTwo(pins, liar) })
		t.Logf("after %s", time.Since(begun))
	})
}

// If proofs fail and no other peer can take the pins, no allocation is removed and every peer
// reports the problem. It clears when the proofs succeed again.
func TestFailedProofsWithoutSparePeer(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 2}, func(c *Cluster) {
		const pins = 3
		for i := range pins {
			c.Pin(c.Leader(), drained+i, replicas(1+i%2, 2))
		}
		c.AwaitSettled()
		before, liar := c.revisions(), c.Follower()
		liar.failProofs(true)
		c.untilHours("all copies to be unproven", func() error { return c.wantUnproven(pins, liar, true) })
		time.Sleep(20 * time.Minute)
		c.must(c.wantUnproven(pins, liar, true))
		c.must(c.Use(c.Leader(), requestTimeout, func(ctx context.Context, cl *cluster.Cluster) error {
			for status, want := range map[api.ServiceStatus]int{api.ServicePinned: 0, api.ServicePinning: pins, api.ServiceFailed: 0} {
				found, err := cl.Search(ctx, api.PinSearch{Statuses: []api.ServiceStatus{status}, Limit: 1})
				if err != nil {
					return err
				}
				if found.Count != want { // each pin needs both copies
					t.Errorf("%d pins are %s, want %d", found.Count, status, want)
				}
			}
			return nil
		}))
		liar.failProofs(false)
		c.untilHours("all copies to be proven", func() error { return c.wantUnproven(pins, liar, false) })
		for id, revision := range c.revisions() {
			if before[id] != revision {
				t.Errorf("%s has moved", id)
			}
		}
	})
}

// wantUnproven checks that all peers agree on whether a peer is failing its proofs.
func (c *Cluster) wantUnproven(pins int, liar *Peer, want bool) error {
	for _, via := range c.Peers() {
		err := c.Use(via, requestTimeout, func(ctx context.Context, cl *cluster.Cluster) error {
			repair, err := cl.Repair(ctx)
			if err != nil {
				return err
			}
			i := slices.IndexFunc(repair.Sources, func(s api.RepairSource) bool { return s.Reason == api.RepairDoubt })
			if source := repair.Sources[i]; *source.PinsLeft > 0 != want || want && !strings.Contains(source.Blocked[0], "has failed storage proofs") {
				return fmt.Errorf("repair says %+v", source)
			}
			for i := range pins {
				explanation, err := cl.Explain(ctx, Cid(drained+i))
				if err != nil {
					return err
				}
				if text := explanation.Summary; strings.Contains(text, "failing storage proofs since") != want {
					return fmt.Errorf("%s says: %s", via.Name, text)
				}
				if got := c.status(via, liar, drained+i); (got.UnprovenSince != nil) != want || got.Status != api.StatusPinned {
					return fmt.Errorf("%s says: %+v", via.Name, got)
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// A peer that falsely reports failed proofs for all others moves no pins.
func TestFalseProofReports(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		const pins = 10
		for i := range pins {
			c.Pin(c.Leader(), drained+i, replicas(2, 3))
		}
		c.AwaitSettled()
		c.Follower().fakesProofFailures.Store(true)
		before := c.revisions()
		time.Sleep(30 * time.Minute)
		accused := 0
		for _, alert := range c.alerts(c.Leader(), c.Follower()) {
			accused += oneIf(alert.Name == api.AlertUnproven)
		}
		if accused == 0 {
			t.Error("no failed proof was reported")
		}
		for id, revision := range c.revisions() {
			if before[id] != revision {
				t.Errorf("%s has moved", id)
			}
		}
	})
}
