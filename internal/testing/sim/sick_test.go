package sim

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/config"
)

// sickWithin is how soon a cluster must work around a sick peer.
const sickWithin = 15 * time.Second

// twoCopiesOn has the settings that the manual gives for several zones.
func twoCopiesOn(peers int) Options {
	return Options{Peers: peers, Configure: func(c *config.Config) {
		c.ReplicationMin, c.ReplicationMax, c.HeartbeatTimeout, c.ElectionTimeout = 2, 2, time.Second, time.Second
	}}
}

func sickAlerts(at *Peer) []api.Alert {
	return slices.DeleteFunc(at.proc.Load().daemon.Cluster().Alerts(), func(a api.Alert) bool { return a.Name != api.AlertSick })
}

// wantSickDisk checks that every peer names p and its disk, and that p is unready but up.
func (c *Cluster) wantSickDisk(p *Peer) {
	c.t.Helper()
	for _, at := range c.Peers() {
		got := sickAlerts(at)
		if len(got) != 1 || got[0].Peer != p.ID || got[0].Cause != api.CauseSickDisk || !strings.Contains(got[0].Detail, "disk of "+dir) {
			c.t.Errorf("%s has the alerts %+v, want one about the disk of %s", at.Name, got, p.Name)
		}
	}
	d := p.proc.Load().daemon
	if got := d.Readiness(c.t.Context()); len(got.Reasons) != 1 || got.Reasons[0].Name != api.AlertSick {
		c.t.Errorf("readiness: %+v", got)
	}
	if id, err := d.Cluster().LocalID(c.t.Context()); err != nil || id.State != api.PeerUp || id.Sick == nil {
		c.t.Errorf("state %q, verdict %v, error %v", id.State, id.Sick, err)
	}
}

func (c *Cluster) thawAndAwaitReady(p *Peer) {
	p.ThawDisks()
	c.until("recovery", func() error { return p.proc.Load().daemon.Readiness(c.t.Context()).Err() })
}

func (c *Cluster) tryBarrier(via *Peer, limit time.Duration) error {
	return c.Use(via, limit, func(ctx context.Context, via *cluster.Cluster) error { return via.Barrier(ctx) })
}

func TestSickLeaderResigns(t *testing.T) {
	simulate(t, twoCopiesOn(3), func(c *Cluster) {
		c.awaitVoters(3)
		frozen, via := c.Leader(), c.Follower()
		c.Pin(via, 1, api.PinOptions{UserAllocations: []peer.ID{frozen.ID, via.ID}})
		c.awaitStatus(frozen, 1, api.StatusPinned)
		frozen.FreezeDisks()
		began := time.Now()
		for c.tryBarrier(via, time.Second) != nil {
			if time.Since(began) > sickWithin {
				c.t.Fatal("writes do not go on")
			}
			time.Sleep(10 * time.Millisecond) // a refusal may take no time
		}
		time.Sleep(sickWithin - time.Since(began))
		c.wantSickDisk(frozen)
		next := c.Follower()
		if next == frozen {
			next = c.others(c.Leader())[1]
		}
		c.MakeLeader(next)
		time.Sleep(time.Minute)
		c.wantSickDisk(frozen)
		if got := c.Allocations(1); len(got) != 2 || !slices.Contains(got, frozen.ID) {
			t.Errorf("the copy has moved to %v", got)
		}
		term := next.proc.Load().daemon.Log().Term()
		if c.thawAndAwaitReady(frozen); c.Leader() != next || next.proc.Load().daemon.Log().Term() != term {
			t.Error("the recovery caused an election")
		}
		c.MakeLeader(frozen)
	})
}

func TestSickLeaderDoesNotHangATransfer(t *testing.T) {
	simulate(t, three, func(c *Cluster) {
		c.awaitVoters(3)
		frozen, next := c.Leader(), c.Follower()
		frozen.FreezeDisks()
		_ = c.tryBarrier(next, time.Second) // blocks Raft's main goroutine
		err := c.Use(frozen, sickWithin, func(ctx context.Context, via *cluster.Cluster) error { return via.TransferLeadership(ctx, next.ID) })
		if err != nil || c.Leader() != next {
			t.Errorf("the transfer failed: %v", err)
		}
		c.thawAndAwaitReady(frozen)
	})
}

func TestSickLeaderStaysWithoutSuccessors(t *testing.T) {
	simulate(t, three, func(c *Cluster) {
		c.awaitVoters(3)
		leader, dead := c.Leader(), c.Follower()
		dead.Crash(0)
		leader.FreezeDisks()
		_ = c.tryBarrier(leader, 10*time.Second)
		if len(sickAlerts(leader)) != 1 || !leader.proc.Load().daemon.Log().IsLeader() {
			t.Error("want a sick peer that still leads")
		}
		leader.ThawDisks()
		c.must(c.tryBarrier(leader, time.Second))
		c.Start(dead)
		c.thawAndAwaitReady(leader)
	})
}

