package consensus

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// requestCounts counts the AppendEntries requests of a cluster, also those in pipelines.
type requestCounts struct {
	heartbeats, others atomic.Int64
	// unmarked hides that voters are settled, as if they were of an earlier release.
	unmarked atomic.Bool
}

// over returns the requests during a period.
func (c *requestCounts) over(period time.Duration) (heartbeats, others int64) {
	heartbeats, others = c.heartbeats.Load(), c.others.Load()
	<-time.After(period)
	return c.heartbeats.Load() - heartbeats, c.others.Load() - others
}

type countedTransport struct {
	*raft.InmemTransport
	counts *requestCounts
}

func (t countedTransport) AppendEntries(id raft.ServerID, target raft.ServerAddress,
	args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if isHeartbeat(args) {
		t.counts.heartbeats.Add(1)
	} else {
		t.counts.others.Add(1)
	}
	err := t.InmemTransport.AppendEntries(id, target, args, resp)
	if t.counts.unmarked.Load() {
		resp.Addr = resp.ID
	}
	return err
}

func (t countedTransport) AppendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	pipeline, err := t.InmemTransport.AppendEntriesPipeline(id, target)
	return countedPipeline{pipeline, t.counts}, err
}

type countedPipeline struct {
	raft.AppendPipeline
	counts *requestCounts
}

func (p countedPipeline) AppendEntries(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	p.counts.others.Add(1)
	return p.AppendPipeline.AppendEntries(args, resp)
}

// withSettledVoters runs a scenario on three idle voters with a timeout of one second.
func withSettledVoters(t *testing.T, scenario func(t *testing.T, c *testCluster, leader, follower *testPeer, counts *requestCounts)) {
	counts := new(requestCounts)
	adjust := func(p *testPeer) {
		p.config.HeartbeatTimeout = time.Second
		p.wrap = func(t raft.Transport) raft.Transport { return countedTransport{t.(*raft.InmemTransport), counts} }
	}
	simulate(t, 3, 3, adjust, func(t *testing.T, c *testCluster) {
		leader, follower := c.leader(), c.follower()
		<-time.After(2 * settleTime)
		scenario(t, c, leader, follower, counts)
	})
}

func TestIdleVotersGetFewMessages(t *testing.T) {
	withSettledVoters(t, func(t *testing.T, _ *testCluster, leader, follower *testPeer, counts *requestCounts) {
		const followers, seconds = 2, 60
		changes := follower.log.Stats().LeaderChanges
		heartbeats, others := counts.over(seconds * time.Second)
		if heartbeats > followers*seconds*5/2 || others > followers*seconds/10 {
			t.Errorf("%d heartbeats and %d other requests", heartbeats, others)
		}
		if !leader.log.IsLeader() || follower.log.Stats().LeaderChanges != changes {
			t.Error("the leader was lost")
		}

		counts.unmarked.Store(true)
		<-time.After(time.Second)
		if heartbeats, others = counts.over(time.Second); heartbeats < followers*5 || others < followers*10 {
			t.Errorf("voters of an earlier release got only %d heartbeats and %d other requests", heartbeats, others)
		}
	})
}

func TestSettledVotersLearnOfCommitsAtOnce(t *testing.T) {
	withSettledVoters(t, func(t *testing.T, c *testCluster, leader, follower *testPeer, _ *requestCounts) {
		for pause := time.Duration(0); pause < 2*settledProbe; pause += 333 * time.Millisecond {
			<-time.After(pause)
			began := time.Now()
			c.wait(follower, c.propose(leader, "x"))
			if took := time.Since(began); took > announceDelay {
				t.Fatalf("after a pause of %s, a write took %s to reach a follower", pause, took)
			}
			<-time.After(announceDelay + 2*leader.log.config.CommitTimeout)
			synctest.Wait()
			if got, want := follower.log.Stats().CommitIndex, leader.log.Stats().LastIndex; got != want {
				t.Fatalf("after a pause of %s, the follower has committed %d of %d entries", pause, got, want)
			}
		}
	})
}

// A voter forgets the commit index when it restarts, which may be between two heartbeats.
func TestRestartedVoterIsNotSettled(t *testing.T) {
	withSettledVoters(t, func(t *testing.T, c *testCluster, leader, follower *testPeer, _ *requestCounts) {
		if err := c.stop(follower); err != nil {
			t.Fatal(err)
		}
		c.start(follower)
		<-time.After(700 * time.Millisecond)
		if got, want := follower.log.Stats().CommitIndex, leader.log.Stats().LastIndex; got != want {
			t.Errorf("the follower has committed %d of %d entries", got, want)
		}
	})
}

// While the setting is being changed peer by peer, a follower's timeout may be far below the leader's.
func TestSettledVoterWithShorterTimeout(t *testing.T) {
	withSettledVoters(t, func(t *testing.T, c *testCluster, _, follower *testPeer, _ *requestCounts) {
		if err := c.stop(follower); err != nil {
			t.Fatal(err)
		}
		follower.config.HeartbeatTimeout = 250 * time.Millisecond
		c.start(follower)
		<-time.After(2 * time.Second)
		for range 1000 {
			if tick(); follower.log.Stats().LastContact >= follower.config.HeartbeatTimeout {
				t.Fatal("the follower's timeout has passed without a message")
			}
		}
	})
}

func TestLeaderOfSettledVotersIsReplaced(t *testing.T) {
	withSettledVoters(t, func(t *testing.T, c *testCluster, leader, follower *testPeer, _ *requestCounts) {
		c.isolate(leader, true)
		<-time.After(time.Second + 20*time.Millisecond) // Raft checks its lease at most every 10 ms
		if leader.log.IsLeader() {
			t.Error("the leader has outlasted its lease without a response")
		}
		<-time.After(2 * time.Second)
		if id, _ := follower.log.Leader(); id == leader.id {
			t.Error("a follower has not missed the leader after three timeouts")
		}
	})
}

func TestTransferToSettledVoter(t *testing.T) {
	withSettledVoters(t, func(t *testing.T, _ *testCluster, leader, follower *testPeer, _ *requestCounts) {
		began := time.Now()
		if err := leader.log.TransferLeadership(t.Context(), follower.id); err != nil || time.Since(began) > 100*time.Millisecond {
			t.Errorf("the transfer took %s: %v", time.Since(began), err)
		}
	})
}
