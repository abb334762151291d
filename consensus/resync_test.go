package consensus

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// resyncing restarts a follower with Config.Resync and a state that the log never produced.
func (c *testCluster) resyncing(index uint64) *testPeer {
	p := c.follower()
	if err := c.stop(p); err != nil {
		c.t.Fatal(err)
	}
	p.machine.state = machineState{Index: index, Commands: []string{"wrong"}, Indexes: []uint64{index}}
	p.config.Resync = true
	c.start(p)
	return p
}

func TestResyncReplacesTheState(t *testing.T) {
	for name, index := range map[string]uint64{"behind the leader": 2, "ahead of the leader": 1000} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, 3, 3, nil)
				c.start(c.peers...)
				defer c.stopAll()
				c.propose(c.leader(), "a")
				p := c.resyncing(index)
				c.propose(c.leader(), "b")
				<-time.After(5 * time.Second)
				if got := p.machine.commands(); !slices.Equal(got, []string{"wrong"}) || p.log.Stats().LastIndex != 0 {
					t.Fatalf("before a snapshot the peer has %v and a log up to %d", got, p.log.Stats().LastIndex)
				}
				if err := c.leader().log.OfferSnapshot(); err != nil {
					t.Fatal(err)
				}
				c.propose(c.leader(), "c")
				if got := c.agree(); !slices.Equal(got, []string{"a", "b", "c"}) {
					t.Fatalf("all peers have %v", got)
				}
				p.config.Resync = false
				c.stopAll()
				c.start(c.peers...)
				c.agree()
			})
		})
	}
}

// A peer that discarded its log may have forgotten an entry that it acknowledged, so it must
// not help to elect a leader, with or without a snapshot.
func TestResyncingPeerDoesNotVote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, 3, nil)
		c.start(c.peers...)
		defer c.stopAll()
		c.propose(c.leader(), "a")
		p := c.resyncing(2)
		leader := c.leader()
		if err := leader.log.OfferSnapshot(); err != nil {
			t.Fatal(err)
		}
		c.agree()
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if err := leader.log.TransferLeadership(ctx, p.id); err == nil {
			t.Fatal("a resyncing peer took the leadership over")
		}
		c.isolate(leader, true)
		<-time.After(20 * time.Second)
		for _, other := range c.peers {
			if other.log.IsLeader() {
				t.Fatalf("%s was elected", other.id)
			}
		}
		p.log.EndResync()
		c.propose(c.leader(), "b")
	})
}
