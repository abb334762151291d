package sim

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/node/fake"
)

// stripedDAG is a movedDAG in stripes.
type stripedDAG struct{ movedDAG }

func (c *Cluster) storeStriped(code api.Erasure) stripedDAG {
	d := c.newMovedDAG()
	c.WaitAllUp()
	return stripedDAG{d.store(inSmallShards(api.PinOptions{Erasure: code}))}
}

func (d stripedDAG) convertTo(code api.Erasure) {
	d.on(d.Leader(), func(ctx context.Context, via *cluster.Cluster) error {
		_, err := ops.Convert.Call(caller.Self(ctx), via.Operations(),
			ops.ConvertRequest{Cid: d.root, To: ops.ToErasure, Erasure: code, ShardSize: api.MinShardSize})
		return err
	})
}

func (d stripedDAG) collectWholeCopies() {
	d.AwaitSettled()
	time.Sleep(15 * time.Second)
	for _, p := range d.members() {
		d.on(p, collectAll)
	}
}

func withDefaultGrace(c *config.Config) { c.BelowMaxGrace = config.New().BelowMaxGrace }

func (d stripedDAG) shards() []api.Pin {
	_, shards := d.stored()
	return shards
}

// shardsOn returns the shards that are allocated to a peer.
func (d stripedDAG) shardsOn(p *Peer) []api.Pin {
	return slices.DeleteFunc(d.shards(), func(shard api.Pin) bool { return !shard.AllocatedTo(p.ID) })
}

// spare adds a peer, which holds no shard.
func (d stripedDAG) spare() *Peer {
	p := d.Join()
	time.Sleep(5 * time.Second)
	return p
}

// keepQuorumOn makes one peer the only voter, so that any others can be lost.
func (d stripedDAG) keepQuorumOn(voter *Peer) (others []*Peer) {
	d.until("a voter", func() error { return d.setRole(voter, api.RoleVoter) })
	for _, p := range d.others(voter) {
		d.until("a learner", func() error { return d.setRole(p, api.RoleLearner) })
	}
	d.awaitVoters(1)
	return d.others(voter)
}

func crashAll(peers ...*Peer) {
	for _, p := range peers {
		p.Crash(50)
	}
}

// within fails the test unless try succeeds before limit.
func (d stripedDAG) within(limit time.Duration, try func() error) {
	d.t.Helper()
	for start := time.Now(); ; time.Sleep(2 * time.Second) {
		if err := try(); err == nil {
			return
		} else if time.Since(start) > limit {
			d.t.Fatalf("after %s: %v\n%s", limit, err, d.blocked())
		}
	}
}

// repaired checks that each shard has its normal priority and one holder, which is running and has it.
func (d stripedDAG) repaired() error {
	for _, shard := range d.shards() {
		if p := d.ByID(shard.Allocations[0]); len(shard.Allocations) != 1 || shard.Priority != "" || !p.up() || !slices.Contains(p.Disk.Pins(), shard.Cid.Cid) {
			return fmt.Errorf("shard %s has the priority %q and %d holders, first %s", shard.Cid, shard.Priority, len(shard.Allocations), p.Name)
		}
	}
	return nil
}

// holds returns a check that a peer is allocated so many shards.
func (d stripedDAG) holds(p *Peer, want int) func() error {
	return func() error {
		if got := len(d.shardsOn(p)); got != want {
			return fmt.Errorf("%s has %d shards, want %d", p.Name, got, want)
		}
		return nil
	}
}

// blocked returns the notes of the repair status.
func (d stripedDAG) blocked() (notes string) {
	d.on(d.Leader(), func(ctx context.Context, via *cluster.Cluster) error {
		status, err := via.Repair(ctx)
		for _, source := range status.Sources {
			notes += strings.Join(source.Blocked, "\n")
		}
		return err
	})
	return notes
}

func (d stripedDAG) tryRemove(p *Peer) error {
	return d.Use(d.Leader(), time.Minute, func(ctx context.Context, via *cluster.Cluster) error {
		return via.RemovePeer(ctx, api.RemoveRequest{Peer: p.ID})
	})
}

