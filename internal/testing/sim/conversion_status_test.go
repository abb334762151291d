package sim

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/proof"
	"github.com/holdfast-ipfs/holdfast/internal/replica/writeack"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/node/fake"
)

// expectPinnedFor fails unless a namespace sees two complete copies at all times.
func (d movedDAG) expectPinnedFor(namespace string, length time.Duration) {
	d.t.Helper()
	for start := time.Now(); time.Since(start) < length; time.Sleep(250 * time.Millisecond) {
		d.on(d.Follower(), func(_ context.Context, via *cluster.Cluster) error {
			info, err := via.Status(asCustomer(namespace), d.root, false)
			if err == nil && copies.In(info).Complete < 2 {
				d.t.Errorf("after %s, namespace %s sees %+v in %+v", time.Since(start), namespace, info.PeerMap, info.Sharding)
				length = 0
			}
			return err
		})
	}
}

// INV-ISOLATED
func TestPinStaysPinnedWhileAnotherNamespaceConvertsIt(t *testing.T) {
	slow.Test(t)
	forms := map[string]api.PinOptions{"whole": replicas(2, 2), "shards": {Shard: true}, "2+1": {Erasure: "2+1"}, "2+2": {Erasure: "2+2"}}
	for own, options := range forms {
		for other, others := range forms {
			if own == other {
				continue
			}
			t.Run(own+"/"+other, func(t *testing.T) {
				simulate(t, Options{Peers: 4, WriteDelay: 200 * time.Millisecond}, func(c *Cluster) {
					d := c.withCustomers()
					d.pinIn("a", options)
					c.AwaitSettled()
					d.pinIn("b", others)
					d.expectPinnedFor("a", 20*time.Second)
					d.unpinIn("b")
					d.expectPinnedFor("a", 20*time.Second)
				})
			})
		}
	}
}

func TestShardedAddDoesNotWaitForWholeCopies(t *testing.T) {
	simulate(t, Options{Peers: 4, WriteDelay: time.Second}, func(c *Cluster) {
		d := c.newAddedDAG()
		d.add(api.DefaultNamespace, api.PinOptions{Erasure: "2+1"})
		adding, endAdd := context.WithTimeout(context.Background(), 30*time.Second)
		defer endAdd()
		for _, p := range c.Peers() {
			p.fault.Store(new(func(op fake.Op) error {
				if op.Name == "fetch" && op.Cid == d.root.Cid { // or the add's own shards could complete the whole copies first
					<-adding.Done()
				}
				return nil
			}))
		}
		c.must(d.requestForm(ops.ToWhole, ""))
		added := d.add("other", api.PinOptions{Erasure: "2+1"})
		if adding.Err() != nil {
			t.Error("the add has waited for the whole copies")
		}
		if root, _ := d.stored(); added.Copies != 2 || root.Sharding == nil {
			t.Errorf("the add returns with %d copies and the form %+v", added.Copies, root.Sharding)
		}
	})
}

// INV-COPIES, as for "ipfs pin add": the shards of b have one copy.
func TestPinByCIDWaitsForASecondCopyOfAnothersShards(t *testing.T) {
	for name, options := range map[string]api.PinOptions{"two copies": replicas(1, 2), "every peer": replicas(api.Everywhere, api.Everywhere)} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Options{Peers: 4, WriteDelay: 50 * time.Millisecond}, func(c *Cluster) {
				d := c.withCustomers()
				d.pinIn("b", api.PinOptions{Shard: true, ReplicationFactorMin: 1, ReplicationFactorMax: 1})
				d.expectCode("")
				began := time.Now()
				d.on(c.Leader(), func(ctx context.Context, via *cluster.Cluster) error {
					pinned, err := via.Pin(ctx, api.PinRequest{Cid: d.root, Options: options})
					if err == nil {
						_, err = writeack.Await(ctx, via, writeack.Write{Pin: pinned.Pin})
					}
					return err
				})
				if d.wantCopies(2); time.Since(began) > 8*time.Second {
					t.Errorf("the pin has waited %s, as for a round of repair", time.Since(began))
				}
			})
		})
	}
}

func TestExplanationShowsTheProgressOfWholeCopies(t *testing.T) {
	simulate(t, Options{Peers: 4, WriteDelay: time.Second}, func(c *Cluster) {
		d := c.newMovedDAG().store(api.PinOptions{Erasure: "2+1"})
		c.must(d.requestForm(ops.ToWhole, ""))
		time.Sleep(3 * time.Second)
		d.on(c.Leader(), func(ctx context.Context, via *cluster.Cluster) error {
			explanation, err := via.Explain(ctx, d.root)
			if !strings.Contains(explanation.Summary, "0 of its 2 holders") {
				t.Errorf("the summary is %q", explanation.Summary)
			}
			return err
		})
	})
}

func TestProofWhileWholeCopiesAreMade(t *testing.T) {
	simulate(t, Options{Peers: 4, WriteDelay: time.Second}, func(c *Cluster) {
		d := c.newMovedDAG().store(api.PinOptions{Erasure: "2+2"})
		c.must(d.requestForm(ops.ToWhole, ""))
		time.Sleep(3 * time.Second)
		report, err := c.Leader().proc.Load().daemon.Cluster().Prove(context.Background(), api.Challenge{Cid: d.root})
		c.must(err)
		proven, err := proof.Verify(report)
		if err != nil || report.Content == nil || slices.ContainsFunc(proven, func(p api.Proven) bool { return p.Error != "" || p.Partly != "" }) {
			t.Errorf("the proof: %+v, %v", proven, err)
		}
	})
}

func TestWriteBelowItsMinimumNamesTheMissingShard(t *testing.T) {
	simulate(t, three, func(c *Cluster) {
		d, down := c.newMovedDAG().store(api.PinOptions{Erasure: "2+1", ReplicationFactorMin: 2}), c.Follower()
		down.Crash(0)
		defer c.Start(down)
		time.Sleep(time.Minute)
		root, _ := d.stored()
		_, err := writeack.Await(context.Background(), c.Leader().proc.Load().daemon.Cluster(), writeack.Write{Pin: root})
		if err == nil || !strings.Contains(err.Error(), "a stripe lacks shard") {
			t.Errorf("the write ends with %v", err)
		}
	})
}
