package sim

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/shard/manifest"
	"github.com/holdfast-ipfs/holdfast/internal/shard/stripe"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// addedDAG is a file that is uploaded more than once.
type addedDAG struct {
	movedDAG
	content *dataset
}

func (c *Cluster) newAddedDAG() addedDAG {
	d := addedDAG{c.newMovedDAG(), newDataset(c.world.report, "abcdef")}
	d.root, d.blocks = d.content.root, d.content.blocks
	c.WaitAllUp()
	c.createNamespace(api.Namespace{Name: "other"})
	return d
}

func (d addedDAG) add(namespace string, options api.PinOptions) (out api.AddedOutput) {
	d.t.Helper()
	upload, params := d.content.upload("unixfs")
	params.PinOptions = options
	by := api.Caller{Namespace: namespace}
	if namespace != api.DefaultNamespace {
		by.Token, by.Scopes, params.ShardSize = "t", api.NewScopes(api.ScopePin, api.ScopeAdd), 0
	}
	d.must(d.Leader().proc.Load().daemon.Adder().Add(api.WithCaller(context.Background(), by), upload, params,
		func(added api.AddedOutput) error { out = added; return nil }))
	return out
}

// addAtOnce is add for content whose own copies must acknowledge it, before the leader converts anything.
func (d addedDAG) addAtOnce(namespace string, options api.PinOptions) api.AddedOutput {
	d.t.Helper()
	began := time.Now()
	added := d.add(namespace, options)
	if waited := time.Since(began); waited > 200*time.Millisecond {
		d.t.Errorf("the add has waited %s", waited)
	}
	return added
}

// INV-COPIES: every copy of every leaf is corrupt, and no peer has noticed.
func TestAddOverUnnoticedCorruption(t *testing.T) {
	slow.Test(t)
	forms := map[string]api.PinOptions{"whole": replicas(1, 2), "shards": inLargeShards(""), "stripes": {Erasure: "2+1"}}
	for first, before := range forms {
		for second, after := range forms {
			for _, namespace := range []string{api.DefaultNamespace, "other"} {
				t.Run(first+"/"+second+"/"+namespace, func(t *testing.T) {
					simulate(t, Options{Peers: 4}, func(c *Cluster) {
						d := c.newAddedDAG()
						d.add(api.DefaultNamespace, before)
						time.Sleep(5 * time.Second)
						for _, p := range c.Peers() {
							for _, leaf := range d.blocks[:len(d.blocks)-1] {
								p.Disk.Spoil(leaf.Cid())
							}
						}
						if namespace != api.DefaultNamespace { // a token may not choose them
							after.ReplicationFactorMin, after.ReplicationFactorMax = 0, 0
						}
						d.add(namespace, after)
						time.Sleep(30 * time.Second)
						d.collectRunning()
						for _, p := range c.Peers() {
							p.Disk.Scrub()
						}
						d.wantCopies(2)
					})
				})
			}
		}
	}
}

// inTwoShardCopies asks for an add that needs every shard of an existing 2+1 stripe, and writes no parity.
var inTwoShardCopies = api.PinOptions{Shard: true, ReplicationFactorMin: 2, ReplicationFactorMax: 2}

// addStripe adds the file as one 2+1 stripe, and returns a parity block with its holder.
func (d addedDAG) addStripe() (*Peer, cid.Cid) {
	d.add(api.DefaultNamespace, api.PinOptions{Erasure: "2+1"})
	time.Sleep(5 * time.Second)
	_, shards := d.stored()
	shard, _, err := d.pinset().Get(shards[0].Stripe.Shards[2].Cid)
	d.must(err)
	holder := d.ByID(shard.Allocations[0])
	head, err := stripe.DecodeHead(d.readFrom(holder, shard.Cid.Cid))
	d.must(err)
	parity, err := manifest.Decode(d.readFrom(holder, head.Manifests[2]))
	d.must(err)
	return holder, cid.NewCidV1(cid.Raw, parity.Blocks[0].Hash)
}