func (d stripedDAG) wantRefusal(err error, cause string) {
	d.t.Helper()
	if api.CodeOf(err) != api.CodeConflict || !strings.Contains(err.Error(), cause) || !strings.Contains(err.Error(), d.root.String()) {
		d.t.Fatalf("got %v, want a conflict that names the pin and says %q", err, cause)
	}
}

func TestStripeMovesNothingInRestarts(t *testing.T) {
	slow.Test(t)
	for _, code := range []api.Erasure{"2+1", "2+2"} {
		t.Run(string(code), func(t *testing.T) {
			simulate(t, Options{Peers: code.Width() + 1, Configure: withDefaultGrace}, func(c *Cluster) {
				d := c.storeStriped(code)
				before, leader := d.shards(), c.Leader()
				leader.Crash(50)
				time.Sleep(time.Minute)
				c.Start(leader)
				for _, p := range c.others(leader) {
					p.Stop()
					time.Sleep(20 * time.Second)
					c.Start(p)
				}
				c.AwaitSettled()
				if after := d.shards(); len(before) == 0 || !reflect.DeepEqual(before, after) {
					t.Errorf("INV-CALM: the shards of %s changed from %v to %v", code, before, after)
				}
			})
		})
	}
}

func TestStripeBelowItsMinimumIsRepairedAtOnce(t *testing.T) {
	simulate(t, Options{Peers: 4, Configure: withDefaultGrace}, func(c *Cluster) {
		dag := c.newMovedDAG()
		c.WaitAllUp()
		d := stripedDAG{dag.store(inSmallShards(api.PinOptions{Erasure: "2+1", ReplicationFactorMin: 2}))}
		lost := c.ByID(d.shards()[0].Allocations[0])
		crashAll(lost)
		d.within(time.Minute, d.repaired)
		c.Start(lost)
		c.AwaitSettled()
	})
}

func TestStripeMovesWhenAZoneIsLostAndReturns(t *testing.T) {
	slow.Test(t)
	zones := 0
	inZones := func(c *config.Config) {
		withDefaultGrace(c)
		c.Tags = map[string]string{"zone": fmt.Sprint(zones % 3)}
		zones++
	}
	simulate(t, Options{Peers: 9, Configure: inZones}, func(c *Cluster) {
		d := c.storeStriped("4+2")
		even := func() error {
			perZone := map[string]int{}
			for _, shard := range d.shards() {
				key := fmt.Sprint(shard.Stripe.Shards[0], " in zone ", c.ByID(shard.Allocations[0]).number%3)
				if perZone[key]++; perZone[key] > 2 {
					return fmt.Errorf("three shards of stripe %s", key)
				}
			}
			return d.repaired()
		}
		c.must(even())
		c.awaitVoters(5)
		lost := c.others(c.voters()...)[0].number % 3 // a zone with a learner has at most two of the votes
		zone := slices.DeleteFunc(c.others(), func(p *Peer) bool { return p.number%3 != lost })
		crashAll(zone...)
		d.within(time.Minute, d.repaired)
		c.Start(zone...)
		d.within(2*time.Minute, even)
		c.AwaitSettled()
	})
}

func TestUnbuiltStripesNeedASparePeer(t *testing.T) {
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		d := stripedDAG{c.newMovedDAG()}
		c.WaitAllUp()
		d.pinAs(d.root, inSmallShards(api.PinOptions{Erasure: "3+1"}))
		root, _ := d.stored()
		for _, p := range c.others(c.Leader()) {
			d.wantRefusal(c.requestDrain(api.DrainRequest{Peer: p.ID, Begin: true}, nil), "no spare peer")
			if !root.AllocatedTo(p.ID) { // a holder is refused for the blocks that it may have
				d.wantRefusal(d.tryRemove(p), "no spare peer")
			}
		}
		c.must(d.Origin.PutBlocks(context.Background(), d.blocks))
		c.AwaitSettled()
	})
}

