package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/node/fake"
)

// degradedDAG is a 2+1 pin that has lost a peer, and is not repaired.
type degradedDAG struct {
	stripedDAG
	lost *Peer
}

func (c *Cluster) storeDegraded() degradedDAG {
	d := degradedDAG{stripedDAG: c.storeStriped("2+1"), lost: c.Follower()}
	d.lost.Crash(50)
	time.Sleep(15 * time.Second)
	return d
}

func (d degradedDAG) live() []*Peer { return d.others(d.lost) }

// lostLeaves returns the leaves that only decoding can supply.
func (d degradedDAG) lostLeaves() []blocks.Block {
	leaves := slices.DeleteFunc(slices.Clone(d.blocks[:movedLeaves]), func(b blocks.Block) bool {
		return slices.ContainsFunc(d.live(), func(p *Peer) bool { return p.Disk.Has(b.Cid()) })
	})
	if len(leaves) == 0 {
		d.t.Fatalf("%s had no leaf", d.lost.Name)
	}
	return leaves
}

// delayFetches makes every fetch fail until resume is called.
func (d degradedDAG) delayFetches() (resume func()) {
	refuse := func(op fake.Op) error {
		if op.Name == "fetch" {
			return api.Errorf(api.CodeInternal, "not yet")
		}
		return nil
	}
	for _, p := range d.live() {
		p.fault.Store(&refuse)
	}
	return func() {
		for _, p := range d.live() {
			p.fault.Store(nil)
		}
	}
}

func (d degradedDAG) pinParent() {
	parent := merkledag.NodeWithData([]byte("parent"))
	d.must(parent.AddNodeLink("old", d.blocks[movedLeaves].(*merkledag.ProtoNode)))
	d.must(d.Origin.PutBlocks(context.Background(), []blocks.Block{parent}))
	d.pinAs(api.NewCid(parent.Cid()), replicas(1, 1))
}

func (d degradedDAG) tryCollecting() {
	for _, p := range d.live() {
		_ = d.Use(p, time.Minute, collectAll) // it may be deferred
	}
}

func (d degradedDAG) stores(wanted []blocks.Block) func() error {
	return func() error {
		for _, b := range wanted {
			if !slices.ContainsFunc(d.live(), func(p *Peer) bool { return p.Disk.Has(b.Cid()) }) {
				return fmt.Errorf("INV-LINKED: no live peer has block %s", b.Cid())
			}
		}
		return nil
	}
}

func (d degradedDAG) swept() error {
	if n := d.pinset().ShardCount(); n > 0 {
		return fmt.Errorf("INV-SWEPT: %d shards remain", n)
	}
	return nil
}

func TestPendingPinsDecodeARemovedPin(t *testing.T) {
	slow.Test(t)
	for name, accept := range map[string]func(degradedDAG) (wanted []blocks.Block){
		"a parent": func(d degradedDAG) []blocks.Block {
			d.pinParent()
			d.unpinRoot()
			return d.blocks
		},
		"a single block": func(d degradedDAG) []blocks.Block {
			leaf := d.lostLeaves()[:1]
			d.pinAs(api.NewCid(leaf[0].Cid()), replicas(1, 1))
			d.unpinRoot()
			return leaf
		},
		"the same CID, later": func(d degradedDAG) []blocks.Block {
			d.unpinRoot()
			time.Sleep(time.Minute)
			d.pinAs(d.root, replicas(1, 1))
			return d.blocks
		},
		"without any index or the leader's memory": func(d degradedDAG) []blocks.Block {
			d.pinParent()
			d.unpinRoot()
			for _, p := range d.live() {
				p.Stop()
				d.must(p.fs.RemoveAll(p.fs.PathJoin(dir, "shard-index")))
			}
			d.Start(d.live()...)
			return d.blocks
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Options{Peers: 4, Configure: keepDegraded}, func(c *Cluster) {
				d := c.storeDegraded()
				d.lostLeaves()
				resume := d.delayFetches()
				wanted := accept(d)
				d.tryCollecting()
				time.Sleep(10*time.Minute + 10*time.Second) // longer than degraded stripes stay in any case
				d.tryCollecting()
				resume()
				d.within(30*time.Minute, d.stores(wanted)) // the retries have backed off
				d.within(time.Minute, d.swept)
				d.tryCollecting()
				d.must(d.stores(wanted)())
			})
		})
	}
}

