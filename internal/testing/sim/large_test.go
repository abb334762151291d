package sim

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/node/fake"
)

// publishLarge adds a DAG with the given number of leaves to the origin.
func (c *Cluster) publishLarge(pieces int) api.Cid {
	c.t.Helper()
	root := merkledag.NodeWithData(nil)
	var all []blocks.Block
	for i := range pieces {
		piece := block(1000 + i)
		c.must(root.AddRawLink("", &ipld.Link{Cid: piece.Cid()}))
		all = append(all, piece)
	}
	c.must(c.Origin.PutBlocks(context.Background(), append(all, root)))
	return api.NewCid(root.Cid())
}

// pinLarge pins such a DAG.
func (c *Cluster) pinLarge(id api.Cid, options api.PinOptions) {
	c.t.Helper()
	options.Origins = c.Origin.addresses()
	c.must(c.Use(c.Leader(), time.Minute, func(ctx context.Context, via *cluster.Cluster) error {
		_, err := via.Pin(ctx, api.PinRequest{Cid: id, Options: options, Reset: api.Reset{Clear: []string{"max-size"}}})
		return err
	}))
}

// pinAndStatus returns a pin and its status on its holder.
func (c *Cluster) pinAndStatus(id api.Cid) (pin api.Pin, held api.PinInfoShort, err error) {
	err = c.Use(c.Leader(), requestTimeout, func(ctx context.Context, via *cluster.Cluster) error {
		if pin, err = via.Allocation(ctx, id); err != nil {
			return err
		}
		info, err := via.Status(ctx, id, false)
		held = info.PeerMap[pin.Allocations[0].String()]
		return err
	})
	return pin, held, err
}

// runGCPeriodically runs GC on every node every two minutes until end is called, as the embedded
// node does when its disk is full.
func (c *Cluster) runGCPeriodically() (end func()) {
	done, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		for {
			select {
			case <-time.After(2 * time.Minute):
			case <-done:
				return
			}
			for _, p := range c.Peers() {
				_ = c.Use(p, requestTimeout, func(ctx context.Context, via *cluster.Cluster) error {
					return via.CollectGarbage(ctx, func(api.RepoGCKey) {})
				}) // a failed run is retried in the next round
			}
		}
	}()
	return func() { close(done); <-ended }
}

// A pin that fits nowhere does not keep any disk full and reports the missing space, while small
// pins succeed. It moves to a peer once one has enough space.
func TestLargerThanEveryDisk(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		const size = 60
		defer c.runGCPeriodically()()
		var written atomic.Int64
		for _, p := range c.Peers() {
			p.Disk.SetCapacity(size * 2 / 3 * blockBytes)
			fault := func(op fake.Op) error {
				if op.Name == "write" {
					written.Add(1)
				}
				return nil
			}
			p.fault.Store(&fault)
		}
		time.Sleep(5 * time.Second) // let all peers report their disk usage
		large := c.publishLarge(size)
		c.pinLarge(large, replicas(1, 1))
		small := func(from, to int) {
			for i := from; i < to; i++ {
				c.Pin(c.Leader(), i, replicas(2, 2))
				c.until("two copies of a small pin", func() error {
					if copies := c.copies(i); copies < 2 {
						return fmt.Errorf("%d copies of %d on %v", copies, i, c.Allocations(i))
					}
					return nil
				})
				time.Sleep(time.Minute)
			}
		}
		small(0, 20)
		c.until("the large pin to say what it lacks", func() error {
			_, held, err := c.pinAndStatus(large)
			if err == nil && (held.ErrorCode != api.CodeNoSpace || held.NextAttempt != nil || !strings.Contains(held.Error, "the emptiest other peer has")) {
				err = fmt.Errorf("%+v", held)
			}
			return err
		})
		before := written.Load()
		small(20, 40)
		if in := written.Load() - before; before > 4*size || in > 40 {
			t.Errorf("%d blocks were written while the large pin was tried, and %d for 20 small ones later", before, in)
		}
		roomy := c.Peers()[3]
		roomy.Disk.SetCapacity(10 * size * blockBytes)
		c.until("the large pin to move to the peer with space", func() error {
			pin, held, err := c.pinAndStatus(large)
			if err == nil && (held.Status != api.StatusPinned || !pin.AllocatedTo(roomy.ID)) {
				err = errors.New(held.Status.String() + ": " + held.Error)
			}
			return err
		})
		for _, p := range c.Peers() {
			p.Disk.SetCapacity(0)
		}
	})
}