func TestStripeMovesNeedASparePeer(t *testing.T) {
	simulate(t, Options{Peers: 3}, func(c *Cluster) {
		d, p := c.storeStriped("2+1"), c.Follower()
		stripes := len(d.shardsOn(p))
		d.wantRefusal(c.requestDrain(api.DrainRequest{Peer: p.ID, Begin: true}, nil), "no spare peer")
		d.wantRefusal(d.tryRemove(p), "no spare peer")
		p.Crash(50)
		time.Sleep(80 * time.Second)
		if notes := d.blocked(); !strings.Contains(notes, "no spare peer") || strings.Contains(notes, "no complete copy") {
			t.Errorf("the repair status says %q", notes)
		}
		spare := c.Join()
		spare.delayFetches(time.Minute)
		d.within(20*time.Second, d.holds(spare, stripes))
		time.Sleep(20 * time.Second)
		c.must(d.holds(p, stripes)()) // INV-LAST
		c.Start(p)
		d.within(20*time.Second, d.repaired)
		c.must(d.holds(spare, 0)())
		spare.fault.Store(nil)
		d.drainAway(p)
		c.AwaitSettled()
	})
}

func TestStripeMovesOffDrainedAndRemovedPeers(t *testing.T) {
	simulate(t, Options{Peers: 6, Configure: withDefaultGrace}, func(c *Cluster) {
		d := c.storeStriped("2+1")
		others := d.keepQuorumOn(c.Leader())
		c.remove(others[0])
		d.within(40*time.Second, d.repaired)
		others[1].Crash(50)
		c.remove(others[1])
		d.within(40*time.Second, d.repaired)
		others[2].Crash(50)
		time.Sleep(10 * time.Second)
		c.must(c.requestDrain(api.DrainRequest{Peer: others[2].ID, Begin: true}, nil))
		d.within(40*time.Second, d.repaired)
		c.remove(others[2])
		c.AwaitSettled()
	})
}

func TestStripeMovesWaitForEnoughShards(t *testing.T) {
	simulate(t, Options{Peers: 4, Configure: withDefaultGrace}, func(c *Cluster) {
		d := c.storeStriped("2+2")
		spare, before := d.spare(), d.shards()
		d.keepQuorumOn(spare)
		root, _ := d.stored()
		lost := slices.DeleteFunc(c.others(), func(p *Peer) bool { return !root.AllocatedTo(p.ID) })
		crashAll(lost...)
		time.Sleep(30 * time.Second)
		if notes := d.blocked(); !reflect.DeepEqual(before, d.shards()) || !strings.Contains(notes, "cannot be rebuilt") || !strings.Contains(notes, "no complete copy") {
			t.Errorf("INV-LAST: the spare peer has %d shards, and the repair status says %q", len(d.shardsOn(spare)), notes)
		}
		d.wantRefusal(d.tryRemove(lost[0]), "no live peer has a complete copy")
		c.Start(lost[0])
		d.within(30*time.Second, d.holds(spare, len(before)/4))
		c.Start(lost[1:]...)
		d.within(time.Minute, d.repaired)
		c.AwaitSettled()
	})
}

func TestStripeMovesResumeAfterALongOutage(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 3}, func(c *Cluster) {
		d := c.storeStriped("2+1")
		others := d.keepQuorumOn(c.Leader())
		others[0].Crash(50)
		c.remove(others[0])
		others[1].Crash(50)
		time.Sleep(15 * time.Second)
		spare := c.Join()
		time.Sleep(12 * time.Minute)
		c.must(d.holds(spare, len(d.shards())/3)())
		c.Start(others[1])
		d.within(time.Minute, d.repaired)
	})
}

// Even in maintenance, the allocations that a returning peer has made useless give way to a repair.
func TestStripeMovesFreeTheOnlySparePeer(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		d := c.storeStriped("2+2")
		spare, stripes := d.spare(), len(d.shards())/4
		others := d.keepQuorumOn(c.Leader())
		spare.delayFetches(2 * time.Minute)
		others[0].Crash(50)
		d.within(90*time.Second, d.holds(spare, stripes))
		d.on(c.Leader(), func(ctx context.Context, via *cluster.Cluster) error {
			_, err := via.Maintain(ctx, api.MaintenanceRequest{Begin: true})
			return err
		})
		c.Start(others[0])
		crashAll(others[1:3]...)
		time.Sleep(30 * time.Second)
		c.must(d.holds(spare, stripes)())
		for _, shard := range d.shardsOn(spare) {
			if shard.AllocatedTo(others[0].ID) || shard.Priority != api.PriorityHigh {
				t.Fatalf("the spare peer has %+v, want a lost shard with high priority", shard)
			}
		}
		spare.fault.Store(nil)
		time.Sleep(2 * time.Minute) // a delayed fetch cannot be cancelled
	})
}

