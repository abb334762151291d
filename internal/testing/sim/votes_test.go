package sim

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// voters returns the voters known to the leader, in peer order.
func (c *Cluster) voters() []*Peer {
	var out []*Peer
	for _, m := range c.Leader().proc.Load().daemon.Log().Members() {
		if m.Voter {
			out = append(out, c.ByID(m.ID))
		}
	}
	slices.SortFunc(out, func(a, b *Peer) int { return a.number - b.number })
	return out
}

// awaitVoters waits until there are want voters and all are running.
func (c *Cluster) awaitVoters(want int) {
	c.t.Helper()
	c.until(fmt.Sprint(want, " votes"), func() error {
		names := []string{}
		living := 0
		for _, p := range c.voters() {
			names = append(names, p.Name)
			if p.up() {
				living++
			}
		}
		if len(names) != want || living != want {
			return fmt.Errorf("it is %d, %d of them alive: %s", len(names), living, strings.Join(names, ", "))
		}
		return nil
	})
}

func (c *Cluster) setRole(p *Peer, role api.Role) error {
	return c.Use(c.Leader(), time.Minute, func(ctx context.Context, via *cluster.Cluster) error {
		return via.SetRole(ctx, api.RoleRequest{Peer: p.ID, Role: role})
	})
}

func voting(n int) func(*config.Config) {
	return func(settings *config.Config) { settings.Voters = n }
}

// As voters die one by one, learners replace them and then the voter set shrinks, so the cluster
// outlives five fixed voters.
func TestVotersDieOneAfterAnother(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 7, Configure: voting(5)}, func(c *Cluster) {
		c.awaitVoters(5)
		w := &Workload{Clients: 3, Keys: 5, Each: 1000, Think: time.Second}
		w.Begin(c)
		var dead []*Peer
		for _, want := range []int{5, 5, 3, 3} {
			living := slices.DeleteFunc(c.voters(), func(p *Peer) bool { return !p.up() })
			voter := living[c.newRand().IntN(len(living))]
			voter.Crash(50)
			dead = append(dead, voter)
			if len(dead) == 3 {
				// With four of five voters alive, one more may fail, so shrinking gains nothing.
				time.Sleep(time.Minute)
				continue
			}
			c.awaitVoters(want)
		}
		w.End()
		c.Pin(c.Leader(), 150, replicas(1, 2))
		c.Start(dead...)
		c.awaitVoters(5)
	})
}

// A dead voter of three is replaced by a learner, twice, and returns as a learner.
func TestThreeAndTwo(t *testing.T) {
	simulate(t, Options{Peers: 5, Configure: voting(3)}, func(c *Cluster) {
		c.awaitVoters(3)
		for range 2 {
			dead := c.voters()[0]
			dead.Crash(0)
			c.awaitVoters(3)
			c.Start(dead)
			time.Sleep(time.Minute)
			if slices.Contains(c.voters(), dead) {
				t.Errorf("%s took its vote back from one that worked", dead.Name)
			}
		}
	})
}

// A voter that is only briefly down stays a voter.
func TestFlappingVoter(t *testing.T) {
	simulate(t, Options{Peers: 5, Configure: voting(3)}, func(c *Cluster) {
		c.awaitVoters(3)
		before := c.voters()
		for range 5 {
			p := c.voters()[c.newRand().IntN(3)]
			c.Isolate(p, true)
			time.Sleep(15 * time.Second)
			c.Isolate(p, false)
			time.Sleep(15 * time.Second)
		}
		if after := c.voters(); !slices.Equal(before, after) {
			t.Errorf("the votes moved from %v to %v", before, after)
		}
	})
}

// Promotions and demotions by an operator persist, also under another leader.
func TestRequestedRoles(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 5, Configure: voting(3)}, func(c *Cluster) {
		c.awaitVoters(3)
		w := &Workload{Clients: 3, Keys: 5, Each: 1000, Think: time.Second}
		w.Begin(c)
		learner := c.others(c.voters()...)[0]
		c.must(c.setRole(learner, api.RoleVoter))
		c.awaitVoters(3)
		demoted := c.Leader() // the hard case
		c.must(c.setRole(demoted, api.RoleLearner))
		c.awaitVoters(3)
		time.Sleep(2 * time.Minute)
		for range 2 {
			votes := c.voters()
			if !slices.Contains(votes, learner) || slices.Contains(votes, demoted) || len(votes) != 3 {
				t.Errorf("the votes are %v; %s was promoted and %s demoted", votes, learner.Name, demoted.Name)
			}
			c.must(c.Use(demoted, time.Minute, func(ctx context.Context, via *cluster.Cluster) error {
				return via.TransferLeadership(ctx, learner.ID)
			}))
			if leader := c.Leader(); leader != learner {
				t.Errorf("%s leads, leadership was given to %s", leader.Name, learner.Name)
			}
			time.Sleep(time.Minute)
		}
		if err := c.setRole(demoted, api.RoleAuto); err != nil {
			t.Error(err)
		}
		w.End()
	})
}
