package consensus

import (
	"time"

	"github.com/hashicorp/raft"
)

// heartbeatGrace is the number of leases after a voter's last response for which it still counts as in contact.
// On a congested link, TCP holds a response for longer than Raft allows its lease to be.
const heartbeatGrace = 2

// sendHeartbeat sends a heartbeat. If the response is late, but the follower has answered recently, it returns a
// rejection instead of waiting. Raft counts that as contact and as nothing else: no commit or read depends on it.
func (t *pacedTransport) sendHeartbeat(id raft.ServerID, target raft.ServerAddress,
	args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if isLearner, _ := t.pacer.handle.learner(id); isLearner || t.lease == 0 {
		return t.send(id, target, args, resp)
	}
	var response raft.AppendEntriesResponse
	done := make(chan error, 1)
	t.heartbeats.Go(func() { done <- t.send(id, target, args, &response) })
	for late := time.After(t.lease / 3); ; {
		select {
		case err := <-done:
			*resp = response
			return err
		case <-late:
			if t.pacer.answeredWithin(id, heartbeatGrace*t.lease) {
				*resp = raft.AppendEntriesResponse{Term: args.Term}
				return nil
			}
		}
	}
}

func (p *pacer) answeredWithin(id raft.ServerID, period time.Duration) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Since(p.lane(id).answered) < period
}