func TestStripeMovesOffAFailingHolder(t *testing.T) {
	for _, code := range []api.Code{api.CodeNoSpace, api.CodeInternal} {
		t.Run(string(code), func(t *testing.T) {
			simulate(t, Options{Peers: 3}, func(c *Cluster) {
				d, lost := c.storeStriped("2+1"), c.Follower()
				failing, stripes := d.spare(), len(d.shardsOn(lost))
				failing.fault.Store(new(func(op fake.Op) error {
					if op.Name == "write" {
						return api.Errorf(code, "the disk rejects writes")
					}
					return nil
				}))
				c.remove(lost)
				d.within(10*time.Second, d.holds(failing, stripes))
				d.spare()
				d.within(6*time.Minute, d.repaired)
			})
		})
	}
}

func TestStripeMovesAfterFailedProofs(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 3}, func(c *Cluster) {
		d, failing := c.storeStriped("2+1"), c.Follower()
		spare, stripes := d.spare(), len(d.shardsOn(failing))
		failing.failProofs(true)
		d.within(2*time.Hour, d.holds(failing, 0))
		c.must(errors.Join(d.repaired(), d.holds(spare, stripes)()))
	})
}

func TestStripeMovesByRebalanceAndPolicy(t *testing.T) {
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		d := stripedDAG{c.newMovedDAG().store(api.PinOptions{})}
		d.convertTo("2+2")
		d.within(30*time.Second, d.rootOn(3))
		d.collectWholeCopies()
		spare := c.Join()
		for _, p := range c.Peers() {
			p.Disk.SetCapacity(movedLeaves * movedLeafBytes)
		}
		time.Sleep(15 * time.Second)
		_, err := c.rebalance(api.RebalanceRequest{Begin: true})
		c.must(err)
		for _, p := range c.Peers() {
			p.Stop()
			p.config.ReplicationMin = 2
			c.Start(p)
		}
		c.until("the defaults to be applied", func() error { _, err := c.policy(api.PolicyRequest{Begin: true}); return err })
		time.Sleep(time.Minute)
		c.must(errors.Join(d.repaired(), d.rootOn(3)()))
		root, shards := d.stored()
		if d.pinset().Policy().Running() || root.ReplicationFactorMin != 2 || shards[0].ReplicationFactorMax != 1 {
			t.Errorf("the policy is %+v, the root %+v and a shard %+v", d.pinset().Policy(), root, shards[0])
		}
		if got := len(d.shardsOn(spare)); got < len(shards)/7 {
			t.Errorf("the new peer has %d of %d shards", got, len(shards))
		}
	})
}

// rootOn returns a check that the root has so many holders, which are running and have it.
func (d stripedDAG) rootOn(want int) func() error {
	return func() error {
		root, _ := d.stored()
		lacks := func(id peer.ID) bool { return !d.ByID(id).up() || !d.ByID(id).Disk.Has(d.root.Cid) }
		if len(root.Allocations) != want || slices.ContainsFunc(root.Allocations, lacks) {
			return fmt.Errorf("the root is %+v", root)
		}
		return nil
	}
}

func TestStripeMovesOfARootWithoutHolders(t *testing.T) {
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		d := stripedDAG{c.newMovedDAG()}
		c.WaitAllUp()
		resting := c.Follower() // it gets no shard, so the stripes survive the loss of both holders
		d.store(api.PinOptions{ReplicationFactorMin: 1, ReplicationFactorMax: 2, UserAllocations: []peer.ID{resting.ID, c.others(resting, c.Leader())[0].ID}})
		d.keepQuorumOn(c.Leader())
		d.on(c.Leader(), func(ctx context.Context, via *cluster.Cluster) error {
			_, err := via.Maintain(ctx, api.MaintenanceRequest{Peer: resting.ID, Begin: true, For: 30 * time.Second})
			return err
		})
		d.convertTo("2+1")
		time.Sleep(30 * time.Second)
		d.collectWholeCopies()
		c.must(d.holds(resting, 0)())
		root, _ := d.stored()
		crashAll(c.ByID(root.Allocations[0]), c.ByID(root.Allocations[1]))
		d.within(2*time.Minute, d.rootOn(2))
	})
}
