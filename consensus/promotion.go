package consensus

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ipfs/holdfast/api"
)

// preparePromotion suspends the pacing of a learner, and fails if it stops answering meanwhile. That can take
// seconds, so an earlier check by the caller is not enough, and a dead voter enlarges the quorum for nothing.
func (p *pacer) preparePromotion(ctx context.Context, id raft.ServerID, limit time.Duration) error {
	isLearner, _ := p.handle.learner(id)
	p.mu.Lock()
	l := p.lane(id)
	pacedIn := l.term
	p.mu.Unlock()

	p.suspend(ctx, id, max(limit, defaultTransportTimeout))

	p.mu.Lock()
	silent := l.answered.Before(l.suspended.Add(-suspendTime))
	p.mu.Unlock()
	if isLearner && silent && pacedIn != 0 && p.handle.leads(pacedIn) {
		return api.Errorf(api.CodeUnavailable, "peer %s has stopped answering, so it stays a learner", id)
	}
	return nil
}
