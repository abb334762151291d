package consensus

import (
	"time"

	"github.com/hashicorp/raft"
)

// demandInterval is the minimum time between two demands. It is well below demandTime, so that a
// learner in constant use is never paced.
const demandInterval = 100 * time.Millisecond

// demander tells the leader that something on this learner waits for entries.
type demander struct {
	handle   *raftHandle
	needed   chan struct{}   // capacity 1
	stopping <-chan struct{} // closed when Run starts to shut down
}

// Demand asks the leader to send this peer each entry as it commits for a moment, instead of in
// batches. It does not block, and has an effect only on a learner. WaitApplied calls it.
func (d *demander) Demand() {
	select {
	case d.needed <- struct{}{}:
	default:
	}
}

// run sends the demands until shutdown. A lost one only leaves the entries to the next batch.
func (d *demander) run(transport raft.Transport) {
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(d.handle.server)}
	for {
		select {
		case <-d.needed:
		case <-d.stopping:
			return
		}
		pause := time.After(demandInterval)
		isLearner, _ := d.handle.learner(d.handle.server)
		if leader, known := d.handle.leader(); known && isLearner && leader != d.handle.self {
			server := d.handle.peerIDs.encode(leader)
			_ = transport.AppendEntries(server, raft.ServerAddress(server),
				&raft.AppendEntriesRequest{RPCHeader: header}, &raft.AppendEntriesResponse{})
		}
		select {
		case <-pause:
		case <-d.stopping:
			return
		}
	}
}
