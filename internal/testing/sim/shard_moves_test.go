package sim

import (
	"bytes"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/replica/proof"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/node/fake"
	"github.com/holdfast-ipfs/holdfast/state"
)

const movedLeaves, movedLeafBytes = 48, 32 << 10

// movedDAG is a DAG of about 24 shards.
type movedDAG struct {
	*Cluster
	root   api.Cid
	blocks []blocks.Block // the root is last
}

func (c *Cluster) awaitSharding() {
	c.until("sharding to be enabled", func() error {
		for _, version := range c.enabledVersions() {
			if version < api.ShardingSince {
				return fmt.Errorf("the version is %d", version)
			}
		}
		return nil
	})
}

func (c *Cluster) newMovedDAG() movedDAG {
	c.awaitSharding()
	d, root := movedDAG{Cluster: c}, merkledag.NodeWithData(nil)
	for i := range movedLeaves {
		leaf := merkledag.NewRawNode(bytes.Repeat([]byte{byte(i)}, movedLeafBytes))
		c.must(root.AddNodeLink(fmt.Sprint(i), leaf))
		d.blocks = append(d.blocks, leaf)
	}
	d.root, d.blocks = api.NewCid(root.Cid()), append(d.blocks, root)
	return d
}

func (d movedDAG) on(p *Peer, request func(context.Context, *cluster.Cluster) error) {
	d.t.Helper()
	d.until("a request to "+p.Name, func() error { return d.Use(p, time.Minute, request) })
}

func (d movedDAG) pinAs(id api.Cid, options api.PinOptions) {
	options.Origins = d.Origin.addresses()
	d.on(d.Leader(), func(ctx context.Context, via *cluster.Cluster) error {
		_, err := via.Pin(ctx, api.PinRequest{Cid: id, Options: options})
		return err
	})
}

func inSmallShards(options api.PinOptions) api.PinOptions {
	options.Shard, options.ShardSize = true, api.MinShardSize
	return options
}

// store pins the DAG, and then removes it from the origin.
func (d movedDAG) store(options api.PinOptions) movedDAG {
	d.must(d.Origin.PutBlocks(context.Background(), d.blocks))
	d.pinAs(d.root, options)
	d.AwaitSettled()
	time.Sleep(5 * time.Second) // for the peers' reports
	d.must(d.Origin.GC(context.Background(), nil))
	return d
}

func (d movedDAG) pinset() *state.Pinset { return d.Leader().proc.Load().daemon.Pinset() }

func (d movedDAG) stored() (root api.Pin, shards []api.Pin) {
	root, _, err := d.pinset().Get(d.root.Cid)
	if d.must(err); root.Sharding == nil {
		return root, nil
	}
	for shard, err := range d.pinset().Shards(root.Sharding.Layout) {
		d.must(err)
		shards = append(shards, shard)
	}
	return root, shards
}

func (d movedDAG) firstHolder() *Peer {
	root, _ := d.stored()
	return d.ByID(root.Allocations[0])
}

func collectAll(ctx context.Context, via *cluster.Cluster) error {
	return via.CollectGarbage(ctx, func(api.RepoGCKey) {})
}

// expectCopies waits until GC leaves every leaf on exactly so many members.
func (d movedDAG) expectCopies(want int) {
	d.t.Helper()
	d.until("the copies", func() error {
		time.Sleep(15 * time.Second)
		for _, p := range d.members() {
			d.on(p, collectAll)
		}
		for i, leaf := range d.blocks[:movedLeaves] {
			if have := slices.DeleteFunc(d.members(), func(p *Peer) bool { return !p.Disk.Has(leaf.Cid()) }); len(have) != want {
				return fmt.Errorf("leaf %d has %d copies, want %d", i, len(have), want)
			}
		}
		return nil
	})
}

func (d movedDAG) drainAway(p *Peer) {
	d.until("the drain to begin", func() error { return d.requestDrain(api.DrainRequest{Peer: p.ID, Begin: true}, nil) })
	d.awaitDrained(p)
	d.remove(p)
}

func (d movedDAG) unpinRoot() {
	d.on(d.Leader(), func(ctx context.Context, via *cluster.Cluster) error {
		_, err := via.Unpin(ctx, api.UnpinRequest{Cid: d.root})
		return err
	})
}

func TestShardMovesAfterARestartAndALoss(t *testing.T) {
	simulate(t, Options{Peers: 4, Configure: func(c *config.Config) { c.BelowMaxGrace = 2 * time.Minute }}, func(c *Cluster) {
		d := c.newMovedDAG().store(inSmallShards(api.PinOptions{}))
		_, before := d.stored()
		p := d.firstHolder()
		p.Crash(50)
		time.Sleep(time.Minute)
		c.Start(p)
		c.AwaitSettled()
		if _, after := d.stored(); len(before) < 2 || !reflect.DeepEqual(before, after) {
			t.Errorf("INV-CALM: the shards changed from %v to %v", before, after)
		}
		p.Crash(50)
		time.Sleep(2 * time.Minute)
		d.expectCopies(2)
		c.remove(p)
	})
}

