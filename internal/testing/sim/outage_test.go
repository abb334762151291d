package sim

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/testing/model"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/node/fake"
)

const shortOutage = 15 * time.Second

// slowWrites makes every node take delay to store a fetched block, and counts the blocks as they begin.
func (c *Cluster) slowWrites(delay time.Duration) *atomic.Int64 {
	var begun atomic.Int64
	fault := func(op fake.Op) error {
		if op.Name == "write" || op.Name == "put" {
			begun.Add(1)
			time.Sleep(delay)
		}
		return nil
	}
	for _, p := range c.Peers() {
		p.fault.Store(&fault)
	}
	return &begun
}

// holdersByPart returns the allocations of the root and of each shard.
func (d movedDAG) holdersByPart() map[api.Cid][]peer.ID {
	root, shards := d.stored()
	holders := map[api.Cid][]peer.ID{}
	for _, pin := range append(shards, root) {
		holders[pin.Cid] = pin.Allocations
	}
	return holders
}

func TestReturningZoneCancelsItsReplacements(t *testing.T) {
	slow.Test(t)
	spread := replicas(2, 2)
	spread.SpreadBy = []string{"zone"}
	zones := func(number int, c *config.Config) {
		c.Tags, c.Voters = map[string]string{"zone": fmt.Sprint(number % 3)}, 3
		c.BelowMaxGrace = c.BelowMinGrace + time.Second // a 2+1 stripe waits for this one
	}
	for name, options := range map[string]api.PinOptions{"whole": replicas(2, 2), "constrained": spread,
		"sharded": inSmallShards(replicas(2, 2)), "coded": inSmallShards(api.PinOptions{Erasure: "2+1"})} {
		for _, newLeader := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", new leader ", newLeader), func(t *testing.T) {
				simulate(t, Options{Peers: 6, ConfigurePeer: zones}, func(c *Cluster) {
					c.WaitAllUp()
					cutZoneBriefly(c.newMovedDAG().store(options), newLeader)
				})
			})
		}
	}
}

func cutZoneBriefly(d movedDAG, newLeader bool) {
	zone := d.firstHolder().number % 3
	away := []*Peer{d.Peers()[zone], d.Peers()[zone+3]}
	stay := slices.DeleteFunc(d.voters(), func(p *Peer) bool { return slices.Contains(away, p) }) // either peer of a zone can be its voter
	if len(stay) != 2 {
		d.t.Fatalf("the other two zones have %d voters", len(stay))
	}
	d.MakeLeader(stay[0])
	before, writes := d.holdersByPart(), d.slowWrites(shortOutage)
	for _, p := range away {
		d.Isolate(p, true)
	}
	time.Sleep(shortOutage)
	if writes.Load() == 0 {
		d.t.Fatal("no replacement has begun")
	}
	if newLeader {
		d.MakeLeader(stay[1])
	}
	d.Heal()
	d.WaitAllUp()
	time.Sleep(2 * time.Second)
	for _, wait := range []time.Duration{0, 3 * shortOutage} {
		writes.Store(0)
		time.Sleep(wait)
		for id, holders := range d.holdersByPart() {
			// The root of a sharded pin is one block, which its new holder may have had already.
			if !slices.Equal(holders, before[id]) && (id != d.root || len(before) == 1) {
				d.t.Fatalf("%s after the return, %s is on %v, want %v", wait, id, holders, before[id])
			}
		}
		if writes.Load() > 0 {
			d.t.Fatalf("%d blocks were fetched after the return", writes.Load())
		}
	}
}

// The holder returns with an empty repository, or without a block that it believes to have.
func TestHolderReturnsWithoutTheContent(t *testing.T) {
	slow.Test(t)
	for name, lose := range map[string]func(movedDAG, *Peer){
		"wiped":      func(_ movedDAG, p *Peer) { p.Disk.Wipe() },
		"lost block": func(d movedDAG, p *Peer) { p.Disk.Lose(d.blocks[0].Cid()) },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Options{Peers: 3}, func(c *Cluster) {
				d := c.newMovedDAG().store(replicas(2, 2))
				p := d.firstHolder()
				c.slowWrites(time.Second)
				p.Crash(0)
				lose(d, p)
				time.Sleep(shortOutage)
				c.Start(p)
				time.Sleep(time.Minute)
				c.AwaitSettled()
				root, _ := d.stored()
				for _, id := range root.Allocations {
					if !c.ByID(id).Disk.Has(d.blocks[0].Cid()) {
						t.Errorf("the holder %s lacks a block", c.ByID(id).Name)
					}
				}
				d.expectCopies(2)
			})
		})
	}
}

func TestRepairSettingsApplyAtOnce(t *testing.T) {
	slow.Test(t)
	configure := func(c *config.Config) { withDefaultGrace(c); c.AllowedHosts = []string{"restapi"} }
	simulate(t, Options{Peers: 3, HTTP: true, Configure: configure}, func(c *Cluster) {
		c.pinAtMinimum(2)
		lost, leader := c.Follower(), c.Leader()
		driver := &modelDriver{cluster: c, transports: map[model.Peer]*http.Transport{}}
		e := driver.Endpoint(model.Peer{Number: leader.number, ID: leader.ID})
		rest, err := client.New(client.Config{Addrs: []string{e.REST}, HTTPClient: &http.Client{Transport: e.Transport}})
		c.must(err)
		set := func(key, value string) {
			c.until("the setting", func() error {
				_, err := rest.ChangeSettings(context.Background(), api.SettingsChange{Set: map[string]string{key: value}})
				return err
			})
		}
		held := c.allocatedTo(lost)
		wantMoved := func(after time.Duration, want uint64) {
			t.Helper()
			time.Sleep(after)
			if moved := held - c.allocatedTo(lost); moved != want {
				t.Fatalf("%d of %d pins have moved, want %d", moved, held, want)
			}
		}
		set("repair.bytes_per_second", "1")
		set("repair.below_min_grace", "5m")
		lost.Crash(50)
		wantMoved(shortOutage, 0)
		set("repair.below_min_grace", "2s")
		wantMoved(3*time.Second, 1)
		set("repair.bytes_per_second", "1MB")
		wantMoved(3*time.Second, held)
	})
}
