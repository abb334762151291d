package sim

import (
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
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

func (d movedDAG) pinIn(namespace string, options api.PinOptions) {
	options.Origins = d.Origin.addresses()
	d.on(d.Leader(), func(ctx context.Context, via *cluster.Cluster) error {
		_, err := via.Pin(api.WithCaller(ctx, api.Caller{Namespace: namespace}), api.PinRequest{Cid: d.root, Options: options})
		return err
	})
}

// awaitFailure waits until every holder of the root has failed for a reason.
func (d movedDAG) awaitFailure(reason api.PinReason) {
	d.t.Helper()
	d.on(d.Leader(), func(ctx context.Context, via *cluster.Cluster) error {
		info, err := via.Status(ctx, d.root, false)
		if reports := copies.In(info); err != nil || reports.Failed == 0 || reports.Any(func(h copies.Holder) bool { return h.Reason != reason }) {
			return fmt.Errorf("want %s, got %+v: %w", reason, info, err)
		}
		return nil
	})
}

// The second builder needs none of the leaves that the first one has put into shards.
func TestShardBuildResumesOnAnotherPeer(t *testing.T) {
	simulate(t, Options{Peers: 5}, func(c *Cluster) {
		d := c.newMovedDAG()
		c.must(c.Origin.PutBlocks(context.Background(), slices.Delete(slices.Clone(d.blocks), movedLeaves-1, movedLeaves)))
		d.pinAs(d.root, inSmallShards(replicas(2, 2)))
		time.Sleep(10 * time.Second)
		root, shards := d.stored()
		if root.Sharding.State != api.ShardsBuilding || len(shards) < 5 {
			c.t.Fatalf("%d shards, %+v", len(shards), root.Sharding)
		}
		_, err := ops.Convert.Call(caller.Self(context.Background()), c.Leader().proc.Load().daemon.Cluster().Operations(),
			ops.ConvertRequest{Cid: d.root, To: ops.ToWhole})
		if api.CodeOf(err) != api.CodeConflict {
			c.t.Fatalf("a conversion would drop the shards that exist: %v", err)
		}
		builder := d.firstHolder()
		builder.Crash(0)
		c.must(c.Origin.GC(context.Background(), nil))
		c.must(c.Origin.PutBlocks(context.Background(), d.blocks[3:]))
		time.Sleep(time.Minute)
		if root, shards = d.stored(); !root.Sharding.Complete() || root.Sharding.Blocks != movedLeaves+1 || root.Sharding.Shards > movedLeaves/2+2 {
			c.t.Fatalf("%d shards, %+v", len(shards), root.Sharding)
		}
		d.expectCopies(2)
		c.Start(builder)
	})
}

func TestShardsBeyondAQuotaAreRemoved(t *testing.T) {
	simulate(t, Options{Peers: 3}, func(c *Cluster) {
		d := c.newMovedDAG()
		c.createNamespace(api.Namespace{Name: "small", Quota: api.Quota{MaxBytes: 1 << 20}})
		c.must(c.Origin.PutBlocks(context.Background(), d.blocks))
		d.pinIn("small", inSmallShards(api.PinOptions{}))
		expectRefused := func() {
			c.t.Helper()
			d.awaitFailure(api.ReasonTooLarge)
			time.Sleep(30 * time.Second)
			before, _ := d.stored()
			d.expectCopies(0)
			if after, shards := d.stored(); len(shards) > 0 || !reflect.DeepEqual(before.Sharding, after.Sharding) {
				c.t.Fatalf("the build is repeated: %+v, %+v", before.Sharding, after.Sharding)
			}
		}
		expectRefused()
		d.pinIn(api.DefaultNamespace, api.PinOptions{})
		d.expectCopies(2)
		d.unpinRoot()
		expectRefused()
		d.pinIn(api.DefaultNamespace, api.PinOptions{}) // so that the cluster settles
	})
}

func TestShardsOfAPinThatFitsNowhere(t *testing.T) {
	simulate(t, Options{Peers: 4, Configure: func(c *config.Config) { c.ReplicationMax = 1 }}, func(c *Cluster) {
		d := c.newMovedDAG()
		for _, p := range c.Peers() {
			p.Disk.SetCapacity(1 << 20)
		}
		c.must(c.Origin.PutBlocks(context.Background(), d.blocks))
		d.pinAs(d.root, api.PinOptions{})
		d.awaitFailure(api.ReasonDiskFull)
		d.pinAs(d.root, inSmallShards(api.PinOptions{}))
		d.expectCopies(1)
		c.AwaitSettled()
		if root, _ := d.stored(); !root.RootOnly() || !root.Sharding.Complete() {
			c.t.Errorf("%+v", root.Sharding)
		}
	})
}

func TestShardsFollowTheirPin(t *testing.T) {
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		d := c.newMovedDAG().store(inSmallShards(replicas(1, 1)))
		c.createNamespace(api.Namespace{Name: "other"})
		d.pinIn("other", replicas(3, 3))
		d.expectCopies(3)
		d.pinIn("other", replicas(2, 2))
		d.expectCopies(2)
		d.pinIn(api.DefaultNamespace, replicas(api.Everywhere, api.Everywhere))
		c.AwaitSettled()
		d.expectCopies(2)
		d.pinIn("other", replicas(3, 3))
		d.expectCopies(3)

		d.unpinRoot()
		d.on(d.Leader(), func(ctx context.Context, via *cluster.Cluster) error {
			_, err := via.Pin(api.WithCaller(ctx, api.Caller{Namespace: "other"}),
				api.PinRequest{Cid: d.root, Options: api.PinOptions{Mode: api.ModeDirect}, Force: true})
			return err
		})
		d.expectCopies(0)
		if pin, _ := d.stored(); pin.Sharding != nil || !d.firstHolder().Disk.Has(d.root.Cid) {
			c.t.Errorf("a direct pin needs its block and no shards: %+v", pin)
		}
	})
}