// No peer has space for the entire content.
func TestShardMovesInADrain(t *testing.T) {
	simulate(t, Options{Peers: 5}, func(c *Cluster) {
		for _, p := range c.Peers() {
			p.Disk.SetCapacity(movedLeaves * movedLeafBytes * 3 / 4)
		}
		d := c.newMovedDAG().store(inSmallShards(replicas(1, 1)))
		_, shards := d.stored()
		p := c.ByID(shards[0].Allocations[0])
		for _, prepare := range []func(){func() {}, p.Stop} {
			prepare()
			time.Sleep(20 * time.Second)
			err := c.Use(c.Leader(), time.Minute, func(ctx context.Context, via *cluster.Cluster) error {
				return via.RemovePeer(ctx, api.RemoveRequest{Peer: p.ID})
			})
			if api.CodeOf(err) != api.CodeConflict || strings.Count(err.Error(), d.root.String()) != 1 {
				t.Fatalf("INV-LAST: removing the only holder of a shard of %s: %v", d.root, err)
			}
		}
		c.Start(p)
		c.AwaitSettled()
		d.drainAway(d.firstHolder())
		d.expectCopies(1)
	})
}

func TestShardMovesOfABuildWithoutContent(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 5}, func(c *Cluster) {
		d := c.newMovedDAG()
		d.must(c.Origin.PutBlocks(context.Background(), d.blocks[1:]))
		d.pinAs(d.root, inSmallShards(replicas(2, 2)))
		time.Sleep(3 * time.Minute)
		d.on(d.firstHolder(), collectAll)
		d.drainAway(d.firstHolder())
		d.must(c.Origin.PutBlocks(context.Background(), d.blocks))
		c.Settle()
		d.expectCopies(2)
	})
}

func TestShardMovesByRebalanceAndPolicy(t *testing.T) {
	simulate(t, Options{Peers: 3}, func(c *Cluster) {
		const size = movedLeaves * movedLeafBytes
		d := c.newMovedDAG().store(inSmallShards(api.PinOptions{}))
		before, _ := d.stored()
		added := c.Join()
		for _, p := range c.Peers() {
			p.Disk.SetCapacity(2 * size)
		}
		time.Sleep(15 * time.Second)
		_, err := c.rebalance(api.RebalanceRequest{Begin: true})
		c.must(err)
		time.Sleep(30 * time.Second)
		d.expectCopies(2)
		if root, shards := d.stored(); root.Revision != before.Revision || len(added.Disk.Pins()) < len(shards)/4 {
			t.Errorf("the new peer has %d of %d shards; the root is %+v", len(added.Disk.Pins()), len(shards), root)
		}
		for _, p := range c.Peers() {
			p.Stop()
			p.config.ReplicationMin, p.config.ReplicationMax = 2, 3
			c.Start(p)
		}
		c.until("the defaults to be applied", func() error { _, err := c.policy(api.PolicyRequest{Begin: true}); return err })
		d.expectCopies(3)
	})
}

func TestShardMovesInConversions(t *testing.T) {
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		d := c.newMovedDAG().store(replicas(2, 2))
		for _, req := range []ops.ConvertRequest{{Cid: d.root, To: ops.ToShards, ShardSize: api.MinShardSize}, {Cid: d.root, To: ops.ToWhole}} {
			d.on(c.Leader(), func(ctx context.Context, via *cluster.Cluster) error {
				_, err := ops.Convert.Call(caller.Self(ctx), via.Operations(), req)
				return err
			})
			d.expectCopies(2)
			var report api.Proof
			d.on(d.firstHolder(), func(ctx context.Context, via *cluster.Cluster) (err error) {
				report, err = via.Prove(ctx, api.Challenge{Cid: d.root})
				return err
			})
			proven, err := proof.Verify(report)
			if err != nil || len(proven) < 2 ||
				slices.ContainsFunc(proven, func(p api.Proven) bool {
					return p.Error != "" || p.Partly != "" || p.InShards != (req.To == ops.ToShards)
				}) {
				t.Errorf("the proof as %s: %+v, %v", req.To, proven, err)
			}
		}
	})
}

// A pending pin links to a sharded pin that is removed (INV-LINKED).
func TestShardMovesIntoALinkingPin(t *testing.T) {
	simulate(t, Options{Peers: 3}, func(c *Cluster) {
		d := c.newMovedDAG().store(inSmallShards(replicas(1, 1)))
		parent, holder := merkledag.NodeWithData([]byte("parent")), d.firstHolder()
		c.must(parent.AddNodeLink("old", d.blocks[movedLeaves].(*merkledag.ProtoNode)))
		c.must(c.Origin.PutBlocks(context.Background(), []blocks.Block{parent}))
		refuse := func(op fake.Op) error {
			if op.Name == "fetch" {
				return api.Errorf(api.CodeInternal, "not yet")
			}
			return nil
		}
		d.expectCopies(1)
		holder.fault.Store(&refuse)
		d.pinAs(api.NewCid(parent.Cid()), only(holder))
		d.unpinRoot()
		c.until("the shards to be unpinned", func() error {
			if slices.ContainsFunc(c.Peers(), func(p *Peer) bool { return len(p.Disk.Pins()) > 0 }) {
				return api.ErrConflict
			}
			return nil
		})
		for _, p := range c.Peers() {
			_ = c.Use(p, time.Minute, collectAll) // it may be deferred
		}
		holder.fault.Store(nil)
		c.Settle()
		d.expectCopies(1)
	})
}
