package sim

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/shard/manifest"
	"github.com/holdfast-ipfs/holdfast/internal/shard/stripe"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/pintracker"
)

func keepDegraded(c *config.Config) { c.BelowMinGrace, c.BelowMaxGrace = time.Hour, time.Hour }

// decodedDAG is a pin of a few stripes.
type decodedDAG struct{ movedDAG }

func (c *Cluster) newDecodedDAG(code api.Erasure) decodedDAG {
	return decodedDAG{c.newMovedDAG().store(api.PinOptions{Erasure: code, ShardSize: 256 << 10})}
}

// blockLimit is less than the time after which a silent peer counts as down, so no read may wait for that.
const blockLimit = 7 * time.Second

// readOn reads each block that a peer lacks in one session, the root first, and returns the errors.
func (d decodedDAG) readOn(p *Peer, limit time.Duration) map[cid.Cid]error {
	d.t.Helper()
	failed, session, began := map[cid.Cid]error{}, p.proc.Load().daemon.ReadMembers(), time.Now()
	for _, want := range slices.Backward(d.blocks) {
		if p.Disk.Has(want.Cid()) {
			continue
		}
		failed[want.Cid()] = errors.New("no answer, or wrong bytes")
		asked := time.Now()
		for got, err := range session(d.t.Context(), []cid.Cid{want.Cid()}) {
			if err != nil {
				failed[want.Cid()] = err
			} else if bytes.Equal(got.RawData(), want.RawData()) {
				delete(failed, want.Cid())
			}
		}
		if took := time.Since(asked); took > blockLimit && failed[want.Cid()] == nil {
			d.t.Errorf("a block took %s on %s", took, p.Name)
		}
	}
	if took := time.Since(began); took > limit {
		d.t.Errorf("the read on %s took %s", p.Name, took)
	}
	return failed
}

// holdersOfAStripe returns the largest stripe, and the holders of its shards.
func (d decodedDAG) holdersOfAStripe() (_ *api.Stripe, holders []*Peer) {
	_, shards := d.stored()
	largest := slices.MaxFunc(shards, func(a, b api.Pin) int { return cmp.Compare(a.ShardSize, b.ShardSize) }).Stripe
	for _, id := range largest.Shards {
		shard, _, err := d.pinset().Get(id.Cid)
		d.must(err)
		holders = append(holders, d.ByID(shard.Allocations[0]))
	}
	return largest, holders
}

// The reads begin before the two peers are known to be down. Until then, each search for a block may wait for both.
func TestDecodingWithoutEachPair(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 7, Configure: keepDegraded}, func(c *Cluster) {
		d := c.newDecodedDAG("4+2")
		for i, first := range c.Peers() {
			for _, second := range c.Peers()[:i] {
				c.Isolate(first, true)
				c.Isolate(second, true)
				var reads sync.WaitGroup
				for _, p := range c.Peers() {
					if p == first || p == second {
						continue
					}
					reads.Go(func() {
						if failed := d.readOn(p, 15*time.Second); len(failed) > 0 {
							t.Errorf("on %s without %s and %s: %v", p.Name, first.Name, second.Name, failed)
						}
					})
				}
				reads.Wait()
				c.Heal()
				time.Sleep(6 * time.Second) // cached blocks expire
				c.WaitAllUp()
			}
		}
	})
}

// INV-BYTES
func TestDecodingWithoutThreeShards(t *testing.T) {
	simulate(t, Options{Peers: 7, Configure: keepDegraded}, func(c *Cluster) {
		d := c.newDecodedDAG("4+2")
		of, holders := d.holdersOfAStripe()
		root, _ := d.stored()
		positions := []int{0, 1, 2}
		if root.AllocatedTo(holders[0].ID) && root.AllocatedTo(holders[1].ID) && root.AllocatedTo(holders[2].ID) {
			positions[2] = 3 // only a holder of the root can find the stripe of a block
		}
		for _, position := range positions {
			holders[position].Stop()
		}
		time.Sleep(time.Minute)
		left := slices.DeleteFunc(slices.Clone(c.Peers()), func(p *Peer) bool { return !p.up() })
		for _, p := range left {
			failed := d.readOn(p, 5*time.Second)
			for id, err := range failed {
				if api.CodeOf(err) != api.CodeUnavailable || slices.ContainsFunc(left, func(p *Peer) bool { return p.Disk.Has(id) }) {
					t.Errorf("block %s on %s: %v", id, p.Name, err)
				}
			}
			for _, position := range positions {
				if !strings.Contains(fmt.Sprint(failed), fmt.Sprintf("%s on %s", of.Shards[position], holders[position].Name)) {
					t.Errorf("%s does not name shard %d: %.900s", p.Name, position, fmt.Sprint(failed))
				}
			}
		}
	})
}

// partsOf returns the head of a coded shard, its manifests and its first block.
func (d decodedDAG) partsOf(shard api.Cid, other *Peer) []cid.Cid {
	read := func(id cid.Cid) (data []byte) {
		for b, err := range other.proc.Load().daemon.ReadMembers()(d.t.Context(), []cid.Cid{id}) {
			d.must(err)
			data = b.RawData()
		}
		return data
	}
	head, err := stripe.DecodeHead(read(shard.Cid))
	d.must(err)
	m, err := manifest.Decode(read(head.Manifests[head.Position]))
	d.must(err)
	return []cid.Cid{shard.Cid, head.Manifests[head.Position], head.Manifests[head.Keeps()[1]], cid.NewCidV1(cid.Raw, m.Blocks[0].Hash)}
}

func TestDecodingRepairsEachPartOfAShard(t *testing.T) {
	simulate(t, Options{Peers: 3, TuneTracker: func(c *pintracker.Config) { c.ScrubEvery = time.Minute }}, func(c *Cluster) {
		d := c.newDecodedDAG("2+1")
		of, holders := d.holdersOfAStripe()
		awaitBlock := func(p *Peer, id cid.Cid) {
			c.until("a repair", func() error {
				if !p.Disk.Has(id) {
					return fmt.Errorf("%s lacks %s", p.Name, id)
				}
				return nil
			})
		}
		for _, position := range []int{0, 2} {
			p, harm := holders[position], holders[position].Disk.Damage
			if position == 2 {
				harm = p.Disk.Lose
			}
			for _, part := range d.partsOf(of.Shards[position], holders[1]) {
				if d.on(p, collectAll); !p.Disk.Has(part) {
					t.Fatalf("GC removed %s", part)
				}
				harm(part)
				awaitBlock(p, part)
			}
		}
		for _, p := range c.Peers() {
			p.Disk.Lose(d.root.Cid)
		}
		awaitBlock(d.firstHolder(), d.root.Cid)
		c.AwaitSettled()
	})
}

func TestDecodingForAConversion(t *testing.T) {
	for _, to := range []string{ops.ToWhole, ops.ToShards} {
		t.Run(to, func(t *testing.T) {
			simulate(t, Options{Peers: 3}, func(c *Cluster) {
				d := c.newDecodedDAG("2+1")
				_, holders := d.holdersOfAStripe()
				holders[0].Crash(50)
				time.Sleep(time.Minute)
				d.on(c.Leader(), func(ctx context.Context, via *cluster.Cluster) error {
					_, err := ops.Convert.Call(caller.Self(ctx), via.Operations(), ops.ConvertRequest{Cid: d.root, To: to})
					return err
				})
				c.until("every block to be stored as "+to, func() error { return (&dataset{root: d.root, blocks: d.blocks}).checkCopies(holders[1:], 1) })
			})
		})
	}
}
