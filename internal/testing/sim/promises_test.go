package sim

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

func asCustomer(namespace string) context.Context {
	return api.WithCaller(context.Background(), api.Caller{Namespace: namespace, Token: "t", Scopes: api.NewScopes(api.ScopePin, api.ScopeAdd, api.ScopeUnpin)})
}

func (d movedDAG) unpinIn(namespace string) {
	d.on(d.Leader(), func(_ context.Context, via *cluster.Cluster) error {
		_, err := via.Unpin(asCustomer(namespace), api.UnpinRequest{Cid: d.root})
		return err
	})
}

func (d movedDAG) convertAs(ctx context.Context, code api.Erasure) (ops.ConvertResult, error) {
	return ops.Convert.Call(ctx, d.Leader().proc.Load().daemon.Cluster().Operations(), ops.ConvertRequest{Cid: d.root, To: ops.ToErasure, Erasure: code})
}

// expectWhole waits until the pin has a number of whole copies and no shards.
func (d movedDAG) expectWhole(copies int) {
	d.t.Helper()
	time.Sleep(time.Minute)
	d.AwaitSettled()
	if root, _ := d.stored(); root.Sharding != nil || len(root.Allocations) != copies {
		d.t.Fatalf("want %d whole copies, got %d holders and %+v", copies, len(root.Allocations), root.Sharding)
	}
}

// withCustomers returns a DAG that the origin has, in a cluster with the namespaces a and b.
func (c *Cluster) withCustomers() movedDAG {
	d := c.newMovedDAG()
	c.createNamespace(api.Namespace{Name: "a"})
	c.createNamespace(api.Namespace{Name: "b"})
	c.must(c.Origin.PutBlocks(context.Background(), d.blocks))
	return d
}

func TestPromisedCodeReturnsWhenAnotherClaimLeaves(t *testing.T) {
	for _, namespace := range []string{"a", api.DefaultNamespace} { // the second has a plain pin, which records no form
		t.Run(namespace, func(t *testing.T) {
			simulate(t, Options{Peers: 5}, func(c *Cluster) {
				d := c.withCustomers()
				d.pinIn(namespace, api.PinOptions{})
				c.AwaitSettled()
				_, err := d.convertAs(asCustomer(namespace), "2+2")
				c.must(err)
				d.expectCode("2+2")
				d.pinIn("b", replicas(4, 4))
				d.expectCode("")
				d.unpinIn("b")
				if root, _ := d.stored(); root.ReplicationFactorMax != 3 {
					c.t.Errorf("the shards keep %d replicas until the code is back", root.ReplicationFactorMax)
				}
				leader := c.Leader()
				leader.Crash(0)
				c.Start(leader)
				d.expectCode("2+2")
			})
		})
	}
}

// Each holder has the block of a direct pin, but only the shards have those of a depth-limited one.
func TestPromisedMinimumOfAShallowClaim(t *testing.T) {
	for mode, want := range map[api.PinMode]api.Erasure{api.ModeDirect: "3+1", "recursive-1": "2+2"} {
		t.Run(string(mode), func(t *testing.T) {
			simulate(t, Options{Peers: 4}, func(c *Cluster) {
				d := c.withCustomers()
				pin := func(key string, options api.PinOptions) (result api.PinResult) {
					options.Origins = d.Origin.addresses()
					d.on(d.Leader(), func(ctx context.Context, via *cluster.Cluster) (err error) {
						result, err = via.Pin(ctx, api.PinRequest{Cid: d.root, Claim: key, Options: options})
						return err
					})
					return result
				}
				pin("request", askFor("3+1"))
				d.expectCode("3+1")
				warning := pin("", api.PinOptions{Mode: mode, ReplicationFactorMin: 3, ReplicationFactorMax: 3}).Warning
				if strings.Contains(warning, "will be converted") != (want != "3+1") {
					c.t.Errorf("the pin gets the code %s, with the warning %q", want, warning)
				}
				d.expectCode(want)
				result, err := d.convertAs(asCustomer(api.DefaultNamespace), "2+1")
				if err != nil || mode != api.ModeDirect && (result.Warning == "" || result.Pin.Sharding.Target().Erasure == "2+1") {
					c.t.Errorf("a conversion to a code that counts as two copies: %+v, %v", result, err)
				}
			})
		})
	}
}

