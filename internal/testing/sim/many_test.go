package sim

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// inlineCid returns an identity CID, which every peer can pin without using space.
func (c *Cluster) inlineCid(number int) api.Cid {
	digest, err := multihash.Sum(binary.BigEndian.AppendUint64(nil, uint64(number)), multihash.IDENTITY, -1)
	c.must(err)
	return api.NewCid(cid.NewCidV1(cid.Raw, digest))
}

// pinMany pins the given number of CIDs in one bulk write, each on the peers that on returns.
func (c *Cluster) pinMany(pins int, on func(number int) []peer.ID) {
	c.t.Helper()
	c.must(c.Use(c.Leader(), time.Hour, func(ctx context.Context, via *cluster.Cluster) error {
		lines := func(yield func(api.BulkLine) bool) {
			for i := range pins {
				options := replicas(2, 2)
				options.UserAllocations = on(i)
				if !yield(api.BulkLine{Line: i + 1, Cid: c.inlineCid(i), Options: options}) {
					return
				}
			}
		}
		for result := range via.Bulk(ctx, lines) {
			if result.Err != nil {
				return result.Err
			}
		}
		return ctx.Err()
	}))
}

// awaitMany waits until each pin has two holders that are not lost, and they have pinned exactly
// their allocations.
func (c *Cluster) awaitMany(pins int, lost ...*Peer) {
	c.t.Helper()
	c.until(fmt.Sprintf("%d pins to have two copies", pins), func() error {
		time.Sleep(5 * time.Second) // each check is expensive
		counts := c.Leader().proc.Load().daemon.Pinset().Stats().Peers
		copies := uint64(0)
		for _, p := range c.others(lost...) {
			if holds := len(p.Disk.Pins()); uint64(holds) != counts[p.ID] {
				return fmt.Errorf("%s has %d pins of %d", p.Name, holds, counts[p.ID])
			}
			copies += counts[p.ID]
		}
		if copies != 2*uint64(pins) {
			return fmt.Errorf("there are %d copies", copies)
		}
		return nil
	})
}

// A peer with many pins is lost, and the leader crashes repeatedly during the repair. Each affected
// pin changes twice, to get one new holder and to release the lost one, and no other pin changes.
// SIM_LOST sets the number of pins.
func TestRepairOfMany(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	held := int(envNumber(t, "SIM_LOST", 2000))
	synctest.Test(t, func(t *testing.T) {
		cfg := func(c *config.Config) { c.RepairRate = max(1, held/20) }
		c := New(t, Options{Peers: 5, Seed: envNumber(t, "SIM_SEED", 1), Configure: cfg})
		defer c.Close()
		lost := c.Follower()
		others := c.others(lost)
		all := held + held/10
		c.pinMany(all, func(i int) []peer.ID {
			if i < held {
				return []peer.ID{lost.ID, others[i%len(others)].ID}
			}
			return []peer.ID{others[0].ID, others[1].ID}
		})
		c.awaitMany(all)
		before := c.Leader().proc.Load().daemon.Log().Stats().AppliedIndex
		lost.Crash(50)
		for _, part := range []int{3, 2, 1} {
			c.until("repair to go on", func() error {
				if left := c.Leader().proc.Load().daemon.Pinset().Stats().Peers[lost.ID]; left > uint64(held*part/4) {
					return fmt.Errorf("%d pins are left", left)
				}
				return nil
			})
			p := c.Leader()
			p.Crash(50)
			c.Start(p)
		}
		c.awaitMany(all, lost)
		leader := c.Leader().proc.Load().daemon
		changes, known := leader.Pinset().Changes(before)
		t.Logf("%d pins changed in %d entries of the log", len(changes), leader.Log().Stats().AppliedIndex-before)
		moved := map[cid.Cid]int{}
		for _, change := range changes {
			moved[change.Cid.Cid]++
		}
		if !known || len(changes) != 2*held || len(moved) != held {
			t.Errorf("%d changes of %d pins, for %d that the lost peer held", len(changes), len(moved), held)
		}
		for i := range all {
			pin, _, err := leader.Pinset().Get(c.inlineCid(i).Cid)
			c.must(err)
			if (moved[pin.Cid.Cid] == 2) != (i < held) || len(pin.Allocations) != 2 || slices.Contains(pin.Allocations, lost.ID) {
				t.Fatalf("pin %d of %d on the lost peer, which is %s: changes: %d, now on %v", i, held, lost.ID, moved[pin.Cid.Cid], pin.Allocations)
			}
		}
	})
}
