package consensus

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// stallingTransport delivers requests, and holds their responses until a time, as TCP does after losing packets.
type stallingTransport struct {
	*raft.InmemTransport
	until *atomic.Int64
}

func (t stallingTransport) AppendEntries(id raft.ServerID, target raft.ServerAddress,
	args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	err := t.InmemTransport.AppendEntries(id, target, args, resp)
	<-time.After(time.Until(time.Unix(0, t.until.Load())))
	return err
}

func (stallingTransport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

func TestLeaderWaitsForLateHeartbeats(t *testing.T) {
	for name, test := range map[string]struct {
		lease, stall time.Duration
		leads        bool
	}{
		"a short stall":     {0, 2 * time.Second, true},
		"a long stall":      {0, 3100 * time.Millisecond, false},
		"an explicit lease": {time.Second, 1100 * time.Millisecond, false},
	} {
		t.Run(name, func(t *testing.T) {
			var until atomic.Int64
			adjust := func(p *testPeer) {
				p.config.HeartbeatTimeout, p.config.LeaderLease = time.Second, test.lease
				p.wrap = func(t raft.Transport) raft.Transport { return stallingTransport{t.(*raft.InmemTransport), &until} }
			}
			simulate(t, 3, 3, adjust, func(t *testing.T, c *testCluster) {
				leader := c.leader()
				<-time.After(time.Second)
				before := leader.log.Stats()
				until.Store(time.Now().Add(test.stall).UnixNano())
				written := make(chan error, 1)
				go func() {
					_, err := leader.log.ReadIndex(t.Context())
					written <- err
				}()
				<-time.After(test.stall - time.Millisecond)
				if applied := leader.log.Stats().AppliedIndex; applied != before.AppliedIndex {
					t.Errorf("entry %d was committed without a response", applied)
				}
				if err := <-written; (err == nil) != test.leads {
					t.Errorf("the write ended with %v", err)
				}
				if leads := leader.log.IsLeader() && leader.log.Stats().Term == before.Term; leads != test.leads {
					t.Errorf("still leads: %t", leads)
				}
			})
		})
	}
}