// readFrom has another peer read a block of p. It returns nil if that fails.
func (c *Cluster) readFrom(p *Peer, id cid.Cid) []byte {
	for block, err := range c.others(p)[0].proc.Load().daemon.ReadMembers()(c.t.Context(), []cid.Cid{id}) {
		if err == nil {
			return block.RawData()
		}
	}
	return nil
}

// INV-PINNED: nothing repairs unpinned blocks, so they keep the node's list of corrupt blocks full and unchanged.
func TestCorruptionBeyondAFullList(t *testing.T) {
	for _, finder := range []string{"add", "read"} {
		t.Run(finder, func(t *testing.T) {
			o := embedded(3, 0)
			simulate(t, o, func(c *Cluster) {
				d := c.newAddedDAG()
				root, garbage := c.addFile(c.Leader(), o.Limits.LostBlocks, replicas(3, 3))
				movedDAG{Cluster: c, root: root}.unpinRoot()
				holder, parity := d.addStripe()
				for _, id := range garbage {
					for _, p := range c.Peers() {
						p.Rot(id)
					}
					c.readFrom(holder, id)
				}
				time.Sleep(10 * time.Second) // for the quick scrub
				if !holder.Rot(parity) {
					c.t.Fatal("the parity is in no pack")
				}
				began := time.Now()
				if finder == "add" {
					d.add(api.DefaultNamespace, inTwoShardCopies)
				} else {
					c.readFrom(holder, parity)
					time.Sleep(4 * time.Second)
				}
				if took := time.Since(began); !holder.HasIntact(parity) || took > 5*time.Second { // later, a storage proof may find it
					c.t.Errorf("the parity is not repaired in time: intact is %t after %s", holder.HasIntact(parity), took)
				}
			})
		})
	}
}

// INV-COPIES: the node does not report an absent block as damage.
func TestAddOverUnnoticedLossOfParity(t *testing.T) {
	simulate(t, three, func(c *Cluster) {
		d := c.newAddedDAG()
		holder, parity := d.addStripe()
		holder.Disk.Lose(parity)
		d.add(api.DefaultNamespace, inTwoShardCopies)
		d.wantCopies(2)
	})
}

// INV-COPIES: repair would wait for the dead holder.
func TestCodedAddWithADeadHolder(t *testing.T) {
	for _, namespace := range []string{api.DefaultNamespace, "other"} {
		t.Run(namespace, func(t *testing.T) {
			simulate(t, Options{Peers: 4, Configure: keepDegraded}, func(c *Cluster) {
				d := c.newAddedDAG()
				d.add(api.DefaultNamespace, api.PinOptions{Erasure: "2+1"})
				_, shards := d.stored()
				dead := c.ByID(shards[slices.IndexFunc(shards, func(s api.Pin) bool { return !s.AllocatedTo(c.Leader().ID) })].Allocations[0])
				dead.Crash(0)
				defer c.Start(dead)
				time.Sleep(20 * time.Second)
				if added := d.add(namespace, api.PinOptions{Erasure: "2+1"}); added.Copies != 2 {
					c.t.Errorf("the add has made %d copies", added.Copies)
				}
				time.Sleep(30 * time.Second)
				d.collectRunning()
				d.wantCopies(2)
			})
		})
	}
}

// INV-COPIES: the shards would be safe, but too few holders of the root are left.
func TestShardedAddWithDeadHoldersOfTheRoot(t *testing.T) {
	slow.Test(t)
	for form, options := range map[string]api.PinOptions{"shards": inLargeShards(""), "stripes": {Erasure: "2+1"}} {
		for name, count := range map[string]int{"one": 1, "both": 2} {
			t.Run(form+"/"+name, func(t *testing.T) {
				simulate(t, Options{Peers: 5, Configure: keepDegraded}, func(c *Cluster) {
					d := c.newAddedDAG()
					for _, id := range d.add(api.DefaultNamespace, options).Allocations[:count] {
						c.ByID(id).Crash(0)
						defer c.Start(c.ByID(id))
					}
					time.Sleep(20 * time.Second)
					if added := d.add(api.DefaultNamespace, options); added.Copies != 2 {
						c.t.Errorf("the add has made %d copies", added.Copies)
					}
					time.Sleep(30 * time.Second)
					d.collectRunning()
					d.wantCopies(2)
				})
			})
		}
	}
}

