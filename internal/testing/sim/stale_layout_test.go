package sim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/admin"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/importer"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

func (d movedDAG) exportPinset() string {
	var export strings.Builder
	out := backup.NewWriter(&export)
	d.must(errors.Join(backup.Dump(context.Background(), d.pinset(), time.Now(), func(uint64) error { return nil }, out.WriteRecord), out.End()))
	return export.String()
}

func (d movedDAG) importPinset(export string) {
	d.must(d.Use(d.Leader(), time.Minute, func(ctx context.Context, via *cluster.Cluster) error {
		in := importer.New(strings.NewReader(export), importer.Options{Log: io.Discard})
		d.must(in.Check())
		d.must(in.Plan(ctx, importTarget{peer: admin.Importer{Cluster: via, Pinset: d.pinset()}}))
		return in.Apply(ctx)
	}))
}

func (d movedDAG) importWithoutShards(root api.Pin) {
	var lines importer.Lines
	d.must(lines.Add(root))
	d.on(d.Leader(), func(ctx context.Context, via *cluster.Cluster) error {
		_, err := admin.Importer{Cluster: via, Pinset: d.pinset()}.Import(ctx, &lines, nil)
		return err
	})
}

func (d movedDAG) unpinAndSweep() {
	for d.unpinRoot(); d.pinset().ShardCount() > 0; {
		time.Sleep(5 * time.Second)
	}
}

// collectRunning runs a GC on each running peer, which may refuse it.
func (d movedDAG) collectRunning() {
	for _, p := range d.members() {
		if p.up() {
			_ = d.Use(p, time.Minute, collectAll)
		}
	}
}

// awaitForm runs GC until the pin has only shards that survive a failure, or only whole copies.
func (d movedDAG) awaitForm(sharded bool) {
	d.t.Helper()
	d.until("the form of the pin", func() error {
		d.collectRunning()
		time.Sleep(20 * time.Second)
		return d.Use(d.Leader(), time.Minute, func(ctx context.Context, via *cluster.Cluster) error {
			info, err := via.Status(ctx, d.root, false)
			if s := info.Sharding; err != nil || sharded != (s != nil) || sharded && (s.State != api.ShardsStored || s.Next != nil || s.Survives < 1) {
				return fmt.Errorf("the shards are %+v: %w", s, err)
			}
			return nil
		})
	})
	d.collectRunning()
}

// wantCopies checks the disks of the running peers.
func (d movedDAG) wantCopies(want int) {
	d.t.Helper()
	running := slices.DeleteFunc(d.members(), func(p *Peer) bool { return !p.up() })
	d.must((&dataset{root: d.root, blocks: d.blocks}).checkCopies(running, want))
}

func inLargeShards(code api.Erasure) api.PinOptions {
	options := replicas(1, 2)
	options.Shard, options.ShardSize, options.Erasure = true, 512<<10, code
	return options
}

// INV-FORM: the export names shards that a conversion and a GC have removed since.
func TestImportOfAStaleLayout(t *testing.T) {
	slow.Test(t)
	for name, test := range map[string]struct {
		code, next api.Erasure
		to         string
		joining    bool
	}{
		"stripes, then whole":   {code: "2+1", to: ops.ToWhole},
		"shards, then whole":    {to: ops.ToWhole},
		"stripes, then shards":  {code: "2+1", to: ops.ToShards},
		"shards, then stripes":  {to: ops.ToErasure, next: "2+1"},
		"joining, then stripes": {to: ops.ToErasure, next: "2+1", joining: true},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Options{Peers: 4}, func(c *Cluster) {
				d := c.newMovedDAG().store(inLargeShards(test.code))
				export := d.exportPinset()
				if test.joining {
					export = strings.Replace(export, `"state":"sharded"`, `"state":"joining"`, 1)
				}
				c.must(d.requestForm(test.to, test.next))
				d.awaitForm(test.to != ops.ToWhole)
				time.Sleep(time.Minute)
				d.collectRunning()
				d.unpinAndSweep()
				d.importPinset(export)
				d.awaitForm(!test.joining)
				d.wantCopies(2)
			})
		})
	}
}

