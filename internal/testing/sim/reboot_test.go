package sim

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

const (
	rebootPins = 12
	rebootTime = 20 * time.Second // twice the time after which a silent peer's pins move
	crashTime  = 7 * time.Second  // within which a crashed peer's pins move
)

// pinAtMinimum stores pins whose minimum is their maximum, and returns their revisions.
func (c *Cluster) pinAtMinimum(copies int) map[string]uint64 {
	for number := range rebootPins {
		c.Pin(c.Leader(), number, replicas(copies, copies))
	}
	c.AwaitSettled()
	return c.revisions()
}

func (c *Cluster) wantUnmoved(before map[string]uint64) {
	c.t.Helper()
	moved := c.revisions()
	maps.DeleteFunc(moved, func(id string, revision uint64) bool { return before[id] == revision })
	if len(moved) > 0 {
		c.t.Fatalf("INV-CALM: %d of %d pins have moved", len(moved), len(before))
	}
}

func (c *Cluster) allocatedTo(p *Peer) uint64 {
	return c.Leader().proc.Load().daemon.Pinset().Stats().Peers[p.ID]
}

func (c *Cluster) wantReplacedAfter(wait time.Duration, p *Peer) {
	c.t.Helper()
	time.Sleep(wait)
	if left := c.allocatedTo(p); left > 0 {
		c.t.Fatalf("INV-REPLICAS: %s still has %d pins after %s", p.Name, left, wait)
	}
}

// Each peer in turn reboots as the leader or a follower, and its node takes long to start.
func TestRebootMovesNothing(t *testing.T) {
	slow.Test(t)
	for name, options := range map[string]api.PinOptions{
		"whole": replicas(2, 2), "sharded": inSmallShards(replicas(2, 2)), "coded": inSmallShards(api.PinOptions{Erasure: "2+1"}),
	} {
		t.Run(name, func(t *testing.T) {
			twoOfTwo := func(c *config.Config) { withDefaultGrace(c); c.ReplicationMin = 2 }
			simulate(t, Options{Peers: 4, Configure: twoOfTwo, NodeStartDelay: rebootTime}, func(c *Cluster) {
				d := c.newMovedDAG().store(options)
				_, shards := d.stored()
				before, leader := c.revisions(), c.Leader()
				for _, p := range append([]*Peer{leader}, c.others(leader)...) {
					p.Stop()
					time.Sleep(rebootTime)
					c.Start(p)
				}
				c.AwaitSettled()
				c.wantUnmoved(before)
				if _, after := d.stored(); !slices.EqualFunc(shards, after, func(a, b api.Pin) bool { return a.Revision == b.Revision }) {
					t.Errorf("INV-CALM: the shards changed from %v to %v", shards, after)
				}
			})
		})
	}
}

// The grace neither ends early nor begins again, whatever happens to the leader.
func TestRebootGraceOutlastsTheLeader(t *testing.T) {
	slow.Test(t)
	for name, disturb := range map[string]func(c *Cluster, leader, other *Peer){
		"stays":   func(*Cluster, *Peer, *Peer) {},
		"changes": func(c *Cluster, _, other *Peer) { c.MakeLeader(other) },
		"reboots": func(c *Cluster, leader, _ *Peer) { leader.Stop(); time.Sleep(rebootTime); c.Start(leader) },
		"crashes": func(c *Cluster, leader, _ *Peer) { leader.Crash(50); c.Start(leader) },
	} {
		for _, voters := range []int{1, 3} { // the only voter leads again, without a predecessor's view
			if voters == 1 && name == "changes" {
				continue
			}
			t.Run(fmt.Sprint(name, " among ", voters), func(t *testing.T) {
				simulate(t, Options{Peers: 3, Configure: func(c *config.Config) { c.Voters = voters }}, func(c *Cluster) {
					c.awaitVoters(voters)
					before, leader := c.pinAtMinimum(2), c.Leader()
					p, other := c.others(leader)[0], c.others(leader)[1]
					p.Stop()
					end := time.Now().Add(p.config.BelowMaxGrace)
					disturb(c, leader, other)
					time.Sleep(time.Until(end) - 2*time.Second)
					c.wantUnmoved(before)
					notes := stripedDAG{movedDAG{Cluster: c}}.blocked()
					_, until, _ := strings.Cut(notes, "wait for it until ")
					until, _, _ = strings.Cut(until, " ")
					if shown, err := time.Parse(time.RFC3339, until); err != nil || shown.Sub(end).Abs() > 2*time.Second {
						t.Errorf("the grace ends at %s, and the repair status says %q", end, notes)
					}
					c.wantReplacedAfter(4*time.Second, p)
				})
			})
		}
	}
}

