package consensus

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"
)

// meteredLinks counts the AppendEntries requests to each peer, outside pipelines, and adds a delay to them.
type meteredLinks struct {
	delay time.Duration
	// unpaced hides that learners accept pacing, as if they were of an earlier release.
	unpaced atomic.Bool

	mu     sync.Mutex
	sent   map[raft.ServerID]int
	stalls map[raft.ServerID]time.Duration
}

// stall adds a delay to the requests to one peer.
func (m *meteredLinks) stall(to *testPeer, delay time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.stalls = map[raft.ServerID]time.Duration{serverID(to.id): delay}
}

// take returns the number of requests to a peer since the last call.
func (m *meteredLinks) take(to *testPeer) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	defer clear(m.sent)
	return m.sent[serverID(to.id)]
}

type meteredTransport struct {
	*raft.InmemTransport
	links *meteredLinks
}

func (t meteredTransport) AppendEntries(id raft.ServerID, target raft.ServerAddress,
	args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	t.links.mu.Lock()
	t.links.sent[id]++
	stall := t.links.stalls[id]
	t.links.mu.Unlock()
	<-time.After(t.links.delay + stall)
	err := t.InmemTransport.AppendEntries(id, target, args, resp)
	if resp.Success && t.links.unpaced.Load() {
		resp.NoRetryBackoff = false
	}
	return err
}

// pacedCluster is an idle cluster with one learner.
type pacedCluster struct {
	*testCluster
	links            *meteredLinks
	leading, learner *testPeer
	proposed         int
}

func withLearner(t *testing.T, voters int, delay time.Duration, scenario func(*testing.T, *pacedCluster)) {
	links := &meteredLinks{delay: delay, sent: map[raft.ServerID]int{}}
	meter := func(p *testPeer) {
		p.wrap = func(t raft.Transport) raft.Transport { return meteredTransport{t.(*raft.InmemTransport), links} }
	}
	simulate(t, voters+1, voters, meter, func(t *testing.T, c *testCluster) {
		paced := &pacedCluster{testCluster: c, links: links, leading: c.leader(), learner: c.peers[voters]}
		if err := paced.leading.log.AddLearner(t.Context(), paced.learner.id); err != nil {
			t.Fatal(err)
		}
		<-time.After(3 * time.Second)
		links.take(paced.learner)
		scenario(t, paced)
	})
}

// write commits an entry every 4 ms for a while, and returns the index of the last.
func (c *pacedCluster) write(length time.Duration) (index uint64) {
	for end := time.Now().Add(length); time.Now().Before(end); c.proposed++ {
		<-time.After(4 * time.Millisecond)
		index = c.propose(c.leading, fmt.Sprint(c.proposed))
	}
	return index
}

// arrival returns how long the learner takes to apply an index without being asked to.
func (c *pacedCluster) arrival(index uint64) time.Duration {
	began := time.Now()
	for synctest.Wait(); c.learner.machine.Applied() < index; synctest.Wait() {
		if time.Since(began) > time.Minute {
			c.t.Fatalf("the learner has not applied entry %d", index)
		}
		<-time.After(time.Millisecond)
	}
	return time.Since(began)
}

// behind writes until the learner is paced and has just missed a batch, and returns the last index.
func (c *pacedCluster) behind() uint64 {
	c.write(time.Second)
	for c.links.take(c.learner); c.links.take(c.learner) == 0; synctest.Wait() {
		c.write(time.Nanosecond)
	}
	index := c.write(10 * time.Millisecond)
	if synctest.Wait(); c.learner.machine.Applied() >= index {
		c.t.Fatal("the learner is not behind")
	}
	return index
}

func TestIdleLearnerGetsOneMessageASecondAndKnowsItsLeader(t *testing.T) {
	withLearner(t, 3, 0, func(t *testing.T, c *pacedCluster) {
		changes := c.learner.log.Stats().LeaderChanges
		for end := time.Now().Add(10 * time.Second); time.Now().Before(end); tick() {
			if id, _ := c.learner.log.Leader(); id != c.leading.id {
				t.Fatalf("the learner takes %q for the leader", id)
			}
		}
		if n := c.links.take(c.learner); n < 8 || n > 10 {
			t.Errorf("%d messages in 10 s", n)
		}
		if now := c.learner.log.Stats().LeaderChanges; now != changes {
			t.Errorf("the learner counted %d changes of leader", now-changes)
		}
		c.isolate(c.learner, true)
		<-time.After(leaderPatience)
		if id, known := c.learner.log.Leader(); known {
			t.Errorf("the isolated learner still believes in %s", id)
		}
	})
}

func TestLearnerGetsFewWritesAtOnceAndManyInBatches(t *testing.T) {
	withLearner(t, 3, 0, func(t *testing.T, c *pacedCluster) {
		for range 20 {
			if took := c.arrival(c.write(time.Nanosecond)); took > 2*announceDelay {
				t.Fatalf("a lone write took %s", took)
			}
			<-time.After(530 * time.Millisecond)
		}
		c.links.take(c.learner)
		index := c.write(2 * time.Second)
		if n := c.links.take(c.learner); n > 2*paceBurst+int(2*time.Second/minPace) {
			t.Errorf("%d messages for 500 entries", n)
		}
		if took := c.arrival(index); took > minPace {
			t.Errorf("the last write took %s", took)
		}
		c.agree()
	})
}