func TestPromisedCodeWaitsBehindWholeCopies(t *testing.T) {
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		d := c.withCustomers()
		d.pinIn("a", api.PinOptions{})
		d.pinIn("b", api.PinOptions{})
		if result, err := d.convertAs(asCustomer("a"), "2+2"); err != nil || result.Warning == "" {
			c.t.Fatalf("a conversion of a shared pin: %q, %v", result.Warning, err)
		}
		d.expectWhole(3)
		d.unpinIn("b")
		d.expectCode("2+2")
	})
}

func TestPromisedReplicasCanBeRepaired(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		d := c.withCustomers()
		d.pinIn("b", askFor("2+1"))
		d.expectCode("2+1")
		d.pinIn("a", api.PinOptions{})
		d.expectCode("2+1")
		lost := c.others(c.Leader())[0]
		lost.Crash(0)
		time.Sleep(15 * time.Minute)
		if root, _ := d.stored(); root.Sharding != nil {
			c.t.Errorf("three peers cannot repair %+v", root.Sharding)
		}
		c.Start(lost)
		d.expectWhole(2)
	})
}

func TestPromisedReplicasSurviveAZone(t *testing.T) {
	simulate(t, Options{Peers: 4, Configure: taggedInTurn("zone", "aabb")}, func(c *Cluster) {
		d := c.withCustomers()
		d.pinIn("b", askFor("2+1"))
		d.expectCode("2+1")
		d.pinIn("a", api.PinOptions{})
		d.expectWhole(2)
	})
}

func TestPromisedUploadIgnoresAPendingCode(t *testing.T) {
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		content, d := newDataset(c.world.report, "abcdefgh"), c.withCustomers()
		d.root = content.root
		d.pinIn("b", askFor("3+1")) // nobody has the content
		down := c.others(c.Leader())[0]
		down.Crash(0)
		time.Sleep(30 * time.Second)
		upload, params := content.upload("unixfs")
		began := time.Now()
		c.must(c.Leader().proc.Load().daemon.Adder().Add(asCustomer("a"), upload, params, func(api.AddedOutput) error { return nil }))
		if waited := time.Since(began); waited > time.Second {
			c.t.Errorf("the add waited %s", waited)
		}
		c.Start(down)
		d.expectWhole(2)
		d.unpinIn("a")
		d.expectCode("3+1")
	})
}

func TestPromisedCodeGivesWayToADrain(t *testing.T) {
	simulate(t, Options{Peers: 3}, func(c *Cluster) {
		d := c.withCustomers()
		d.pinIn("a", askFor("2+1"))
		d.expectCode("2+1")
		c.must(c.Origin.GC(context.Background(), nil))
		p := c.others(c.Leader())[0]
		c.must(c.requestDrain(api.DrainRequest{Peer: p.ID, Begin: true}, nil))
		for drain, began := (api.Drain{}), time.Now(); !drain.Done && time.Since(began) < 5*time.Minute; time.Sleep(200 * time.Millisecond) {
			if c.must(c.requestDrain(api.DrainRequest{Peer: p.ID}, &drain)); strings.Contains(fmt.Sprint(drain.Problems), "add peers") {
				c.t.Fatalf("the drain needs no help, and reports %+v", drain.Problems)
			}
		}
		c.awaitDrained(p)
		d.expectCode("")
		c.must(c.requestDrain(api.DrainRequest{Peer: p.ID, Cancel: true}, nil))
		d.expectCode("2+1")
	})
}

func TestPromisedShardsHoldWhatFitsNowhereElse(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 4, Configure: func(c *config.Config) { c.ReplicationMax = 1 }}, func(c *Cluster) {
		d := c.withCustomers()
		for _, p := range c.Peers() {
			p.Disk.SetCapacity(1 << 20)
		}
		c.must(c.Origin.GC(context.Background(), nil))
		d.pinIn("b", api.PinOptions{})
		d.pinIn(api.DefaultNamespace, inSmallShards(api.PinOptions{}))
		c.must(c.Origin.PutBlocks(context.Background(), d.blocks))
		time.Sleep(10 * time.Minute)
		d.until("the shards", func() error {
			time.Sleep(15 * time.Second)
			for _, p := range d.members() { // the failed whole copies take space
				d.on(p, collectAll)
			}
			if root, _ := d.stored(); !root.Sharding.Complete() {
				return fmt.Errorf("the pin has %+v", root.Sharding)
			}
			return nil
		})
		if claims, err := d.pinset().ClaimsOf("b", d.root.Cid); err != nil || claims[0].Form != api.FormWhole {
			c.t.Errorf("the first claim no longer asks for whole copies: %+v, %v", claims, err)
		}
	})
}