func TestRebootGraceEndsEarly(t *testing.T) {
	slow.Test(t)
	stopped := func(then func(*Cluster, *Peer)) func(*Cluster, *Peer) {
		return func(c *Cluster, p *Peer) { p.Stop(); time.Sleep(rebootTime); then(c, p) }
	}
	for name, end := range map[string]func(*Cluster, *Peer){
		"crash after the return": stopped(func(c *Cluster, p *Peer) { c.Start(p); p.Crash(50) }),
		"crash while starting":   stopped(func(c *Cluster, p *Peer) { c.Begin(p); time.Sleep(rebootTime / 2); p.Crash(50) }),
		"crash under the next leader": stopped(func(c *Cluster, p *Peer) {
			c.Start(p)
			c.WaitAllUp()
			p.Crash(50)
			c.MakeLeader(c.others(p, c.Leader())[0])
		}),
		"removal": stopped(func(c *Cluster, p *Peer) { c.remove(p) }),
		"drain":   stopped(func(c *Cluster, p *Peer) { c.must(c.requestDrain(api.DrainRequest{Peer: p.ID, Begin: true}, nil)) }),
		"fatal error": func(c *Cluster, p *Peer) {
			proc := p.proc.Load()
			proc.mayExit.Store(true)
			proc.writes.Store(0) // it cannot store the next term
			c.MakeLeader(c.others(p, c.Leader())[0])
			c.until("the exit", func() error {
				if proc.ready() {
					return errors.New("it still runs")
				}
				return nil
			})
			p.Crash(0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Options{Peers: 4, Configure: withDefaultGrace, NodeStartDelay: rebootTime}, func(c *Cluster) {
				c.pinAtMinimum(2)
				p := c.Peers()[3]
				end(c, p)
				c.wantReplacedAfter(crashTime, p)
			})
		})
	}
}

func TestRebootingPeerGetsNoNewPins(t *testing.T) {
	for name, choose := range map[string]func(*Cluster) *Peer{"follower": (*Cluster).Follower, "leader": (*Cluster).Leader} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Options{Peers: 3}, func(c *Cluster) {
				c.awaitVoters(3)
				p := choose(c)
				p.Stop()
				for number := range rebootPins {
					if c.Pin(c.others(p)[0], number, replicas(2, 3)).Pin.AllocatedTo(p.ID) {
						t.Fatalf("pin %d is allocated to the stopped peer", number)
					}
					time.Sleep(time.Second)
				}
			})
		})
	}
}

// The stopped peer's copies do not count as live, so the crashed one is replaced at once, and only that one.
func TestCrashDuringAReboot(t *testing.T) {
	simulate(t, Options{Peers: 5, Configure: withDefaultGrace}, func(c *Cluster) {
		c.awaitVoters(5)
		d := c.storeStriped("2+2")
		leader := c.Leader()
		stopped, crashed := c.others(leader)[0], c.others(leader)[1]
		for number, options := range []api.PinOptions{replicas(2, 2), replicas(2, 3)} {
			options.UserAllocations = []peer.ID{stopped.ID, crashed.ID}
			c.Publish(number) // storeStriped has emptied the origin
			c.Pin(leader, number, options)
		}
		c.AwaitSettled()
		c.WithdrawBlocks([]cid.Cid{Cid(0).Cid})
		held := c.allocatedTo(stopped)
		stopped.Stop()
		time.Sleep(rebootTime)
		crashed.Crash(50)
		time.Sleep(crashTime)
		if holders := c.Allocations(0); len(holders) != 3 {
			t.Errorf("INV-LAST: the pin without a live copy is on %v, want both holders and a new one", holders)
		}
		if holders := c.Allocations(1); len(holders) != 3 || slices.Contains(holders, crashed.ID) {
			t.Errorf("the pin with one live copy is on %v, want the crashed holder replaced", holders)
		}
		for id, stripe := range stripesOf(d.shards()) {
			away := slices.DeleteFunc(stripe, func(shard api.Pin) bool {
				return slices.ContainsFunc(shard.Allocations, func(id peer.ID) bool { return c.ByID(id).up() })
			})
			if len(away) > 1 {
				t.Errorf("stripe %s has no margin and is not being repaired", id)
			}
		}
		if now := c.allocatedTo(stopped); now != held {
			t.Errorf("INV-CALM: the stopped peer has %d of its %d pins", now, held)
		}
		c.Start()
		c.AwaitSettled()
	})
}

func TestStopWhileStarting(t *testing.T) {
	interrupt := func(c *Cluster, p *Peer) { c.Begin(p); time.Sleep(rebootTime / 2); p.Stop() }
	t.Run("after a crash it opens no grace", func(t *testing.T) {
		simulate(t, Options{Peers: 4, NodeStartDelay: rebootTime}, func(c *Cluster) {
			c.pinAtMinimum(2)
			p := c.Follower()
			p.Crash(50)
			interrupt(c, p)
			c.wantReplacedAfter(crashTime, p)
		})
	})
	t.Run("after a shutdown it keeps the deadline", func(t *testing.T) {
		simulate(t, Options{Peers: 4, NodeStartDelay: rebootTime}, func(c *Cluster) {
			before, p := c.pinAtMinimum(2), c.Follower()
			p.Stop()
			end := time.Now().Add(p.config.BelowMaxGrace)
			interrupt(c, p)
			time.Sleep(time.Until(end) - 2*time.Second)
			c.wantUnmoved(before)
			c.wantReplacedAfter(4*time.Second, p)
		})
	})
}
