package sim

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/shard/stripe"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

func askFor(code api.Erasure) api.PinOptions {
	return api.PinOptions{Erasure: code, ShardSize: 2 * api.MinShardSize}
}

func (d movedDAG) requestForm(to string, code api.Erasure) error {
	_, err := ops.Convert.Call(caller.Self(context.Background()), d.Leader().proc.Load().daemon.Cluster().Operations(),
		ops.ConvertRequest{Cid: d.root, To: to, Erasure: code})
	return err
}

// expectCode waits until the pin has only shards with a code, or with replicas if that is empty.
func (d movedDAG) expectCode(code api.Erasure) api.Pin {
	d.t.Helper()
	time.Sleep(5 * time.Second)
	d.AwaitSettled()
	root, shards := d.stored()
	if s := root.Sharding; !s.Complete() || s.Erasure != code || s.Base != "" || d.pinset().ShardCount() != uint64(len(shards)) {
		d.t.Fatalf("want code %q, got %+v with %d of %d shards", code, s, len(shards), d.pinset().ShardCount())
	}
	return root
}

func TestErasureConversionsAmongAllForms(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 6}, func(c *Cluster) {
		d := c.newMovedDAG().store(api.PinOptions{})
		for _, code := range []api.Erasure{"4+2", "2+1", "", "3+3"} {
			to, copies := ops.ToErasure, 1
			if code == "" {
				to, copies = ops.ToShards, 2
			}
			c.must(d.requestForm(to, code))
			if root := d.expectCode(code); root.Sharding.Verified != (code != "") || len(root.Allocations) != max(2, code.Copies()) {
				c.t.Errorf("%d holders of %+v", len(root.Allocations), root.Sharding)
			}
			d.expectCopies(copies)
		}
		before, _ := d.stored()
		c.must(d.requestForm(ops.ToErasure, "2+2"))
		c.must(d.requestForm(ops.ToErasure, "3+3"))
		if after := d.expectCode("3+3"); after.Form() != before.Form() {
			c.t.Error("a cancelled conversion has replaced the layout")
		}
		c.must(d.requestForm(ops.ToWhole, ""))
		d.expectCopies(2)
	})
}

func TestErasureGivesAnotherNamespaceItsSafety(t *testing.T) {
	simulate(t, Options{Peers: 5}, func(c *Cluster) {
		d := c.newMovedDAG().store(askFor("3+1"))
		c.createNamespace(api.Namespace{Name: "other"})
		d.pinIn("other", replicas(1, 2))
		d.expectCode("3+1")
		d.pinIn("other", replicas(1, 3))
		if err := d.requestForm(ops.ToErasure, "3+1"); api.CodeOf(err) != api.CodeConflict {
			c.t.Errorf("cancelling the conversion that a claim needs: %v", err)
		}
		d.expectCode("2+2")
		if err := d.requestForm(ops.ToErasure, "4+1"); api.CodeOf(err) != api.CodeConflict {
			c.t.Errorf("a conversion below a claim: %v", err)
		}
		d.pinIn("other", replicas(4, 4))
		d.expectCode("")
		d.expectCopies(4)
	})
}

func TestErasureRefusalsStoreNothing(t *testing.T) {
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		pinset, content := c.newMovedDAG().pinset(), newDataset(c.world.report, "abcdefgh")
		via := c.Leader().proc.Load().daemon
		down := slices.DeleteFunc(c.members(), func(p *Peer) bool { return p.ID == via.ID() })[0]
		down.Crash(0)
		defer c.Start(down)
		time.Sleep(30 * time.Second)
		for cause, options := range map[string]api.PinOptions{
			"the cluster has 4":    askFor("4+2"),
			"needs 4 usable peers": askFor("2+2"),
			"not a possible":       askFor("4+0"),
			"as safe as 2":         {Erasure: "2+1", ReplicationFactorMin: 3},
			"on every peer":        {Erasure: "2+1", ReplicationFactorMin: -1, ReplicationFactorMax: -1},
		} {
			upload, params := content.upload("unixfs")
			params.PinOptions = options
			added := via.Adder().Add(context.Background(), upload, params, func(api.AddedOutput) error { return nil })
			_, pinned := via.Cluster().Pin(context.Background(), api.PinRequest{Cid: content.root, Options: options})
			for _, err := range []error{added, pinned} {
				if err == nil || !strings.Contains(err.Error(), cause) {
					c.t.Errorf("want an error with %q, got %v", cause, err)
				}
			}
		}
		if pinset.Size() != 0 || slices.ContainsFunc(c.Peers(), func(p *Peer) bool { return p.Disk.Has(content.blocks[0].Cid()) }) {
			c.t.Error("a refused request has stored something")
		}
	})
}

// INV-COPIES: a write needs k+1 shards of each stripe. The leader has not noticed the failures yet.
func TestErasureAddWithFailingPeers(t *testing.T) {
	simulate(t, Options{Peers: 5}, func(c *Cluster) {
		for _, failing := range []int{2, 1} {
			d, content := c.newMovedDAG(), newDataset(c.world.report, "abcdefgh")
			via := c.Leader().proc.Load().daemon
			time.Sleep(5 * time.Second)
			down := slices.DeleteFunc(c.members(), func(p *Peer) bool { return p.ID == via.ID() })[:failing]
			for _, p := range down {
				p.Crash(0)
			}
			upload, params := content.upload("unixfs")
			params.PinOptions = askFor("3+2")
			err := via.Adder().Add(context.Background(), upload, params, func(api.AddedOutput) error { return nil })
			for _, p := range down {
				c.Start(p)
			}
			if c.AwaitSettled(); failing == 1 {
				c.must(err)
				c.must(content.checkCopies(c.members(), 3))
			} else if err == nil || d.pinset().Size() != 0 {
				c.t.Errorf("an add without parity has left %d pins: %v", d.pinset().Size(), err)
			}
		}
	})
}