// INV-FORM: the old shards stay until new ones are built, and the pin returns to its owner's form.
func TestPlainAddOverUnreadableShards(t *testing.T) {
	slow.Test(t)
	for form, options := range map[string]api.PinOptions{"shards": inLargeShards(""), "stripes": {Erasure: "2+1"}} {
		for _, namespace := range []string{api.DefaultNamespace, "other"} {
			t.Run(form+"/"+namespace, func(t *testing.T) {
				simulate(t, Options{Peers: 5, Configure: keepDegraded}, func(c *Cluster) {
					d := c.newAddedDAG()
					d.add(api.DefaultNamespace, options)
					time.Sleep(20 * time.Second) // until all peers vote
					before, shards := d.stored()
					for _, id := range slices.Concat(shards[0].Allocations, shards[len(shards)-1].Allocations)[:2] {
						c.ByID(id).Crash(0)
						defer c.Start(c.ByID(id))
					}
					time.Sleep(20 * time.Second)
					if added := d.add(namespace, api.PinOptions{}); added.Copies < 2 {
						c.t.Errorf("the add has made %d copies", added.Copies)
					}
					if pin, _ := d.stored(); pin.Sharding.Shards == 0 && pin.Sharding.Base != before.Sharding.Layout {
						c.t.Errorf("the old shards are given up: %+v", pin.Sharding)
					}
					d.awaitForm(true)
					d.wantCopies(2)
					if pin, _ := d.stored(); pin.Sharding.Erasure != options.Erasure {
						c.t.Errorf("the pin has another code: %+v", pin.Sharding)
					}
				})
			})
		}
	}
}

// The add has acknowledged stripes that survive two failures. These come before the conversion ends, and take the old form.
func TestAddedStripesOutliveTheOldForm(t *testing.T) {
	slow.Test(t)
	for form, options := range map[string]api.PinOptions{"whole": {}, "shards": inLargeShards(""), "stripes": {Erasure: "2+1"}} {
		t.Run(form, func(t *testing.T) {
			simulate(t, Options{Peers: 5}, func(c *Cluster) {
				d := c.newAddedDAG()
				d.add(api.DefaultNamespace, options)
				time.Sleep(20 * time.Second) // until all peers vote
				root, shards := d.stored()
				holders := root.Allocations
				if len(shards) > 0 {
					holders = slices.Concat(shards[0].Allocations, shards[len(shards)-1].Allocations)
				}
				d.add(api.DefaultNamespace, api.PinOptions{Erasure: "3+2"})
				for _, id := range holders[:2] {
					c.ByID(id).Crash(0)
					defer c.Start(c.ByID(id))
				}
				time.Sleep(5 * time.Minute)
				d.on(c.Leader(), func(ctx context.Context, via *cluster.Cluster) error {
					time.Sleep(20 * time.Second)
					info, err := via.Status(ctx, d.root, false)
					if err == nil && !copies.In(info).HasCopy() {
						return fmt.Errorf("the pin has no copy: %+v", info.Sharding)
					}
					return err
				})
			})
		})
	}
}

// INV-COPIES
func TestAddWithADefaultMinimumAboveTheCode(t *testing.T) {
	configure := func(c *config.Config) { c.ReplicationMin, c.ReplicationMax = 3, 3 }
	simulate(t, Options{Peers: 4, Configure: configure}, func(c *Cluster) {
		d := c.newAddedDAG()
		d.add(api.DefaultNamespace, inLargeShards("3+1"))
		if added := d.add("other", api.PinOptions{}); added.Copies != 3 {
			t.Errorf("the add has made %d copies", added.Copies)
		}
	})
}

