package consensus

import (
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Three voters survive the loss of one of them and of a learner. With a vote for that learner they would not.
func TestLearnerThatDiesDuringItsPromotionGetsNoVote(t *testing.T) {
	withLearner(t, 3, time.Millisecond, func(t *testing.T, c *pacedCluster) {
		c.isolate(c.learner, true)
		c.isolate(c.others(c.leading)[0], true)
		wantCode(t, c.leading.log.AddVoter(t.Context(), c.learner.id), api.CodeUnavailable)
		c.propose(c.leading, "the quorum is left")
	})
}
