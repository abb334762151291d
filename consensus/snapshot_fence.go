package consensus

import (
	"io"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ipfs/holdfast/consensus/internal/snapshots"
)

// snapshotFence filters messages between the transport and Raft. It corrects those of a leader with
// a stale view of this peer's progress, for example after lost responses.
//
//   - A snapshot that the local log or snapshots already cover is not installed. Raft would revert
//     to the older index and membership, then panic on a truncated entry.
//   - Entries up to the newest snapshot are removed from a message. Raft would fail to find their
//     predecessor in the log and reject them forever.
//   - The commit index is capped at the last entry that the message verifies. Raft applies it to
//     its entire log, whose tail may be from a deposed leader.
//
// Raft still checks the term: a skipped snapshot is passed on as a heartbeat, and the response to
// that answers the snapshot.
type snapshotFence struct {
	closableTransport
	store     *snapshots.Store
	logs      *fencedLogs
	applied   *watermark // index that the machine has applied
	failure   *failure
	resyncing *atomic.Bool // see Config.Resync
	rpcs      chan raft.RPC
	quit      chan struct{} // closed to stop run
	// deliver passes a filtered message on. It may be replaced before run.
	deliver func(rpc raft.RPC, to chan<- raft.RPC, quit <-chan struct{})
}

func newSnapshotFence(transport closableTransport, store *snapshots.Store, logs *fencedLogs, mark *watermark,
	failure *failure, resyncing *atomic.Bool) *snapshotFence {
	return &snapshotFence{closableTransport: transport, store: store, logs: logs, applied: mark, failure: failure, resyncing: resyncing,
		rpcs: make(chan raft.RPC), quit: make(chan struct{}), deliver: deliver}
}

// preVoteFence is a snapshotFence over a transport that supports pre-votes.
type preVoteFence struct {
	*snapshotFence
	raft.WithPreVote
}

// transport returns f as a raft.Transport, with pre-vote support if the wrapped transport has it.
func (f *snapshotFence) transport() closableTransport {
	if preVote, ok := f.closableTransport.(raft.WithPreVote); ok {
		return preVoteFence{f, preVote}
	}
	return f
}

// Consumer returns the channel from which Raft reads incoming RPCs, after run has filtered them.
func (f *snapshotFence) Consumer() <-chan raft.RPC { return f.rpcs }

// AppendEntries sends entries unless this peer has had a fatal error. After one, an entry may be a
// no-op that stands in for an unreadable one (see fencedLogs.GetLog).
func (f *snapshotFence) AppendEntries(id raft.ServerID, target raft.ServerAddress,
	args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if f.failure.failed() {
		return errFailed
	}
	return f.closableTransport.AppendEntries(id, target, args, resp)
}

// AppendEntriesPipeline opens a pipeline with the same check as AppendEntries.
func (f *snapshotFence) AppendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	pipeline, err := f.closableTransport.AppendEntriesPipeline(id, target)
	if err != nil {
		return nil, err
	}
	return fencedPipeline{pipeline, f.failure}, nil
}

type fencedPipeline struct {
	raft.AppendPipeline
	failure *failure
}

// AppendEntries sends entries, unless this peer has failed.
func (p fencedPipeline) AppendEntries(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	if p.failure.failed() {
		return nil, errFailed
	}
	return p.AppendPipeline.AppendEntries(args, resp)
}

// run forwards messages until quit is closed. The transport must be closed first, to end the
// streams that are still being read.
func (f *snapshotFence) run() {
	var answering sync.WaitGroup
	defer answering.Wait()
	for {
		var rpc raft.RPC
		select {
		case rpc = <-f.closableTransport.Consumer():
		case <-f.quit:
			return
		}
		if f.rejectIfResyncing(rpc) {
			continue
		}
		switch request := rpc.Command.(type) {
		case *raft.AppendEntriesRequest:
			rpc.Command = f.trim(request)
		case *raft.InstallSnapshotRequest:
			if !f.covers(request.LastLogIndex, request.LastLogTerm) {
				break
			}
			answer := make(chan raft.RPCResponse, 1)
			snapshot := rpc
			//lint:ignore SA1019 raft still reads Leader if the header has no address
			heartbeat := &raft.AppendEntriesRequest{RPCHeader: request.RPCHeader, Term: request.Term, Leader: request.Leader}
			rpc = raft.RPC{RespChan: answer, Command: heartbeat}
			answering.Go(func() { f.answer(snapshot, answer) })
		}
		f.deliver(rpc, f.rpcs, f.quit)
	}
}

// deliver passes a message to Raft, unless quit is closed first.
func deliver(rpc raft.RPC, to chan<- raft.RPC, quit <-chan struct{}) {
	select {
	case to <- rpc:
	case <-quit:
	}
}

// newest returns the index of the newest installed snapshot. The store may hold a newer one that
// was received but failed to restore; Raft still needs its entries.
func (f *snapshotFence) newest() uint64 {
	applied, _ := f.applied.get()
	return min(f.store.Last(), applied)
}

// covers reports whether this peer durably has everything in a snapshot that ends at (index, term).
// Snapshots hold only committed entries, so a later one covers an earlier one, and logs that agree
// on an entry agree on all earlier ones.
func (f *snapshotFence) covers(index, term uint64) bool {
	return index <= f.newest() || f.logs.has(index, term)
}

// trim returns the corrected form of a request. It does not modify the original, which may be
// shared with the sender.
func (f *snapshotFence) trim(request *raft.AppendEntriesRequest) *raft.AppendEntriesRequest {
	newest, proven := f.newest(), lastProven(request)
	old := !isHeartbeat(request) && newest > 0 && request.PrevLogEntry <= newest
	if !old && request.LeaderCommitIndex <= proven {
		return request
	}
	fixed := *request
	fixed.LeaderCommitIndex = min(request.LeaderCommitIndex, proven)
	if old {
		// The snapshot's last entry is committed, so the leader has it. Index 0 makes Raft skip the
		// consistency check.
		fixed.PrevLogEntry, fixed.PrevLogTerm = 0, 0
		for len(fixed.Entries) > 0 && fixed.Entries[0].Index <= newest {
			fixed.Entries = fixed.Entries[1:]
		}
	}
	return &fixed
}

// lastProven returns the index up to which a follower that accepts a request has the leader's log.
func lastProven(request *raft.AppendEntriesRequest) uint64 {
	if n := len(request.Entries); n > 0 {
		return request.Entries[n-1].Index
	}
	return request.PrevLogEntry
}

func isHeartbeat(request *raft.AppendEntriesRequest) bool {
	return request.PrevLogEntry == 0 && len(request.Entries) == 0
}

// answer responds to a skipped snapshot with the response to the substitute heartbeat. It drains
// the stream, because the next message follows on the same connection.
func (f *snapshotFence) answer(snapshot raft.RPC, answer <-chan raft.RPCResponse) {
	select {
	case got := <-answer:
		_, _ = io.Copy(io.Discard, snapshot.Reader)
		response := &raft.InstallSnapshotResponse{}
		if reply, ok := got.Response.(*raft.AppendEntriesResponse); ok {
			response.Term, response.Success = reply.Term, reply.Success
		}
		snapshot.Respond(response, got.Error)
	case <-f.quit:
	}
}
