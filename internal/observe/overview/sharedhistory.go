package overview

import (
	"context"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Every peer records a history, but serves the leader's, so that charts are the same through any peer.

// historyWait is how long a peer waits for the leader's history before it uses its own.
const historyWait = 500 * time.Millisecond

// Recorded returns the history that this peer has.
func (s *Service) Recorded(span api.HistoryRange) ([]api.Sample, error) {
	return s.history.samples(span)
}

// sharedHistory returns the leader's history, or else this peer's.
func (s *Service) sharedHistory(ctx context.Context, span api.HistoryRange) ([]api.Sample, error) {
	if samples := s.leaderHistory(ctx, span); len(samples) > 0 {
		return samples, nil
	}
	return s.Recorded(span)
}

// leaderHistory returns nil unless another peer leads and responds.
func (s *Service) leaderHistory(ctx context.Context, span api.HistoryRange) []api.Sample {
	leader, known := s.deps.Raft.Leader()
	if !known || leader == s.deps.Self || s.deps.HistoryOf == nil || span == api.HistoryNone {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, historyWait)
	defer cancel()
	samples, _ := s.deps.HistoryOf(ctx, leader, span)
	return samples
}

// inheritHistory begins this peer's history with the leader's, so that it outlasts a rolling restart.
func (s *Service) inheritHistory(ctx context.Context) {
	s.history.begin(s.leaderHistory(ctx, api.HistoryHour), s.leaderHistory(ctx, api.HistoryDay))
}
