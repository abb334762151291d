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
	"github.com/holdfast-ipfs/holdfast/node/fake"
)

// lies makes a peer say that it has what it holds, and lack whatever it is asked to show.
func (p *Peer) lies(does bool) {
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

// patiently waits for hours: repair does nothing at once because of a doubt.
func (c *Cluster) patiently(what string, try func() error) {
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

// TestLiar: a peer says that it has its pins, and fails each proof. Each pin gets as many other
// copies as it shall have, also when the leader falls in the middle of it.
func TestLiar(t *testing.T) {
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
		liar.lies(true)
		begun, moved := time.Now(), func() (n int) {
			for i := range pins {
				n += oneIf(!slices.Contains(c.Allocations(drained+i), liar.ID))
			}
			return n
		}
		c.patiently("the first to move", func() error {
			if moved() == 0 {
				return errors.New("none")
			}
			return nil
		})
		leader := c.Leader()
		leader.Crash(50)
		c.Start(leader)
		c.patiently("two copies of each pin elsewhere", func() error { return c.onTwo(pins, liar) })
		t.Logf("after %s", time.Since(begun))
	})
}

// TestDoubtWithoutRemedy: the leader doubts what no third peer can take. Nothing is taken from
// anybody, every peer says how it is, and all is forgotten when the copies are shown again.
func TestDoubtWithoutRemedy(t *testing.T) {
	simulate(t, Options{Peers: 2}, func(c *Cluster) {
		const pins = 3
		for i := range pins {
			c.Pin(c.Leader(), drained+i, replicas(1+i%2, 2))
		}
		c.AwaitSettled()
		before, liar := c.revisions(), c.Follower()
		liar.lies(true)
		c.patiently("all copies to be doubted", func() error { return c.doubted(pins, liar, true) })
		time.Sleep(20 * time.Minute)
		c.must(c.doubted(pins, liar, true))
		liar.lies(false)
		c.patiently("all copies to be believed", func() error { return c.doubted(pins, liar, false) })
		for id, revision := range c.revisions() {
			if before[id] != revision {
				t.Errorf("%s has moved", id)
			}
		}
	})
}

// doubted says whether all peers tell the same of a peer that does or does not show its pins.
func (c *Cluster) doubted(pins int, liar *Peer, want bool) error {
	for _, via := range c.Peers() {
		err := c.Use(via, requestTimeout, func(ctx context.Context, cl *cluster.Cluster) error {
			repair, err := cl.Repair(ctx)
			if err != nil {
				return err
			}
			i := slices.IndexFunc(repair.Sources, func(s api.RepairSource) bool { return s.Reason == api.RepairDoubt })
			if source := repair.Sources[i]; *source.PinsLeft > 0 != want || want && !strings.Contains(source.Blocked[0], "has not shown that it has") {
				return fmt.Errorf("repair says %+v", source)
			}
			for i := range pins {
				explanation, err := cl.Explain(ctx, Cid(drained+i))
				if err != nil {
					return err
				}
				if text := explanation.Summary; strings.Contains(text, "has not shown that it has it since") != want {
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

// TestSlander: a peer that says of all others that they could not show what they have moves
// nothing.
func TestSlander(t *testing.T) {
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
			t.Error("nobody was accused")
		}
		for id, revision := range c.revisions() {
			if before[id] != revision {
				t.Errorf("%s has moved", id)
			}
		}
	})
}
