package consensus

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// membership reads and changes the set of voters and learners.
type membership struct {
	handle          *raftHandle
	logger          *slog.Logger
	snapshotForJoin func()
	pacer           *pacer
	answerTimeout   time.Duration // see pacer.suspend
	lastChange      *watermark    // see Log.MembersIndex
	decoded         atomic.Pointer[decodedMembers]
}

// Members returns the latest membership known to this peer, committed or not.
func (m *membership) Members() []api.RaftMember {
	r := m.handle.raft.Load()
	if r == nil {
		return nil
	}
	servers := r.GetConfiguration().Configuration().Servers
	last := m.decoded.Load()
	if last == nil || !slices.Equal(last.servers, servers) {
		last = &decodedMembers{servers: slices.Clone(servers), members: m.decode(servers)}
		m.decoded.Store(last)
	}
	return slices.Clone(last.members)
}

// decodedMembers is the last result of Members, which is called for every fetch and status query.
type decodedMembers struct {
	servers []raft.Server
	members []api.RaftMember
}

func (m *membership) decode(servers []raft.Server) (out []api.RaftMember) {
	for _, server := range servers {
		id, err := m.handle.peerIDs.decode(server.ID)
		if err != nil {
			m.logger.Warn("Raft member has an invalid peer ID", "server", server.ID, "error", err)
			continue
		}
		out = append(out, api.RaftMember{ID: id, Voter: server.Suffrage == raft.Voter})
	}
	return out
}

// AddLearner adds a peer that replicates the log but does not vote. A voter stays a voter.
//
// Like all membership changes, it works only on the leader, is idempotent, and returns once the
// change is committed. It fails with no_leader if nothing was changed, or with unknown_outcome.
func (m *membership) AddLearner(ctx context.Context, id peer.ID) error {
	m.snapshotForJoin()
	return m.handle.change(ctx, func(r *raft.Raft) raft.Future { return r.AddNonvoter(serverID(id), serverAddress(id), 0, 0) })
}

// AddVoter adds a voter or promotes a learner. It fails with unavailable if the learner stops answering meanwhile.
func (m *membership) AddVoter(ctx context.Context, id peer.ID) error {
	if err := m.pacer.preparePromotion(ctx, serverID(id), m.answerTimeout); err != nil {
		return err
	}
	return m.handle.change(ctx, func(r *raft.Raft) raft.Future { return r.AddVoter(serverID(id), serverAddress(id), 0, 0) })
}

// Demote makes a voter a learner. It fails with conflict for the last voter.
func (m *membership) Demote(ctx context.Context, id peer.ID) error {
	if err := m.checkNotLastVoter(id); err != nil {
		return err
	}
	return m.handle.change(ctx, func(r *raft.Raft) raft.Future { return r.DemoteVoter(serverID(id), 0, 0) })
}

// Remove removes a member, which may be the leader. It fails with conflict for the last voter.
func (m *membership) Remove(ctx context.Context, id peer.ID) error {
	if err := m.checkNotLastVoter(id); err != nil {
		return err
	}
	m.pacer.suspend(ctx, serverID(id), m.answerTimeout)
	return m.handle.change(ctx, func(r *raft.Raft) raft.Future { return r.RemoveServer(serverID(id), 0, 0) })
}

// checkNotLastVoter fails if id is the only voter. Raft checks this too, but returns an untyped error.
func (m *membership) checkNotLastVoter(id peer.ID) error {
	voters, isVoter := 0, false
	for _, member := range m.Members() {
		if member.Voter {
			voters++
			isVoter = isVoter || member.ID == id
		}
	}
	if isVoter && voters == 1 {
		return api.Errorf(api.CodeConflict, "%s is the last voter; make another peer a voter first", id)
	}
	return nil
}
