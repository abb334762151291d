package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/node/fake"
)

// limitSpace leaves a peer space for the given number of additional blocks.
func (p *Peer) limitSpace(blocks int) {
	p.Disk.SetCapacity(uint64(len(p.Disk.Pins())+blocks) * blockBytes)
}

// rejectWrites makes a peer reject new blocks while it reports free space.
func (p *Peer) rejectWrites() {
	fault := func(op fake.Op) error {
		if op.Name == "write" {
			return api.Errorf(api.CodeNoSpace, "a quota of the disk is reached")
		}
		return nil
	}
	p.fault.Store(&fault)
}

// When some disks fill up during a drain, the remaining pins go to other peers.
func TestDrainOntoFullDisks(t *testing.T) {
	simulate(t, Options{Peers: 6}, func(c *Cluster) {
		c.slowFetches(500 * time.Millisecond)
		p, stop := c.beginDrain(2, 2)
		for i, other := range c.others(p)[:3] {
			other.limitSpace(i)
		}
		c.awaitDrained(p)
		stop()
		c.until("two copies of each pin", func() error { return c.onTwo(drainedPins, p) })
	})
}

// If no disk has enough space, the draining peer keeps the remaining pins, reports that, and
// continues when space is freed.
func TestDrainWithoutSpace(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		c.slowFetches(500 * time.Millisecond)
		p, stop := c.beginDrain(2, 2)
		for _, other := range c.others(p) {
			other.limitSpace(1)
		}
		var now api.Drain
		c.until("the drain to say what it cannot place", func() error {
			if err := c.requestDrain(api.DrainRequest{Peer: p.ID}, &now); err != nil {
				return err
			}
			if len(now.Problems) == 0 {
				return errors.New("no problems")
			}
			return nil
		})
		time.Sleep(5 * time.Minute)
		c.must(c.requestDrain(api.DrainRequest{Peer: p.ID}, &now))
		if now.Done || now.PinsLeft == 0 || len(now.Problems) == 0 || !namesFullPeer(now.Problems[0].Error) {
			t.Errorf("the drain says %+v", now)
		}
		for _, other := range c.others(p) {
			other.Disk.SetCapacity(0)
		}
		c.awaitDrained(p)
		stop()
		c.until("two copies of each pin", func() error { return c.onTwo(drainedPins, p) })
	})
}

// namesFullPeer reports whether a message gives lack of space as a cause, and not only among the remedies.
func namesFullPeer(message string) bool {
	return strings.Contains(message, "no free space") || strings.Contains(message, "no space for")
}

// If a peer reports free space but rejects pins, the rebalance moves them elsewhere and finishes.
func TestRebalanceOntoFullDisks(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 5}, func(c *Cluster) {
		peers := c.Peers()
		for _, p := range peers {
			p.Disk.SetCapacity(100 * blockBytes)
		}
		options := replicas(1, 2)
		options.Prefer = []peer.ID{peers[0].ID, peers[1].ID}
		for i := range balancedPins {
			c.Pin(c.Leader(), drained+i, options)
		}
		c.AwaitSettled()
		time.Sleep(5 * time.Second) // let all peers report their disk usage
		peers[4].rejectWrites()
		stop := c.watchCopies(balancedPins, 2)
		c.until("the rebalance to begin", func() error {
			out, err := c.rebalance(api.RebalanceRequest{Begin: true})
			if err == nil && !out.Running {
				err = fmt.Errorf("%+v", out)
			}
			return err
		})
		c.until("the rebalance to end", func() error {
			out, err := c.rebalance(api.RebalanceRequest{})
			if err == nil && out.Running {
				err = fmt.Errorf("it runs: %+v", out)
			}
			return err
		})
		c.until("two copies of each pin", func() error { return c.onTwo(balancedPins) })
		stop()
		for i := range balancedPins {
			if slices.Contains(c.Allocations(drained+i), peers[4].ID) {
				t.Errorf("pin %d is on the peer that refuses it", drained+i)
			}
		}
	})
}