func TestRemovedDegradedStripesGoAway(t *testing.T) {
	slow.Test(t)
	for name, test := range map[string]struct {
		remove func(degradedDAG)
		limit  time.Duration
	}{
		"in time":      {degradedDAG.unpinRoot, 11 * time.Minute},
		"at a GC":      {func(d degradedDAG) { d.unpinRoot(); time.Sleep(5 * time.Second); d.tryCollecting() }, 10 * time.Second},
		"if converted": {func(d degradedDAG) { d.must(d.requestForm(ops.ToWhole, "")) }, time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Options{Peers: 4, Configure: keepDegraded}, func(c *Cluster) {
				d := c.storeDegraded()
				test.remove(d)
				d.within(test.limit, d.swept)
			})
		})
	}
}

// A restarted peer has not seen the shards of the lost peer complete.
func TestDecodableStripesDoNotDelayGC(t *testing.T) {
	simulate(t, Options{Peers: 4, Configure: keepDegraded}, func(c *Cluster) {
		d := c.storeDegraded()
		p := d.live()[0]
		p.Stop()
		c.Start(p)
		time.Sleep(15 * time.Second)
		c.must(errors.Join(c.Use(p, time.Minute, collectAll), c.Use(d.live()[1], time.Minute, collectAll)))
		d.unpinRoot()
		c.must(c.Use(d.live()[2], time.Minute, collectAll))
	})
}

// On a full disk, stripes and their blocks stay only for pending pins of their namespace or the operator. (INV-LINKED)
func TestCustomerKeepsOnlyItsOwnStripesOnAFullDisk(t *testing.T) {
	slow.Test(t)
	for pending, stay := range map[string]bool{"alice": true, "bob": false, api.DefaultNamespace: true} {
		t.Run(pending, func(t *testing.T) {
			simulate(t, Options{Peers: 3}, func(c *Cluster) {
				d := degradedDAG{stripedDAG: stripedDAG{c.newMovedDAG()}}
				c.WaitAllUp()
				c.createNamespace(api.Namespace{Name: "alice"})
				c.createNamespace(api.Namespace{Name: "bob"})
				d.must(d.Origin.PutBlocks(context.Background(), d.blocks))
				d.pinIn("alice", api.PinOptions{Erasure: "2+1"})
				d.collectWholeCopies()
				defer c.pinSlowly(pending)()
				d.unpinIn("alice")
				expect := func(kept bool) {
					time.Sleep(time.Minute)
					d.tryCollecting()
					shards, blocks := d.swept() != nil, d.stores(d.blocks[:movedLeaves])() == nil
					if shards != kept || blocks != kept {
						t.Errorf("shards stay: %t, blocks stay: %t, want %t", shards, blocks, kept)
					}
				}
				expect(true)
				for _, p := range c.Peers() {
					p.Disk.SetCapacity(32 << 20)
				}
				expect(stay)
			})
		})
	}
}

// pinSlowly makes a pin whose fetch stores its root, and then waits until resume is called.
func (c *Cluster) pinSlowly(namespace string) (resume func()) {
	root, leaf, resumed := merkledag.NodeWithData(nil), merkledag.NewRawNode([]byte("slow")), make(chan struct{})
	c.must(root.AddNodeLink("leaf", leaf))
	c.must(c.Origin.PutBlocks(context.Background(), []blocks.Block{root, leaf}))
	for _, p := range c.Peers() {
		p.fault.Store(new(func(op fake.Op) error {
			if op.Name == "write" && p.Disk.Has(root.Cid()) {
				<-resumed
			}
			return nil
		}))
	}
	movedDAG{Cluster: c, root: api.NewCid(root.Cid())}.pinIn(namespace, replicas(1, 1))
	return func() { close(resumed) }
}
