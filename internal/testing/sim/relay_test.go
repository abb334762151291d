package sim

import (
	"context"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Kubo looks for the providers of a root only if no node that it knows sends the root. So a peer that sends it,
// such as a holder of its shard, must send the other blocks too.
func TestEmbeddedPeerWithTheRootServesAllBlocks(t *testing.T) {
	for form, options := range map[string]api.PinOptions{"shards": inLargeShards(""), "stripes": {Erasure: "2+1"}} {
		t.Run(form, func(t *testing.T) {
			o := embedded(7, 0)
			o.Seed = envNumber(t, "SIM_SEED", 1)
			simulate(t, o, func(c *Cluster) {
				d := c.newAddedDAG()
				options.ReplicationFactorMin, options.ReplicationFactorMax = 0, 0
				d.add(api.DefaultNamespace, options)
				time.Sleep(10 * time.Second)
				serving := 0
				for _, p := range c.Peers() {
					node, err := p.embedded()
					c.must(err)
					if _, err := node.Serve(context.Background(), c.Origin.ID(), d.root.Cid); err != nil {
						continue
					}
					serving++
					for _, b := range d.blocks {
						if _, err := node.Serve(context.Background(), c.Origin.ID(), b.Cid()); err != nil {
							c.t.Fatalf("%s sends the root, but not %s: %v", p.Name, b.Cid(), err)
						}
					}
				}
				if serving < 2 {
					c.t.Fatalf("%d peers send the root", serving)
				}
			})
		})
	}
}
