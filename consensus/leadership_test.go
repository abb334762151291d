package consensus

import (
	"context"
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/pinset/readindex"
)

func TestLeadership(t *testing.T) {
	simulate(t, 4, 3, nil, func(t *testing.T, c *testCluster) {
		first, next, learner := c.leader(), c.follower(), c.peers[3]
		if err := first.log.AddLearner(t.Context(), learner.id); err != nil {
			t.Fatal(err)
		}
		index := c.propose(first, "a")
		term, commit, voters, ok := first.log.Leadership()
		if !ok || term != first.log.Term() || commit < index || len(voters) != 3 || slices.Contains(voters, learner.id) {
			t.Fatalf("term %d, commit %d after entry %d, voters %v, %t", term, commit, index, voters, ok)
		}
		if err := first.log.TransferLeadership(t.Context(), next.id); err != nil {
			t.Fatal(err)
		}
		c.leader(next)
		if _, _, _, ok := first.log.Leadership(); ok {
			t.Error("the former leader still leads")
		}
		if later, commit, _, ok := next.log.Leadership(); !ok || later <= term || commit <= index {
			t.Errorf("the next leader has term %d after %d, commit %d after %d, %t", later, term, commit, index, ok)
		}
	})
}

// directTerms reports the terms of a cluster's peers. A leader needs no other method.
type directTerms struct {
	readindex.Remote
	cluster *testCluster
}

func (d directTerms) Term(_ context.Context, id peer.ID) (uint64, error) {
	return d.cluster.peers[slices.Index(testIDs(), id)].log.Term(), nil
}

// A change of the membership is an acknowledged write that has no commands (INV-LINEAR).
func TestReadIndexCoversMembershipChanges(t *testing.T) {
	simulate(t, 2, 1, nil, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		c.propose(leader, "a")
		if err := leader.log.AddLearner(t.Context(), c.peers[1].id); err != nil {
			t.Fatal(err)
		}
		changed := leader.log.Stats().LastIndex
		check := func(when string) {
			reader := readindex.New(readindex.Deps{Self: leader.id, Log: leader.log, Remote: directTerms{cluster: c},
				PinsetIndex: leader.machine.Applied})
			if index, err := reader.Index(t.Context()); err != nil || index < changed {
				t.Errorf("%s: read index %d, %v; the membership changed at %d", when, index, err, changed)
			}
		}
		check("after the change")

		leader.log.compactor.snapshot(leader.log.handle.raft.Load(), "a test")
		if err := c.stop(leader); err != nil {
			t.Fatal(err)
		}
		c.start(leader)
		c.leader(leader)
		check("after a restart from a snapshot")
	})
}