func TestRefusedShardedAddsLeaveNothing(t *testing.T) {
	simulate(t, Options{Peers: 3}, func(c *Cluster) {
		pinset := c.newMovedDAG().pinset()
		content := newDataset(c.world.report, "abcdefgh", "ijklmnop")
		content.blocks = append(content.blocks, merkledag.NewRawNode([]byte("unrelated")))
		for _, test := range []struct {
			format, cause string
			change        func(*api.AddParams)
		}{
			{"unixfs", "no-pin", func(p *api.AddParams) { p.NoPin = true }},
			{"unixfs", "local", func(p *api.AddParams) { p.Local = true }},
			{"unixfs", "at least 4 peers", func(p *api.AddParams) { p.ReplicationFactorMin = 4 }},
			{"unixfs", "one file or directory", func(p *api.AddParams) { p.Wrap = false }},
			{"car", "one complete CAR", func(p *api.AddParams) { p.Partial = true }},
			{"car", "does not link to", func(*api.AddParams) {}},
		} {
			upload, params := content.upload(test.format)
			params.PinOptions = inSmallShards(api.PinOptions{})
			test.change(&params)
			err := c.Leader().proc.Load().daemon.Adder().Add(context.Background(), upload, params, func(api.AddedOutput) error { return nil })
			if time.Sleep(5 * time.Second); err == nil || !strings.Contains(err.Error(), test.cause) || pinset.Size() != 0 {
				c.t.Errorf("want an error with %q, got %v and %d pins", test.cause, err, pinset.Size())
			}
		}
	})
}

// INV-FORM: an add replaces the shards of a pin only if they lack copies, and only by enough copies.
func TestAddsOfShardedContent(t *testing.T) {
	simulate(t, Options{Peers: 5}, func(c *Cluster) {
		content, d := newDataset(c.world.report, "abcdefghijklmnopqrstuvwxyz"), c.newMovedDAG()
		d.root = content.root
		c.createNamespace(api.Namespace{Name: "other"})
		add := func(namespace string, options api.PinOptions) (layout string, err error) {
			upload, params := content.upload("unixfs")
			params.PinOptions = options
			ctx := api.WithCaller(context.Background(), api.Caller{Namespace: namespace})
			err = c.Leader().proc.Load().daemon.Adder().Add(ctx, upload, params, func(api.AddedOutput) error { return nil })
			pin, _ := d.stored()
			return pin.Form(), err
		}
		first, err := add(api.DefaultNamespace, inSmallShards(replicas(1, 2)))
		c.must(err)
		for _, options := range []api.PinOptions{replicas(1, 1), inSmallShards(replicas(1, 2))} {
			if layout, err := add("other", options); err != nil || layout != first {
				c.t.Fatalf("readable shards were replaced by %q: %v", layout, err)
			}
		}

		_, shards := d.stored()
		lost := shards[slices.IndexFunc(shards, func(shard api.Pin) bool { return !shard.AllocatedTo(c.Leader().ID) })]
		for _, id := range lost.Allocations {
			c.ByID(id).Crash(0)
			defer c.Start(c.ByID(id))
		}
		time.Sleep(20 * time.Second)
		if layout, err := add("other", inSmallShards(replicas(1, 1))); err != nil || layout == first {
			c.t.Fatalf("the add did not repair the pin: %v", err)
		}
		c.must(content.checkCopies(c.members(), 2)) // which default asks for, although the add has written one
	})
}

// The origin of the update has only the new root, and is away until the old pin is gone and GC has run.
func TestStalledUpdateKeepsTheOldShards(t *testing.T) {
	simulate(t, Options{Peers: 3}, func(c *Cluster) {
		d := c.newMovedDAG().store(inSmallShards(replicas(1, 1)))
		next, root := d, d.blocks[movedLeaves].(*merkledag.ProtoNode).Copy().(*merkledag.ProtoNode)
		root.SetData([]byte("next"))
		next.root = api.NewCid(root.Cid())
		next.pinIn(api.DefaultNamespace, api.PinOptions{PinUpdate: d.root})
		d.unpinRoot()
		next.awaitFailure(api.ReasonNoProviders)
		d.expectCopies(1)
		c.must(c.Origin.PutBlocks(context.Background(), []blocks.Block{root}))
		c.AwaitSettled()
		d.expectCopies(1)
		if pin, shards := next.stored(); !pin.Sharding.Complete() || d.pinset().ShardCount() != uint64(len(shards)) {
			c.t.Errorf("the update has %d of %d shards: %+v", len(shards), d.pinset().ShardCount(), pin.Sharding)
		}
	})
}
