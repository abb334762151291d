package consensus

import (
	"slices"
	"testing"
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