// Each peer fetches a pin that exceeds its max-size only once, however often it is requested, and a
// holder can be drained.
func TestRefusedPin(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		large := c.publishLarge(60)
		var fetches atomic.Int64
		for _, p := range c.Peers() {
			fault := func(op fake.Op) error {
				if op.Name == "fetch" && op.Cid == large.Cid {
					fetches.Add(1)
				}
				return nil
			}
			p.fault.Store(&fault)
		}
		options := replicas(2, 2)
		ask := func(size api.Bytes) {
			options.MaxSize = size
			c.pinLarge(large, options)
			time.Sleep(time.Minute)
		}
		for i := range 3 {
			options.Name = fmt.Sprint("night ", i)
			ask(20 * blockBytes)
		}
		pin, held, err := c.pinAndStatus(large)
		if n := fetches.Load(); err != nil || held.Reason != api.ReasonTooLarge || n != 2 {
			t.Fatalf("after %d fetches: %+v, %v", n, held, err)
		}
		p := c.ByID(pin.Allocations[0])
		c.until("the drain to begin", func() error { return c.requestDrain(api.DrainRequest{Peer: p.ID, Begin: true}, nil) })
		c.awaitDrained(p)
		if n := fetches.Load(); n != 3 {
			t.Errorf("a drain made %d fetches of 2", n)
		}
		c.remove(p)
		ask(0)
	})
}

// A peer that had no space for a pin can be drained even though all others refuse the pin.
func TestRefusedPinOfFullPeer(t *testing.T) {
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		p := c.Peers()[1]
		p.Disk.SetCapacity(10 * blockBytes)
		large := c.publishLarge(60)
		options := replicas(1, 1)
		options.MaxSize, options.UserAllocations = 20*blockBytes, []peer.ID{p.ID}
		c.pinLarge(large, options)
		c.until("the drain to begin", func() error { return c.requestDrain(api.DrainRequest{Peer: p.ID, Begin: true}, nil) })
		c.awaitDrained(p)
		c.remove(p)
		c.pinLarge(large, replicas(1, 1))
	})
}

// A max-size is set while the only complete holder is down, so the others refuse the pin. The limit
// is then lifted so that they fetch it when the holder is drained, even if it has lost a block.
func TestLastCopyOfRefusedPin(t *testing.T) {
	for name, lost := range map[string]bool{"whole": false, "not whole any more": true} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Options{Peers: 4}, func(c *Cluster) {
				large := c.publishLarge(60)
				options := replicas(1, 1)
				ask := func(size api.Bytes) {
					options.MaxSize = size
					c.pinLarge(large, options)
				}
				ask(0)
				time.Sleep(time.Minute)
				pin, held, err := c.pinAndStatus(large)
				if err != nil || held.Status != api.StatusPinned {
					t.Fatalf("%+v, %v", held, err)
				}
				p := c.ByID(pin.Allocations[0])
				p.Crash(0)
				ask(20 * blockBytes) // no running peer knows its size
				c.Start(p)
				if lost {
					p.Disk.Lose(block(1059).Cid())
					c.must(c.Use(p, time.Minute, func(ctx context.Context, via *cluster.Cluster) error {
						_, err := via.Recover(ctx, large, true) // makes it detect the loss
						return err
					}))
				}
				c.until("the drain to begin", func() error { return c.requestDrain(api.DrainRequest{Peer: p.ID, Begin: true}, nil) })
				c.awaitDrained(p)
				pin, held, err = c.pinAndStatus(large)
				if err != nil || held.Status != api.StatusPinned || pin.MaxSize != 0 || pin.AllocatedTo(p.ID) {
					t.Errorf("%+v of %+v, %v", held, pin, err)
				}
				c.remove(p)
			})
		})
	}
}
