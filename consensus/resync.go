package consensus

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ipfs/holdfast/api"
)

// errResyncing is the response to messages that a resyncing peer rejects.
var errResyncing = errors.New("this peer is resyncing: it needs a snapshot before any log entry " +
	"and does not vote until it has caught up")

// discard removes the snapshots and the log. The term and the vote stay, so the peer cannot vote
// twice in a term (INV-TERM). The machine keeps its state until a snapshot replaces it.
func (d *disk) discard() error {
	if err := d.store.RemoveAll(); err != nil {
		return err
	}
	first, last, err := logBounds(d.fenced)
	if err != nil {
		return err
	}
	return d.fenced.DeleteRange(first, last)
}

// EndResync lets a peer that was started with Config.Resync vote again. Call it once the machine
// has reached a read index that was requested after the start: the log then holds every
// committed entry that this peer acknowledged before it discarded its log.
func (l *Log) EndResync() { l.resyncing.Store(false) }

// OfferSnapshot makes the leader send a new snapshot to peers whose log is empty. Raft sends a
// snapshot only when it lacks an entry, so the first entry of the log is deleted.
func (l *Log) OfferSnapshot() error {
	r := l.handle.raft.Load()
	if r == nil {
		return api.Errorf(api.CodeUnavailable, "take a snapshot: raft has not started")
	}
	if err := r.Snapshot().Error(); err != nil {
		return fmt.Errorf("take a snapshot: %w", err)
	}
	return l.fenced.DeleteRange(1, 1)
}

// rejectIfResyncing responds with an error to a message that a resyncing peer must not process, and
// reports whether it did. Entries are rejected until a snapshot has replaced the machine's state;
// Raft backs off after each error.
func (f *snapshotFence) rejectIfResyncing(rpc raft.RPC) bool {
	if !f.resyncing.Load() {
		return false
	}
	switch request := rpc.Command.(type) {
	case *raft.RequestVoteRequest:
		rpc.Respond(&raft.RequestVoteResponse{}, errResyncing)
	case *raft.RequestPreVoteRequest:
		rpc.Respond(&raft.RequestPreVoteResponse{}, errResyncing)
	case *raft.TimeoutNowRequest:
		rpc.Respond(&raft.TimeoutNowResponse{}, errResyncing)
	case *raft.AppendEntriesRequest:
		// Pass on entries that have a predecessor: Raft rejects them itself, which tells the leader that
		// the log is empty.
		if f.newest() > 0 || len(request.Entries) == 0 || request.PrevLogEntry > 0 {
			return false
		}
		rpc.Respond(&raft.AppendEntriesResponse{}, errResyncing)
	default:
		return false
	}
	return true
}

// RequestVote asks for a vote, unless this peer is resyncing.
func (f *snapshotFence) RequestVote(id raft.ServerID, target raft.ServerAddress,
	args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	if f.resyncing.Load() {
		return errResyncing
	}
	return f.closableTransport.RequestVote(id, target, args, resp)
}

// RequestPreVote asks for a pre-vote, unless this peer is resyncing.
func (f preVoteFence) RequestPreVote(id raft.ServerID, target raft.ServerAddress,
	args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	if f.resyncing.Load() {
		return errResyncing
	}
	return f.WithPreVote.RequestPreVote(id, target, args, resp)
}
