package sim

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/node/fake"
)

func (p *Peer) failWritesWith(code api.Code) {
	p.fault.Store(new(func(op fake.Op) error {
		if op.Name == "write" || op.Name == "put" {
			return api.Errorf(code, "the disk rejects writes")
		}
		return nil
	}))
}

// loseOneBlock makes a peer find that a block of one of its shards is missing, and returns that shard.
func (d stripedDAG) loseOneBlock(p *Peer) api.Cid {
	shard := d.shardsOn(p)[0].Cid
	p.Disk.Lose(shard.Cid)
	d.on(p, func(ctx context.Context, via *cluster.Cluster) error {
		_, err := via.Recover(ctx, shard, true)
		return err
	})
	return shard
}

func (d stripedDAG) shard(id api.Cid) api.Pin {
	pin, _, err := d.pinset().Get(id.Cid)
	d.must(err)
	return pin
}

// heldBy returns a check of the holders of a shard and their order.
func (d stripedDAG) heldBy(shard api.Cid, want ...peer.ID) func() error {
	return func() error {
		if got := d.shard(shard).Allocations; !slices.Equal(got, want) {
			return fmt.Errorf("shard %s is on %v, want %v", shard, got, want)
		}
		return nil
	}
}

func (d stripedDAG) pauseCluster() {
	d.on(d.Leader(), func(ctx context.Context, via *cluster.Cluster) error {
		_, err := via.Maintain(ctx, api.MaintenanceRequest{Begin: true, For: time.Hour})
		return err
	})
}

func TestStripeRepairKeepsAFailingHolder(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 3}, func(c *Cluster) {
		d, p := c.storeStriped("2+1"), c.Follower()
		spare := d.spare()
		p.failWritesWith(api.CodeInternal)
		spare.failWritesWith(api.CodeInternal)
		shard := d.loseOneBlock(p)
		d.within(6*time.Minute, d.heldBy(shard, p.ID, spare.ID)) // INV-LAST
		if got := d.shard(shard).Priority; got != api.PriorityHigh {
			t.Errorf("the rebuild of a stripe without margin has the priority %q", got)
		}
		d.within(6*time.Minute, d.heldBy(shard, p.ID)) // the spare peer is free again
		spare.fault.Store(nil)
		d.within(6*time.Minute, d.heldBy(shard, spare.ID))
		c.must(d.repaired())
	})
}

func TestStripeRepairWithoutMarginInMaintenance(t *testing.T) {
	simulate(t, Options{Peers: 3}, func(c *Cluster) {
		d := c.storeStriped("2+1")
		others := d.keepQuorumOn(c.Leader())
		spare := d.spare()
		d.pauseCluster()
		others[0].Crash(50)
		time.Sleep(40 * time.Second)
		c.must(d.holds(spare, 0)()) // INV-CALM
		d.within(90*time.Second, d.repaired)
		d.spare()
		others[1].Crash(50)
		c.remove(others[1])
		d.within(40*time.Second, d.repaired)
	})
}

func TestStripeRepairRetriesBeforeItMoves(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 3, Configure: keepDegraded}, func(c *Cluster) {
		d := c.storeStriped("2+1")
		others := d.keepQuorumOn(c.Leader())
		spare, p := d.spare(), others[0]
		d.pauseCluster()
		others[1].Crash(50)
		p.failWritesWith(api.CodeInternal)
		shard := d.loseOneBlock(p)
		time.Sleep(13 * time.Minute)
		p.fault.Store(nil)
		c.Start(others[1])
		time.Sleep(time.Minute)
		if c.must(d.holds(spare, 0)()); !p.Disk.Has(shard.Cid) {
			t.Error("the holder has not retried")
		}
	})
}

func TestStripeRepairCountsNoEmptyReplacement(t *testing.T) {
	slow.Test(t)
	for _, code := range []api.Code{api.CodeNoSpace, api.CodeInternal} {
		t.Run(string(code), func(t *testing.T) {
			simulate(t, Options{Peers: 4, Configure: withDefaultGrace}, func(c *Cluster) {
				d, others := c.storeStriped("2+2"), c.others(c.Leader())
				first := d.spare()
				first.delayFetches(2 * time.Minute)
				others[0].failWritesWith(code)
				shard := d.loseOneBlock(others[0])
				d.within(6*time.Minute, d.heldBy(shard, others[0].ID, first.ID))
				second := d.spare()
				time.Sleep(30 * time.Second)
				others[1].Crash(50)
				d.within(40*time.Second, d.holds(second, 1)) // only this stripe has no margin
				c.Start(others[1])
				d.within(6*time.Minute, d.heldBy(shard, first.ID))
			})
		})
	}
}