// The import stops between the pin and its shards.
func TestInterruptedImportKeepsTheBlocks(t *testing.T) {
	slow.Test(t)
	simulate(t, three, func(c *Cluster) {
		d := c.newMovedDAG().store(inLargeShards(""))
		root, _ := d.stored()
		d.unpinAndSweep()
		d.importWithoutShards(root)
		d.collectRunning()
		time.Sleep(time.Hour)
		d.awaitForm(true)
		d.wantCopies(2)
	})
}

// The leader has given up waiting for the shards, and only their parity can supply a block.
func TestImportResumedAfterAnHour(t *testing.T) {
	slow.Test(t)
	simulate(t, three, func(c *Cluster) {
		d := c.newMovedDAG().store(inLargeShards("2+1"))
		export := d.exportPinset()
		root, _ := d.stored()
		d.unpinAndSweep()
		for _, p := range c.Peers() {
			p.Disk.Damage(d.blocks[0].Cid())
		}
		d.importWithoutShards(root)
		time.Sleep(62 * time.Minute)
		d.importPinset(export)
		d.awaitForm(true)
		d.wantCopies(1)
		if root, _ = d.stored(); root.Sharding.Base != "" {
			t.Errorf("the pin keeps a second layout: %+v", root.Sharding)
		}
	})
}

func TestImportOntoTooFewPeersCanBeConverted(t *testing.T) {
	simulate(t, three, func(c *Cluster) {
		d, lost := c.newMovedDAG().store(inLargeShards("2+1")), c.Follower()
		export := d.exportPinset()
		d.unpinAndSweep()
		d.drainAway(lost)
		d.importPinset(export)
		time.Sleep(time.Minute)
		c.must(d.requestForm(ops.ToShards, ""))
		d.awaitForm(true)
		d.wantCopies(2)
	})
}

// INV-FORM: the shards are lost between the end of a conversion and the next GC.
func TestGCKeepsWholeCopiesOfLostShards(t *testing.T) {
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		d := c.newMovedDAG().store(replicas(1, 1))
		whole := d.firstHolder()
		c.must(d.requestForm(ops.ToErasure, "2+1"))
		d.expectCode("2+1")
		_, shards := d.stored()
		for _, shard := range shards {
			if holder := c.ByID(shard.Allocations[0]); holder != whole {
				for id := range holder.Disk.Blocks() {
					holder.Disk.Damage(id)
				}
			}
		}
		time.Sleep(5 * time.Minute)
		d.on(whole, collectAll)
		d.wantCopies(1)
		d.unpinRoot()
	})
}

func TestBuildStartsAgainWithoutALostHolder(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 4, WriteDelay: time.Second}, func(c *Cluster) {
		d, lost := c.newMovedDAG(), c.Follower()
		c.must(c.Origin.PutBlocks(context.Background(), d.blocks[1:]))
		options := inLargeShards("")
		options.ReplicationFactorMax = 1
		d.pinAs(d.root, options)
		root, _ := d.stored()
		d.on(c.Leader(), func(ctx context.Context, via *cluster.Cluster) error {
			_, err := ops.PinShard.Call(caller.Self(ctx), via.Operations(),
				ops.PinShardRequest{Cid: Cid(originContent), Layout: root.Sharding.Layout, Holders: []peer.ID{lost.ID}})
			return err
		})
		lost.Crash(0)
		defer c.Start(lost)
		c.must(c.Origin.PutBlocks(context.Background(), d.blocks))
		c.untilHours("the build", func() error {
			if root, _ = d.stored(); !root.Sharding.Complete() {
				return fmt.Errorf("the shards are %+v", root.Sharding)
			}
			return nil
		})
		d.wantCopies(1)
	})
}
