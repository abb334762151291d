package sim

import (
	"context"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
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
		c.must(d.requestForm(ops.ToWhole, ""))
		added := d.add("other", api.PinOptions{Erasure: "2+1"})
		if root, _ := d.stored(); added.Copies != 2 || root.Sharding == nil {
			t.Errorf("the add returns with %d copies and the form %+v", added.Copies, root.Sharding)
		}
	})
}