func TestLearnerIsNotPacedWhileSomethingWaits(t *testing.T) {
	for name, ask := range map[string]func(*pacedCluster, uint64){
		"read":   func(c *pacedCluster, index uint64) { c.wait(c.learner, index) },
		"demand": func(c *pacedCluster, _ uint64) { c.learner.log.Demand() },
		"holder": func(c *pacedCluster, index uint64) { c.leading.log.Expedite(index, []peer.ID{c.learner.id}) },
	} {
		t.Run(name, func(t *testing.T) {
			withLearner(t, 3, 0, func(t *testing.T, c *pacedCluster) {
				index, began := c.behind(), time.Now()
				ask(c, index)
				if c.arrival(index); time.Since(began) > 2*announceDelay {
					t.Errorf("the entry took %s", time.Since(began))
				}
				c.behind() // pacing resumes
			})
		})
	}
}

func TestExpediteIsIgnoredUnderLoad(t *testing.T) {
	withLearner(t, 3, 0, func(t *testing.T, c *pacedCluster) {
		for range 2 { // the first round uses up the allowance
			c.links.take(c.learner)
			for range 500 {
				c.leading.log.Expedite(c.write(time.Nanosecond), []peer.ID{c.learner.id})
			}
		}
		if n := c.links.take(c.learner); n > 1+int(2*time.Second/minPace) {
			t.Errorf("%d messages for 500 entries", n)
		}
	})
}

func TestLearnerOfAnEarlierReleaseIsNotPaced(t *testing.T) {
	withLearner(t, 3, 0, func(t *testing.T, c *pacedCluster) {
		c.links.unpaced.Store(true)
		<-time.After(heartbeatPace)
		for end := time.Now().Add(3 * time.Second); time.Now().Before(end); tick() {
			if _, id := c.learner.log.handle.raft.Load().LeaderWithID(); id == "" {
				t.Fatal("Raft on the learner forgot the leader")
			}
		}
		if took := c.arrival(c.write(time.Second)); took > 2*announceDelay {
			t.Errorf("the last write took %s", took)
		}
	})
}

// The second voter is needed for the quorum from the moment of its promotion.
func TestPromotionOfAQuietLearnerCausesNoElection(t *testing.T) {
	for wait := time.Duration(0); wait < idlePace; wait += 70 * time.Millisecond {
		withLearner(t, 1, 100*time.Millisecond, func(t *testing.T, c *pacedCluster) {
			<-time.After(wait)
			before := c.leading.log.Stats()
			if err := c.leading.log.AddVoter(t.Context(), c.learner.id); err != nil {
				t.Fatal(err)
			}
			<-time.After(2 * suspendTime)
			if after := c.leading.log.Stats(); after.Term != before.Term || after.LeaderChanges != before.LeaderChanges {
				t.Fatalf("stats %+v, before %+v", after, before)
			}
		})
	}
}

func TestDemotedVoterIsPacedAndLearnsOfItsRemoval(t *testing.T) {
	withLearner(t, 3, time.Millisecond, func(t *testing.T, c *pacedCluster) {
		c.learner = c.others(c.leading)[0]
		if err := c.leading.log.Demote(t.Context(), c.learner.id); err != nil {
			t.Fatal(err)
		}
		c.behind()
		if err := c.leading.log.Remove(t.Context(), c.learner.id); err != nil {
			t.Fatal(err)
		}
		<-time.After(minPace)
		if got, want := c.learner.log.Members(), c.leading.log.Members(); !slices.Equal(got, want) {
			t.Errorf("the removed learner has the members %v, want %v", got, want)
		}
	})
}

// A peer learns of its removal from the command before it. Raft sends a removed peer only one more message.
func TestRemovedLearnerGetsItsWholeBatch(t *testing.T) {
	withLearner(t, 3, time.Millisecond, func(t *testing.T, c *pacedCluster) {
		index := c.behind()
		for i := range 6 * maxAppendEntries {
			index = c.propose(c.leading, fmt.Sprint("burst ", i))
		}
		if err := c.leading.log.Remove(t.Context(), c.learner.id); err != nil {
			t.Fatal(err)
		}
		<-time.After(suspendTime)
		if got := c.learner.machine.Applied(); got != index {
			t.Errorf("the removed learner has applied %d of %d entries", got, index)
		}
	})
}

func TestLearnerFollowsANewLeaderAtOnce(t *testing.T) {
	withLearner(t, 3, 0, func(t *testing.T, c *pacedCluster) {
		index := c.behind()
		c.isolate(c.leading, true)
		c.leading = c.leader(c.others(c.leading)...)
		synctest.Wait()
		if id, _ := c.learner.log.Leader(); id != c.leading.id {
			t.Errorf("the learner takes %q for the leader", id)
		}
		if took := c.arrival(index); took > minPace {
			t.Errorf("the entries of the old leader took %s", took)
		}
	})
}