// A pin with three replicas may choose a code that equals two, and is then complete.
func TestErasureBelowTheMaximumReplication(t *testing.T) {
	simulate(t, Options{Peers: 3}, func(c *Cluster) {
		d := c.newMovedDAG().store(replicas(1, 3))
		c.must(d.requestForm(ops.ToErasure, "2+1"))
		d.expectCode("2+1")
	})
}

// INV-FORM: every hash of this stripe is right, but its parity was computed from other bytes.
func TestErasureConversionRejectsWrongParity(t *testing.T) {
	simulate(t, Options{Peers: 3}, func(c *Cluster) {
		const layout = "wrong"
		d, ctx := c.newMovedDAG().store(api.PinOptions{}), caller.Self(context.Background())
		via, peers := c.Leader().proc.Load().daemon.Cluster(), c.Peers()
		encoder, err := stripe.NewEncoder("2+1", api.DefaultShardSize, func(position int, id cid.Cid, data []byte) error {
			if id == d.blocks[0].Cid() {
				data = d.blocks[0].RawData()
			}
			return c.Leader().proc.Load().daemon.Adder().Store(ctx, api.Placement{Peers: []peer.ID{peers[position].ID}, Min: 1}, api.PinOptions{},
				func(yield func(api.Block, error) bool) { yield(api.Block{Cid: api.NewCid(id), Data: data}, nil) }, func([]peer.ID) error { return nil })
		})
		c.must(err)
		for i, block := range d.blocks {
			c.must(encoder.Add(block.Cid(), d.blocks[max(i, 1)].RawData()))
		}
		wrong, err := encoder.Finish(layout, "id")
		c.must(err)
		_, err = ops.LeaseShards.Call(ctx, via.Operations(), ops.LeaseRequest{Layout: layout, Begin: true})
		c.must(err)
		_, err = ops.PinStripe.Call(ctx, via.Operations(), ops.PinStripeRequest{Stripe: wrong, Layout: layout,
			Holders: []peer.ID{peers[0].ID, peers[1].ID, peers[2].ID}, Sizes: []uint64{1, 1, 1}})
		c.must(err)
		result, err := via.Pin(ctx, api.PinRequest{Cid: d.root, Options: askFor("2+1"),
			Shards: &api.Sharding{Layout: layout, ShardSize: api.DefaultShardSize, Erasure: "2+1", Shards: 3}})
		c.must(err)
		_, err = ops.LeaseShards.Call(ctx, via.Operations(), ops.LeaseRequest{Layout: layout, End: true})
		c.must(err)
		if root := d.expectCode("2+1"); result.Pin.Sharding.Layout != layout || root.Sharding.Layout == layout {
			c.t.Errorf("the conversion began with %+v and ended with %+v", result.Pin.Sharding, root.Sharding)
		}
	})
}

func TestErasureCancelsAJoinWhileDegraded(t *testing.T) {
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		d := c.newMovedDAG().store(askFor("2+2"))
		before, _ := d.stored()
		down := slices.DeleteFunc(c.members(), func(p *Peer) bool { return before.AllocatedTo(p.ID) })[0]
		down.Crash(0)
		defer c.Start(down)
		time.Sleep(30 * time.Second)
		c.must(d.requestForm(ops.ToWhole, ""))
		c.must(d.requestForm(ops.ToErasure, "2+2"))
		if after, _ := d.stored(); after.Form() != before.Form() {
			c.t.Errorf("%+v", after.Sharding)
		}
	})
}

func TestErasureCodeOutlastsAnotherNamespacesAdd(t *testing.T) {
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		content, d := newDataset(c.world.report, "abcdefgh"), c.newMovedDAG()
		d.root = content.root
		c.createNamespace(api.Namespace{Name: "other"})
		d.pinAs(d.root, askFor("3+1")) // nobody has the content
		upload, params := content.upload("unixfs")
		params.Erasure = "2+1"
		ctx := api.WithCaller(context.Background(), api.Caller{Namespace: "other", Token: "t", Scopes: api.NewScopes(api.ScopePin, api.ScopeAdd)})
		c.must(c.Leader().proc.Load().daemon.Adder().Add(ctx, upload, params, func(api.AddedOutput) error { return nil }))
		d.expectCode("2+1") // as safe as both, and can be repaired on four peers
		d.unpinIn("other")
		d.expectCode("3+1")
	})
}

func TestErasureReplacesRootHoldersWithoutGrace(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 6, Configure: withDefaultGrace}, func(c *Cluster) {
		d := c.storeStriped("2+2")
		before, _ := d.stored()
		for _, id := range before.Allocations[:2] {
			c.ByID(id).Crash(0)
			defer c.Start(c.ByID(id))
		}
		time.Sleep(time.Minute)
		if after, _ := d.stored(); len(slices.DeleteFunc(after.Allocations, before.AllocatedTo)) != 2 {
			c.t.Error("one more failure would leave no index")
		}
	})
}

func TestErasureMaximumFollowsTheCode(t *testing.T) {
	simulate(t, Options{Peers: 5}, func(c *Cluster) {
		d := c.storeStriped("2+3")
		d.convertTo("2+1")
		if root := d.expectCode("2+1"); root.ReplicationFactorMax != 2 {
			c.t.Errorf("the maximum is %d", root.ReplicationFactorMax)
		}
	})
}
