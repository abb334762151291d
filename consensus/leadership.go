package consensus

import (
	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"
)

// Term returns this peer's Raft term, or 0 before Ready. A peer stores a term before it votes in it,
// so it has voted in no later one.
func (l *Log) Term() uint64 {
	if r := l.handle.raft.Load(); r != nil {
		return r.CurrentTerm()
	}
	return 0
}

// Leadership returns the term in which this peer leads, its commit index and the voters, all read
// within that term. ok is false unless IsLeader is true.
//
// The peer may have been deposed without knowing it. If a majority of the voters is still in that
// term after a read has begun, then commit covers every write acknowledged before it (INV-LINEAR).
func (l *Log) Leadership() (term, commit uint64, voters []peer.ID, ok bool) {
	current := l.last.Load()
	if !l.leadsIn(current) || l.failure.failed() {
		return 0, 0, nil, false
	}
	r := l.handle.raft.Load()
	commit = r.CommitIndex()
	for _, server := range r.GetConfiguration().Configuration().Servers {
		if server.Suffrage != raft.Voter {
			continue
		}
		id, err := l.handle.peerIDs.decode(server.ID)
		if err != nil { // leaving a voter out would make the majority too small
			return 0, 0, nil, false
		}
		voters = append(voters, id)
	}
	return current.number, commit, voters, r.CurrentTerm() == current.number
}

// MembersIndex returns, once IsLeader is true, an index that covers every applied change of the membership.
func (l *Log) MembersIndex() uint64 {
	index, _ := l.membership.lastChange.get()
	return index
}
