package sim

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/node/fake"
)

// A peer crashes at each step between applying a pin and pinning it on its node.
func TestCrashBeforeNodePin(t *testing.T) {
	for _, step := range []string{"fetch", "write", "pin"} {
		t.Run(step, func(t *testing.T) {
			simulate(t, three, func(c *Cluster) {
				p := c.Follower()
				proc := p.proc.Load()
				reached := make(chan struct{})
				var once sync.Once
				fault := func(op fake.Op) error {
					if op.Name != step {
						return nil
					}
					once.Do(func() { close(reached) })
					<-proc.dead
					return errCrashed
				}
				p.fault.Store(&fault)
				c.Pin(c.Leader(), 1, replicas(api.Everywhere, api.Everywhere))
				<-reached
				p.Crash(0)
				p.fault.Store(nil)
				<-proc.done
				if slices.Contains(p.Disk.Pins(), Cid(1).Cid) {
					t.Fatal("the node has pinned already")
				}
				c.Start(p)
				c.awaitStatus(p, 1, api.StatusPinned)
			})
		})
	}
}

// Unpins race with pins at every stage.
func TestUnpinRacesSlowPin(t *testing.T) {
	simulate(t, three, func(c *Cluster) {
		rng := c.newRand()
		unpin := func(through *Peer, number int) {
			c.must(c.Use(through, time.Minute, func(ctx context.Context, via *cluster.Cluster) error {
				_, err := via.Unpin(ctx, api.UnpinRequest{Cid: Cid(number)})
				return err
			}))
		}
		var all sync.WaitGroup
		for number := originContent; number < originContent+30; number++ {
			pauses := make([]time.Duration, 6)
			for i := range pauses {
				pauses[i] = time.Duration(rng.Int64N(int64(10 * time.Millisecond)))
			}
			through, another := c.randomPeer(rng), c.randomPeer(rng)
			all.Go(func() {
				c.Pin(through, number, replicas(2, 2))
				time.Sleep(pauses[0])
				c.Publish(number)
				time.Sleep(pauses[1])
				unpin(another, number)
				time.Sleep(pauses[2])
				c.Pin(through, number, replicas(2, 3))
				time.Sleep(pauses[3])
				if number%2 == 0 {
					unpin(another, number)
				}
			})
		}
		all.Wait()
		c.AwaitSettled()
		for _, p := range c.Peers() {
			for number := originContent; number < originContent+30; number += 2 {
				if slices.Contains(p.Disk.Pins(), Cid(number).Cid) {
					t.Errorf("%s still has %d", p.Name, number)
				}
			}
		}
	})
}

// A partitioned peer receives a snapshot while its tracker is working on older pins.
func TestSnapshotWhileTracking(t *testing.T) {
	simulate(t, Options{Peers: 3, TuneConsensus: smallSnapshots}, func(c *Cluster) {
		late := c.Follower()
		everywhere := replicas(api.Everywhere, api.Everywhere)
		for number := originContent; number < originContent+10; number++ {
			c.Pin(c.Leader(), number, everywhere) // not available yet
		}
		c.awaitStatus(late, originContent, api.StatusPinning)
		c.Isolate(late, true)
		for number := originContent; number < originContent+5; number++ {
			c.must(c.Use(c.others(late)[0], time.Minute, func(ctx context.Context, via *cluster.Cluster) error {
				_, err := via.Unpin(ctx, api.UnpinRequest{Cid: Cid(number)})
				return err
			}))
		}
		c.churn(c.others(late)[0], 0)
		sent := c.net.snapshots.Load()
		c.Isolate(late, false)
		c.until("a snapshot", func() error {
			if c.net.snapshots.Load() == sent {
				return errors.New("none was sent")
			}
			return nil
		})
		for number := originContent; number < originContent+10; number++ {
			c.Publish(number)
		}
		c.AwaitSettled()
		for number := originContent; number < originContent+10; number++ {
			if held := slices.Contains(late.Disk.Pins(), Cid(number).Cid); held != (number >= originContent+5) {
				t.Errorf("pin %d: held %v", number, held)
			}
		}
	})
}

