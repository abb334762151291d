package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// onTwo checks that the pins have two holders that are not lost, and exactly two intact copies on such
// peers.
func (c *Cluster) onTwo(pins int, lost ...*Peer) error {
	for i := range pins {
		holders, copies := c.Allocations(drained+i), c.copies(drained+i)
		for _, p := range lost {
			copies -= oneIf(slices.Contains(p.Disk.Pins(), Cid(drained+i).Cid))
			if slices.Contains(holders, p.ID) {
				return fmt.Errorf("pin %d is on %s", drained+i, p.Name)
			}
		}
		if len(holders) != 2 || copies != 2 {
			return fmt.Errorf("pin %d is on %v, %d copies are intact", drained+i, holders, copies)
		}
	}
	return nil
}

// A peer is lost while another is full, and the leader crashes repeatedly during the repair. Each
// affected pin gets one new holder, and no other pin changes.
func TestRepairUnderFaults(t *testing.T) {
	slow := func(c *config.Config) { c.RepairRate = 10 }
	simulate(t, Options{Peers: 6, Configure: slow}, func(c *Cluster) {
		const pins, calm = 90, 10 // more than are moved at once
		lost := c.Follower()
		others := c.others(lost)
		full := others[4]
		for i := range pins + calm {
			options := replicas(2, 2)
			options.UserAllocations = []peer.ID{lost.ID, others[i%2].ID}
			if i >= pins {
				options.UserAllocations[0] = others[2].ID
			}
			c.Pin(c.Leader(), drained+i, options)
		}
		c.AwaitSettled()
		full.Disk.SetCapacity(1)
		time.Sleep(5 * time.Second) // let it report the full disk
		before := c.revisions()
		lost.Crash(50)
		rng := c.newRand()
		for range 3 {
			time.Sleep(5*time.Second + time.Duration(rng.Int64N(int64(3*time.Second))))
			p := c.Leader()
			p.Crash(50)
			c.Start(p)
		}
		c.until("two copies of each pin", func() error { return c.onTwo(pins+calm, lost) })
		after := c.revisions()
		for i := range pins + calm {
			id := Cid(drained + i).String()
			if moved := after[id] != before[id]; moved != (i < pins) {
				t.Errorf("pin %d of %d on the lost peer moved: %t", i, pins, moved)
			}
		}
		if n := len(full.Disk.Pins()); n > 0 {
			t.Errorf("the full peer was given %d pins", n)
		}
	})
}

// Two of five peers, including the leader, are partitioned until the others have replaced their
// replicas. After healing, no pin stays over-replicated and nothing else moves.
func TestHealedPartition(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 5}, func(c *Cluster) {
		const pins = 40
		for i := range pins {
			c.Pin(c.Leader(), drained+i, replicas(1, 2))
		}
		c.AwaitSettled()
		leader := c.Leader()
		away := []*Peer{leader, c.others(leader)[0]}
		rest := c.others(away...)
		for _, p := range away {
			for _, other := range rest {
				c.Cut(p, other, true)
				c.Cut(other, p, true)
			}
		}
		time.Sleep(3 * time.Minute)
		c.Heal()
		c.AwaitSettled()
		c.until("two copies of each pin", func() error { return c.onTwo(pins) })
		before := c.revisions()
		time.Sleep(5 * time.Minute)
		after := c.revisions()
		for id, revision := range before {
			if after[id] != revision {
				t.Errorf("%s still moves", id)
			}
		}
	})
}
