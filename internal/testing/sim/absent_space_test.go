package sim

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// absentFor is how long the pins of absent content last: longer than a scenario, which cannot settle with them.
const absentFor = 5 * time.Minute

// pinBeforeAbsent stores 6 MiB on holder. Then it gives every peer 20 MiB, and the others a long queue of CIDs that no node has.
func (c *Cluster) pinBeforeAbsent(holder *Peer) api.Cid {
	root := merkledag.NodeWithData(nil)
	var all []blocks.Block
	for i := range 6 {
		leaf := merkledag.NewRawNode(bytes.Repeat([]byte{byte(i)}, 1<<20))
		c.must(root.AddRawLink("", &ipld.Link{Cid: leaf.Cid()}))
		all = append(all, leaf)
	}
	c.must(c.Origin.PutBlocks(context.Background(), append(all, root)))
	c.pinLarge(api.NewCid(root.Cid()), copiesAt(holder))
	for _, p := range c.Peers() {
		p.Disk.SetCapacity(20 << 20)
	}
	time.Sleep(15 * time.Second)
	others := slices.DeleteFunc(slices.Clone(c.Peers()), func(p *Peer) bool { return p == holder })
	options := copiesAt(others...)
	options.ExpireAt = time.Now().Add(absentFor)
	for i := range 2000 {
		c.pinLarge(api.NewCid(merkledag.NodeWithData([]byte{byte(i), byte(i >> 8)}).Cid()), options)
	}
	return api.NewCid(root.Cid())
}

func copiesAt(holders ...*Peer) api.PinOptions {
	options := replicas(len(holders), len(holders))
	for _, p := range holders {
		options.UserAllocations = append(options.UserAllocations, p.ID)
	}
	return options
}

// wantExplained checks the summary of a pin's explanation, and that the given peer has a complete copy.
func (c *Cluster) wantExplained(id api.Cid, summary string, holder peer.ID) {
	c.t.Helper()
	c.must(c.Use(c.Leader(), requestTimeout, func(ctx context.Context, via *cluster.Cluster) error {
		e, err := via.Explain(ctx, id)
		for _, p := range e.Peers {
			if p.Peer == holder && p.Status.Status != api.StatusPinned {
				c.t.Errorf("%s has no copy: %s; %s", p.PeerName, p.Why, p.Does)
			}
		}
		if !strings.Contains(e.Summary, summary) {
			c.t.Errorf("the summary is %q, want %q", e.Summary, summary)
		}
		return err
	}))
}

// Queued pins of absent content do not keep a replica on a full peer while another has space.
func TestDeclineBesideAbsentPins(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 3}, func(c *Cluster) {
		holder, full, spare := c.Peers()[0], c.Peers()[1], c.Peers()[2]
		root := c.pinBeforeAbsent(holder)
		defer time.Sleep(absentFor)
		full.Disk.SetCapacity(3 << 20)
		spare.Disk.SetCapacity(3 << 20)
		time.Sleep(15 * time.Second)
		c.pinLarge(root, copiesAt(holder, full))
		time.Sleep(time.Minute)
		c.wantExplained(root, "no other peer can take its replica", holder.ID)
		spare.Disk.SetCapacity(20 << 20)
		time.Sleep(3 * time.Minute)
		c.wantExplained(root, "2 of its 2 holders have", spare.ID)
		full.Disk.SetCapacity(0)
	})
}

// Nor do they keep it on a peer that is being drained.
func TestDrainBesideAbsentPins(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 3}, func(c *Cluster) {
		holder := c.Peers()[0]
		root := c.pinBeforeAbsent(holder)
		defer time.Sleep(absentFor)
		c.until("the drain to begin", func() error { return c.requestDrain(api.DrainRequest{Peer: holder.ID, Begin: true}, nil) })
		time.Sleep(2 * time.Minute)
		if pin, held, err := c.pinAndStatus(root); err != nil || pin.AllocatedTo(holder.ID) || held.Status != api.StatusPinned {
			t.Fatalf("the pin is %s on %v: %v", held.Status, pin.Allocations, err)
		}
	})
}