// "ipfs dag put --pin" names a holder, as an add does, but has written only the root.
func TestPutOfTheRootKeepsTheForm(t *testing.T) {
	simulate(t, three, func(c *Cluster) {
		d := c.newMovedDAG()
		d.pinAs(d.root, inLargeShards(""))
		before, _ := d.stored()
		d.on(c.Leader(), func(ctx context.Context, via *cluster.Cluster) error {
			_, err := via.Pin(ctx, api.PinRequest{Cid: d.root, Keep: true, Allocations: before.Allocations[:1]})
			return err
		})
		if after, _ := d.stored(); !after.RootOnly() || after.Sharding.Layout != before.Sharding.Layout {
			t.Errorf("the form is now %+v", after.Sharding)
		}
		d.unpinRoot()
	})
}

func TestTakedownOfAShardNamesItsPin(t *testing.T) {
	simulate(t, three, func(c *Cluster) {
		d := c.newAddedDAG()
		d.add("other", api.PinOptions{Erasure: "2+1"})
		_, shards := d.stored()
		c.must(c.Use(c.Follower(), 10*time.Second, func(ctx context.Context, via *cluster.Cluster) error {
			ctx, shard := caller.Self(ctx), shards[0].Cid
			_, err := ops.Deny.Call(ctx, via.Operations(), ops.DenyRequest{Cid: shard, Reason: "complaint"})
			_, refusal := ops.RemoveClaims.Call(ctx, via.Operations(), shard)
			if api.CodeOf(refusal) != api.CodeInvalid || !strings.Contains(refusal.Error(), d.root.String()) {
				c.t.Errorf("want a refusal that names %s, got %v", d.root, refusal)
			}
			return err
		}))
		if _, after := d.stored(); len(after) != len(shards) {
			c.t.Errorf("%d of %d shards are left", len(after), len(shards))
		}
	})
}

func TestAddWithFewerCopiesThanAnotherNamespacesLostShards(t *testing.T) {
	for form, options := range map[string]api.PinOptions{"shards": inLargeShards(""), "stripes": {Erasure: "2+1"}} {
		t.Run(form, func(t *testing.T) {
			simulate(t, Options{Peers: 5}, func(c *Cluster) {
				d := c.newAddedDAG()
				d.add(api.DefaultNamespace, options)
				_, restart := d.crashTwoHolders()
				defer restart()
				d.add("other", api.PinOptions{Shard: true, ReplicationFactorMin: 1, ReplicationFactorMax: 1})
			})
		})
	}
}

func TestCodedAddIgnoresAWiderPendingCode(t *testing.T) {
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		d := c.newAddedDAG()
		d.pinIn(api.DefaultNamespace, askFor("2+2")) // nobody has the content
		down := c.others(c.Leader())[0]
		down.Crash(0)
		defer c.Start(down)
		time.Sleep(30 * time.Second)
		if added := d.add("other", api.PinOptions{Erasure: "2+1"}); added.Copies != 2 {
			t.Errorf("the add reports %d copies", added.Copies)
		}
	})
}

func TestAddOfAnEmptyFileOverAnothersLostShards(t *testing.T) {
	simulate(t, Options{Peers: 5}, func(c *Cluster) {
		d := c.newAddedDAG()
		d.content.files, d.root = [][]byte{nil}, api.NewCid(dag.EmptyRaw)
		d.add(api.DefaultNamespace, api.PinOptions{Erasure: "2+1"})
		_, restart := d.crashTwoHolders()
		defer restart()
		if added := d.addAtOnce("other", api.PinOptions{}); added.Cid != d.root || added.Copies < 2 {
			t.Errorf("the add returns %+v", added)
		}
		d.unpinRoot()
		d.unpinIn("other")
	})
}

// INV-COPIES: the old stripes have two copies left, which is less than the add's minimum.
func TestAddOfAnotherCodeOverDegradedStripes(t *testing.T) {
	simulate(t, Options{Peers: 5}, func(c *Cluster) {
		d := c.newAddedDAG()
		d.add(api.DefaultNamespace, api.PinOptions{Erasure: "3+2"})
		down := c.Follower()
		down.Crash(0)
		defer c.Start(down)
		time.Sleep(30 * time.Second)
		d.addAtOnce("other", api.PinOptions{Erasure: "2+2", ReplicationFactorMin: 3})
		if root, _ := d.stored(); root.Sharding.Erasure != "2+2" {
			t.Errorf("the add was acknowledged with %+v", root.Sharding)
		}
	})
}
