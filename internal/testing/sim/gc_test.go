package sim

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/node/fake"
)

// GC keeps blocks that the cluster's pinset needs but the node has not pinned yet, as right after
// an add, even if the local pinset is stale.
func TestGCWithStalePinset(t *testing.T) {
	const garbage, added = 0, 1
	for name, test := range map[string]struct{ before, after func(*Cluster, *Peer) }{
		"cut off": {before: func(c *Cluster, p *Peer) { c.Isolate(p, true) }, after: func(*Cluster, *Peer) {}},
		"power cut": {before: func(*Cluster, *Peer) {}, after: func(c *Cluster, p *Peer) {
			for _, each := range c.Peers() {
				each.Crash(0)
			}
			c.Start(p)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, three, func(c *Cluster) {
				p, alone := c.Follower(), replicas(1, 1)
				alone.UserAllocations = []peer.ID{p.ID}
				c.storeUnpinned(p, alone, garbage, added)
				fault := func(op fake.Op) error {
					if op.Name == "pin" {
						return errors.New("not yet")
					}
					return nil
				}
				p.fault.Store(&fault)
				test.before(c, p)
				c.Pin(c.others(p)[0], added, alone)
				test.after(c, p)
				collect := func() error {
					return c.Use(p, time.Minute, func(ctx context.Context, via *cluster.Cluster) error {
						return via.CollectGarbage(ctx, func(api.RepoGCKey) {})
					})
				}
				if err := collect(); api.CodeOf(err) != api.CodeUnavailable || !p.Disk.Has(Cid(added).Cid) {
					t.Errorf("INV-KEPT: a collection without a leader ends with %v; the block is there: %v", err, p.Disk.Has(Cid(added).Cid))
				}
				c.Start()
				p.fault.Store(nil)
				c.Heal()
				c.until("a collection", collect)
				if p.Disk.Has(Cid(garbage).Cid) {
					t.Error("with a leader, garbage stays")
				}
			})
		})
	}
}

// storeUnpinned leaves the blocks of some contents on a peer's disk without pins.
func (c *Cluster) storeUnpinned(p *Peer, options api.PinOptions, numbers ...int) {
	c.t.Helper()
	for _, number := range numbers {
		c.Pin(p, number, options)
		c.AwaitSettled()
		c.must(c.Use(p, requestTimeout, func(ctx context.Context, via *cluster.Cluster) error {
			_, err := via.Unpin(ctx, api.UnpinRequest{Cid: Cid(number)})
			return err
		}))
	}
	time.Sleep(time.Minute) // let the member updates, which sync the pinset, finish
}