func TestSickFollowerIsAvoidedByAdds(t *testing.T) {
	o := twoCopiesOn(3)
	o.Embedded = true
	simulate(t, o, func(c *Cluster) {
		c.awaitVoters(3)
		via, frozen := c.Leader(), c.Follower()
		add := func(number int, query string, limit time.Duration) {
			began := time.Now()
			out, err := c.restAdd(via, number, query)
			if took := time.Since(began); err != nil || took > limit || out.Copies != 2 || slices.Contains(out.Allocations, frozen.ID) {
				c.t.Fatalf("add %d took %s: %+v, %v", number, took, out, err)
			}
		}
		frozen.FreezeDisks()
		add(1, fmt.Sprintf("&user-allocations=%s,%s", via.ID, frozen.ID), sickWithin)
		for number := 2; number < 12; number++ {
			add(number, "", 200*time.Millisecond)
		}
		add(12, "&replication-min=-1&replication-max=-1", 200*time.Millisecond)
		if pin := c.Pin(via, 13, api.PinOptions{ReplicationFactorMin: 3, ReplicationFactorMax: 3}).Pin; len(pin.Allocations) != 3 {
			t.Errorf("a pin that needs every peer has %v", pin.Allocations)
		}
		time.Sleep(3 * time.Second)
		c.wantSickDisk(frozen)
		c.thawAndAwaitReady(frozen)
	})
}

// A balancer still sends requests to a peer until it is found sick.
func TestAddThroughAFreezingPeerGoesOnWithoutIt(t *testing.T) {
	for _, role := range []string{"follower", "leader"} {
		t.Run(role, func(t *testing.T) {
			o := twoCopiesOn(3)
			o.Embedded = true
			simulate(t, o, func(c *Cluster) {
				c.awaitVoters(3)
				frozen := c.Follower()
				if role == "leader" {
					frozen = c.Leader()
				}
				frozen.FreezeDisks()
				defer time.AfterFunc(time.Minute, frozen.ThawDisks).Stop()
				began := time.Now()
				if out, err := c.restAdd(frozen, 1, ""); err != nil || time.Since(began) > sickWithin || out.Copies != 2 {
					c.t.Errorf("the add took %s: %+v, %v", time.Since(began), out, err)
				}
				c.thawAndAwaitReady(frozen)
			})
		})
	}
}

func TestFrozenLeaderStaysUnreadyThroughTheElection(t *testing.T) {
	simulate(t, twoCopiesOn(3), func(c *Cluster) {
		c.awaitVoters(3)
		frozen, via := c.Leader(), c.Follower()
		frozen.FreezeDisks()
		_ = c.tryBarrier(via, time.Second) // blocks Raft's main goroutine
		unready := false
		for began := time.Now(); time.Since(began) < 2*sickWithin; time.Sleep(50 * time.Millisecond) {
			ready := frozen.proc.Load().daemon.Readiness(c.t.Context()).Err() == nil
			if ready && unready {
				c.t.Fatalf("it is ready again after %s", time.Since(began))
			}
			unready = unready || !ready
		}
		c.wantSickDisk(frozen)
		c.thawAndAwaitReady(frozen)
	})
}

func TestNobodyIsSickWhenAllDisksStall(t *testing.T) {
	simulate(t, Options{Peers: 3, Embedded: true}, func(c *Cluster) {
		c.awaitVoters(3)
		leader := c.Leader()
		for _, p := range c.Peers() {
			p.FreezeDisks()
		}
		for second := range 40 {
			if second == 20 {
				c.Heal()
			}
			if c.tryBarrier(leader, time.Second) == nil {
				time.Sleep(time.Second)
			}
			if got := sickAlerts(leader); len(got) > 0 {
				c.t.Fatalf("after %d s: %+v", second, got)
			}
		}
	})
}

func TestSickLeaderWithASlowDiskResigns(t *testing.T) {
	simulate(t, twoCopiesOn(3), func(c *Cluster) {
		c.awaitVoters(3)
		slow, via := c.Leader(), c.Follower()
		for range 6 { // each write takes 3 s
			slow.ThawDisks()
			slow.FreezeDisks()
			for range 3 {
				next := time.After(time.Second)
				_ = c.tryBarrier(via, time.Second)
				<-next
			}
		}
		if got := sickAlerts(via); len(got) != 1 || got[0].Cause != api.CauseSickSlowDisk || c.tryBarrier(via, 100*time.Millisecond) != nil {
			t.Errorf("want fast writes and an alert about the slow disk; got %+v", got)
		}
		c.thawAndAwaitReady(slow)
	})
}
