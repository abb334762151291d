package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// balancedPins is the number of pins to rebalance. The first two peers start with all of them.
const balancedPins = 40

// rebalance sends one rebalance request to a running member.
func (c *Cluster) rebalance(req api.RebalanceRequest) (out api.Rebalance, err error) {
	running := c.members()
	if len(running) == 0 {
		return out, errNoPeer
	}
	err = c.Use(running[0], time.Minute, func(ctx context.Context, via *cluster.Cluster) (err error) {
		out, err = via.Rebalance(ctx, req)
		return err
	})
	return out, err
}

// watchCopies fails the test if a pin has too few intact copies at any time until stop is called.
func (c *Cluster) watchCopies(pins, minCopies int) (stop func()) {
	done := make(chan struct{})
	var watching sync.WaitGroup
	watching.Go(func() {
		for {
			for i := range pins {
				if copies := c.copies(drained + i); copies < minCopies {
					c.fail("INV-DRAIN", "pin %d has %d intact copies of %d", drained+i, copies, minCopies)
					return
				}
			}
			select {
			case <-done:
				return
			case <-time.After(100 * time.Millisecond):
			}
		}
	})
	return func() { close(done); watching.Wait() }
}

// A rebalance continues while the leader and a receiving peer crash repeatedly. It moves each copy
// once and ends with equally full peers.
func TestRebalanceUnderFaults(t *testing.T) {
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
		slow := c.slowFetches(300 * time.Millisecond)
		stop := c.watchCopies(balancedPins, 2)
		since := c.Leader().proc.Load().daemon.Pinset().Applied()
		c.until("the rebalance to begin", func() error {
			out, err := c.rebalance(api.RebalanceRequest{Begin: true})
			if err == nil && !out.Running {
				err = fmt.Errorf("%+v", out)
			}
			return err
		})
		rng := c.newRand()
		for _, victim := range []func() *Peer{c.Leader, func() *Peer { return peers[4] }, c.Leader} {
			time.Sleep(time.Duration(rng.Int64N(int64(time.Second))))
			p := victim()
			p.Crash(50)
			c.Start(p)
			slow()
		}
		c.until("the rebalance to end", func() error {
			out, err := c.rebalance(api.RebalanceRequest{})
			if err == nil && out.Running {
				err = errors.New("it runs")
			}
			return err
		})
		stop()
		c.AwaitSettled() // the old holders unpin a moment later
		for _, p := range peers {
			if n := len(p.Disk.Pins()); n < 12 || n > 20 {
				t.Errorf("%s holds %d of %d copies", p.Name, n, 2*balancedPins)
			}
		}
		moved := 0
		for i := range balancedPins {
			holders := c.Allocations(drained + i)
			if len(holders) != 2 {
				t.Errorf("pin %d is on %v", drained+i, holders)
			}
			for _, id := range holders {
				moved += oneIf(!slices.Contains(options.Prefer, id))
			}
		}
		changes, known := c.Leader().proc.Load().daemon.Pinset().Changes(since)
		if !known || len(changes) != 2*moved {
			t.Errorf("%d changes (%v) moved %d copies", len(changes), known, moved)
		}
	})
}

// Every new leader knows that a peer is in maintenance, and until when.
func TestMaintenanceThroughElections(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		const pins = 12
		for i := range pins {
			c.Pin(c.Leader(), drained+i, replicas(1, 2))
		}
		c.AwaitSettled()
		p := c.Follower()
		c.until("the maintenance to begin", func() error {
			return c.Use(c.Leader(), requestTimeout, func(ctx context.Context, via *cluster.Cluster) error {
				_, err := via.Maintain(ctx, api.MaintenanceRequest{Peer: p.ID, Begin: true, For: 20 * time.Minute})
				return err
			})
		})
		before := make([][]peer.ID, pins)
		held := 0
		for i := range pins {
			before[i] = c.Allocations(drained + i)
			held += oneIf(slices.Contains(before[i], p.ID))
		}
		p.Stop()
		for range 3 {
			leader := c.Leader()
			leader.Crash(50)
			time.Sleep(4 * time.Second) // it is down, and returns before its own pins move
			c.Start(leader)
			time.Sleep(4 * time.Minute) // four times the grace period
		}
		for i := range pins {
			if now := c.Allocations(drained + i); !slices.Equal(now, before[i]) {
				t.Errorf("pin %d was on %v, and is on %v", drained+i, before[i], now)
			}
		}
		if held == 0 {
			t.Errorf("%s holds nothing", p.Name)
		}
		c.until("its pins to go to others when it is over", func() error {
			for i := range pins {
				if slices.Contains(c.Allocations(drained+i), p.ID) {
					return fmt.Errorf("pin %d is still on %s", drained+i, p.Name)
				}
			}
			return nil
		})
	})
}

// A peer that restarts within the grace period, however often, causes no moves.
func TestRestartingPeer(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		for i := range 12 {
			c.Pin(c.Leader(), drained+i, replicas(1, 2))
		}
		c.AwaitSettled()
		p := c.Follower()
		since := c.Leader().proc.Load().daemon.Pinset().Applied()
		for range 10 {
			p.Crash(50)
			time.Sleep(30 * time.Second)
			c.Start(p)
			time.Sleep(10 * time.Second)
		}
		if changes, known := c.Leader().proc.Load().daemon.Pinset().Changes(since); !known || len(changes) > 0 {
			t.Errorf("%d pins moved", len(changes))
		}
	})
}
