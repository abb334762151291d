package sim

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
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
