package sim

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/promise"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// loseShards pins a DAG in the namespace b, and crashes two peers without which it cannot be read.
func (c *Cluster) loseShards(options api.PinOptions) (d movedDAG, layout string, restart func()) {
	d = c.withCustomers()
	d.pinIn("b", options)
	d.expectCode(options.Erasure)
	layout, restart = d.crashTwoHolders()
	return d, layout, restart
}

func (d movedDAG) crashTwoHolders() (layout string, restart func()) {
	time.Sleep(20 * time.Second) // until all voters are chosen
	root, shards := d.stored()
	lost := slices.Concat(shards[0].Allocations, shards[len(shards)-1].Allocations)[:2]
	for _, id := range lost {
		d.ByID(id).Crash(0)
	}
	time.Sleep(20 * time.Second)
	return root.Sharding.Layout, func() {
		for _, id := range lost {
			d.Start(d.ByID(id))
		}
	}
}

func TestPinByCIDReplacesLostShards(t *testing.T) {
	slow.Test(t)
	for form, options := range map[string]api.PinOptions{"shards": inLargeShards(""), "stripes": {Erasure: "2+1"}} {
		for _, namespace := range []string{"a", "b"} {
			t.Run(form+"/"+namespace, func(t *testing.T) {
				simulate(t, Options{Peers: 6}, func(c *Cluster) {
					d, lost, restart := c.loseShards(options)
					defer restart()
					d.pinIn(namespace, api.PinOptions{})
					time.Sleep(time.Minute)
					if root, _ := d.stored(); !root.RootOnly() || root.Sharding.Layout == lost || root.Sharding.Erasure != options.Erasure {
						c.t.Errorf("the lost shards are not replaced: %+v, next %+v", root.Sharding, root.Sharding.Target())
					}
				})
			})
		}
	}
}

// INV-FORM
func TestPinByCIDKeepsShardsThatReturn(t *testing.T) {
	simulate(t, Options{Peers: 5}, func(c *Cluster) {
		d, layout, restart := c.loseShards(api.PinOptions{Erasure: "3+1"})
		c.must(c.Origin.GC(context.Background(), nil))
		d.pinIn("b", api.PinOptions{})
		time.Sleep(2 * time.Minute)
		if root, _ := d.stored(); root.Sharding.Layout != layout || root.Sharding.Next == nil {
			c.t.Errorf("want the old shards and a next layout, got %+v", root.Sharding)
		}
		restart()
		d.expectCode("3+1")
	})
}

// INV-FORM: the next layout may have the only copy of some blocks.
func TestPinByCIDKeepsItsBuildWhenAClaimLeaves(t *testing.T) {
	simulate(t, Options{Peers: 5}, func(c *Cluster) {
		d, _, restart := c.loseShards(api.PinOptions{Erasure: "2+1"})
		defer restart()
		c.must(c.Origin.GC(context.Background(), nil))
		d.pinIn("a", api.PinOptions{Shard: true})
		time.Sleep(10 * time.Second)
		d.pinIn("b", api.PinOptions{})
		before, _ := d.stored()
		d.unpinIn("a")
		time.Sleep(30 * time.Second)
		if after, _ := d.stored(); after.Sharding.Next == nil || after.Sharding.Next.Layout != before.Sharding.Target().Layout {
			c.t.Errorf("the build %+v has become %+v", before.Sharding.Next, after.Sharding.Next)
		}
	})
}

// INV-FORM: the next layout has the only readable copy. The requested form follows it.
func TestRequestKeepsTheLayoutThatReplacesLostShards(t *testing.T) {
	slow.Test(t)
	for name, test := range map[string]struct {
		request func(movedDAG)
		form    api.Form
	}{
		"convert back":      {func(d movedDAG) { d.must(d.requestForm(ops.ToErasure, "2+1")) }, "2+1"},
		"convert to whole":  {func(d movedDAG) { d.must(d.requestForm(ops.ToWhole, "")) }, api.FormWhole},
		"convert to a code": {func(d movedDAG) { d.must(d.requestForm(ops.ToErasure, "3+1")) }, "3+1"},
		"pin again":         {func(d movedDAG) { d.pinAs(d.root, api.PinOptions{Erasure: "2+1"}) }, "2+1"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Options{Peers: 6}, func(c *Cluster) {
				d := c.newAddedDAG()
				d.add(api.DefaultNamespace, api.PinOptions{Erasure: "2+1"})
				time.Sleep(20 * time.Second) // until all voters are chosen
				_, shards := d.stored()
				d.add(api.DefaultNamespace, api.PinOptions{Erasure: "4+2"})
				for _, shard := range shards[:2] {
					c.ByID(shard.Allocations[0]).Crash(0)
					defer c.Start(c.ByID(shard.Allocations[0]))
				}
				time.Sleep(20 * time.Second)
				before, _ := d.stored()
				test.request(d.movedDAG)
				time.Sleep(time.Minute)
				if after, _ := d.stored(); after.Sharding == nil || after.Sharding.Target().Layout != before.Sharding.Next.Layout {
					c.t.Fatalf("the next layout %+v has become %+v", before.Sharding.Next, after.Sharding.Target())
				}
				time.Sleep(10 * time.Minute)
				d.awaitForm(test.form != api.FormWhole)
				if root, _ := d.stored(); promise.FormOf(root.Sharding) != test.form {
					t.Errorf("the pin ends as %+v", root.Sharding)
				}
				d.wantCopies(2)
			})
		})
	}
}

// The stripes of a removed pin stay for a while, and must not make "peers rm" refuse their dead holders.
func TestLeftoverShardsAreNoLastCopies(t *testing.T) {
	simulate(t, Options{Peers: 5}, func(c *Cluster) {
		d, _, restart := c.loseShards(api.PinOptions{Erasure: "2+1"})
		defer restart()
		count := func() (last int) {
			for _, p := range slices.DeleteFunc(slices.Clone(c.Peers()), (*Peer).up) {
				for _, err := range c.Leader().proc.Load().daemon.Cluster().LastCopies(context.Background(), []peer.ID{p.ID}) {
					c.must(err)
					last++
				}
			}
			return last
		}
		before := count()
		d.unpinIn("b")
		if after, shards := count(), d.pinset().ShardCount(); before == 0 || after > 0 || shards == 0 {
			t.Errorf("%d last copies before the unpin, and %d of %d shards after it", before, after, shards)
		}
	})
}