func TestConversionKeepsLessOnlyWithTheRight(t *testing.T) {
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		d := c.withCustomers()
		d.pinIn("a", api.PinOptions{})
		c.AwaitSettled()
		ctx := api.WithCaller(context.Background(), api.Caller{Namespace: "a", Token: "t", Scopes: api.NewScopes(api.ScopePin)})
		_, err := d.convertAs(ctx, "2+2")
		c.must(err)
		d.expectCode("2+2")
		if _, err := d.convertAs(ctx, "2+1"); api.CodeOf(err) != api.CodeForbidden {
			c.t.Errorf("a weaker code without the scope unpin: %v", err)
		}
		_, err = ops.Convert.Call(ctx, c.Leader().proc.Load().daemon.Cluster().Operations(), ops.ConvertRequest{Cid: d.root, To: ops.ToWhole})
		c.must(err)
		d.expectWhole(3)
	})
}

// Whether b's claim counts depends on the size, which a conversion learns only at its end.
func TestPromisesIgnoreAClaimOverItsQuota(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 6}, func(c *Cluster) {
		d := c.newMovedDAG()
		c.createNamespace(api.Namespace{Name: "a"})
		c.createNamespace(api.Namespace{Name: "b", Quota: api.Quota{MaxBytes: 1 << 20}})
		d.pinIn("a", api.PinOptions{})
		d.pinIn("b", askFor("2+2"))
		c.must(c.Origin.PutBlocks(context.Background(), d.blocks))
		time.Sleep(10 * time.Minute)
		_, err := d.convertAs(asCustomer("a"), "4+2")
		c.must(err)
		d.expectCode("4+2")
	})
}

func TestPromisedCodeStartsWhenThePinIsComplete(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		d := c.withCustomers()
		c.must(c.Origin.GC(context.Background(), nil))
		d.pinIn("a", api.PinOptions{})
		d.pinIn("b", askFor("2+1"))
		d.unpinIn("a")
		c.must(c.Origin.PutBlocks(context.Background(), d.blocks))
		time.Sleep(10 * time.Minute)
		d.expectCode("2+1")
	})
}

func TestRefusedDrainNamesTheNamespace(t *testing.T) {
	simulate(t, Options{Peers: 3}, func(c *Cluster) {
		d := c.withCustomers()
		d.pinIn("a", replicas(2, 2))
		d.pinIn("b", replicas(3, 3))
		d.expectWhole(3)
		err := c.requestDrain(api.DrainRequest{Peer: c.Follower().ID, Begin: true}, nil)
		if !strings.Contains(fmt.Sprint(err), "(needs 3 in namespace b)") {
			c.t.Errorf("the drain: %v", err)
		}
	})
}

func TestPinOnEveryPeerGetsWholeCopiesIfTheyFit(t *testing.T) {
	slow.Test(t)
	for name, fits := range map[string]bool{"they fit": true, "one peer is too small": false} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Options{Peers: 4}, func(c *Cluster) {
				d := c.withCustomers()
				if !fits {
					c.Follower().Disk.SetCapacity(1 << 20)
				}
				d.pinIn("b", inSmallShards(replicas(1, 1)))
				d.expectCode("")
				d.pinIn(api.DefaultNamespace, replicas(api.Everywhere, api.Everywhere))
				if fits {
					d.expectCopies(4)
				} else {
					d.expectCopies(2)
				}
				d.unpinRoot()
				d.expectCode("")
				d.expectCopies(1)
			})
		})
	}
}

func TestBuildWithoutItsPeersSaysSo(t *testing.T) {
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		d := c.newMovedDAG()
		for _, p := range c.Peers() {
			p.Disk.SetCapacity(8 << 20) // too little for whole copies meanwhile
		}
		d.pinAs(d.root, askFor("2+2"))
		down := c.Follower()
		down.Crash(0)
		defer c.Start(down)
		time.Sleep(30 * time.Second)
		c.must(c.Origin.PutBlocks(context.Background(), d.blocks))
		d.on(c.Leader(), func(ctx context.Context, via *cluster.Cluster) error {
			time.Sleep(10 * time.Second)
			info, err := via.Status(ctx, d.root, false)
			if err == nil && !copies.In(info).Any(func(h copies.Holder) bool { return h.Reason == api.ReasonNotEnoughPeers }) {
				return fmt.Errorf("the holders report %+v", info.PeerMap)
			}
			return err
		})
	})
}