// A peer that is repeatedly down for less than the grace period changes no allocation.
func TestFlappingPeer(t *testing.T) {
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		for number := range 20 {
			c.Pin(c.Peers()[number%4], number, replicas(1, 2))
		}
		c.AwaitSettled()
		before := make([]api.Pin, 0, 20)
		pins, err := c.pins(c.Leader())
		c.must(err)
		before = append(before, pins...)
		p := c.Follower()
		for n := range 6 {
			if n%2 == 0 {
				c.Isolate(p, true)
				time.Sleep(20 * time.Second)
				c.Isolate(p, false)
			} else {
				p.Crash(50)
				time.Sleep(20 * time.Second)
				c.Start(p)
			}
			time.Sleep(10 * time.Second)
		}
		c.AwaitSettled()
		after, err := c.pins(c.Leader())
		c.must(err)
		for i := range before {
			if before[i].Revision != after[i].Revision {
				t.Errorf("INV-CALM: pin %s moved from %v to %v", before[i].Cid, before[i].Allocations, after[i].Allocations)
			}
		}
	})
}

// A peer with a full disk reports that, and another takes over.
func TestFullDisk(t *testing.T) {
	simulate(t, three, func(c *Cluster) {
		full := c.Follower()
		full.Disk.SetCapacity(1)
		options := replicas(2, 2)
		options.UserAllocations = []peer.ID{full.ID}
		if result := c.Pin(c.Leader(), 1, options); !result.Pin.AllocatedTo(full.ID) {
			t.Fatalf("the requested allocations were ignored: %v", result.Pin.Allocations)
		}
		c.until("another holder", func() error {
			if got := c.Allocations(1); slices.Contains(got, full.ID) || len(got) != 2 {
				return errors.New("still the full one")
			}
			return nil
		})
		c.AwaitSettled()
	})
}

// If all disks are full, the error stays visible, and freed space is used.
func TestAllFull(t *testing.T) {
	simulate(t, three, func(c *Cluster) {
		for _, p := range c.Peers() {
			p.Disk.SetCapacity(1)
		}
		c.Pin(c.Leader(), 1, replicas(2, 2))
		var holder *Peer
		c.until("an error", func() error {
			holder = c.ByID(c.Allocations(1)[0])
			if got := c.status(c.Leader(), holder, 1); got.Status != api.StatusPinError || got.ErrorCode != api.CodeNoSpace {
				return errors.New(got.Status.String() + " " + got.Error)
			}
			return nil
		})
		for _, p := range c.Peers() {
			p.Disk.SetCapacity(0)
		}
		c.AwaitSettled()
	})
}

// INV-EXPIRY: a leader whose clock jumps two days ahead does not expire pins early. Once the clock
// is right, due pins expire.
func TestLeaderWithWrongClock(t *testing.T) {
	slow.Test(t)
	simulate(t, three, func(c *Cluster) {
		leader := c.Leader()
		options := replicas(2, 2)
		options.ExpireAt = time.Now().Add(10 * time.Minute)
		c.Pin(leader, 1, options)
		time.Sleep(20 * time.Second)
		leader.skew.Store(int64(48 * time.Hour))
		time.Sleep(2 * time.Minute)
		if got := c.Allocations(1); len(got) != 2 {
			t.Errorf("INV-EXPIRY: a pin with minutes left is allocated to %v", got)
		}
		for _, via := range c.Peers() {
			c.must(c.Use(via, requestTimeout, func(_ context.Context, via *cluster.Cluster) error {
				for _, want := range []string{api.AlertClock, api.AlertExpiryWaits} {
					if !slices.ContainsFunc(via.Alerts(), func(a api.Alert) bool { return a.Name == want && a.Peer == leader.ID }) {
						t.Errorf("%s is not among the alerts %+v", want, via.Alerts())
					}
				}
				return nil
			}))
		}
		leader.skew.Store(0)
		time.Sleep(6 * time.Minute)
		if got := c.Allocations(1); len(got) != 2 {
			t.Errorf("INV-EXPIRY: a pin with a minute left is allocated to %v", got)
		}
		time.Sleep(3 * time.Minute)
		if got := c.has(leader, 1); !errors.Is(got, api.ErrNotFound) {
			t.Errorf("a pin that is due is there still: %v", got)
		}
	})
}
