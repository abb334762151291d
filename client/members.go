package client

import (
	"context"
	"iter"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// Members groups the operations on peers: membership, roles, drain, GC and pre-existing pins. It is
// embedded in Client.
type Members struct{ s *sender }

// Peers yields every peer of the cluster. An unreachable peer has its Error field set.
func (m Members) Peers(ctx context.Context) iter.Seq2[api.ID, error] {
	return list(ctx, m.s, ops.Peers, operation.None{})
}

// RemovePeer removes a peer from the cluster.
func (m Members) RemovePeer(ctx context.Context, req api.RemoveRequest) error {
	return perform(ctx, m.s, ops.RemovePeer, req)
}

// SetRole requests a Raft role for a peer.
func (m Members) SetRole(ctx context.Context, req api.RoleRequest) error {
	switch req.Role {
	case api.RoleVoter:
		return perform(ctx, m.s, ops.Promote, req.Peer)
	case api.RoleLearner:
		return perform(ctx, m.s, ops.Demote, req.Peer)
	case api.RoleAuto:
		return perform(ctx, m.s, ops.AutoRole, req.Peer)
	}
	return api.Errorf(api.CodeInvalid, "unknown role %q", req.Role)
}

// TransferLeadership makes another voter the leader.
func (m Members) TransferLeadership(ctx context.Context, to peer.ID) error {
	return perform(ctx, m.s, ops.TransferLeadership, to)
}

// Drain optionally begins or cancels moving all pins off a peer, and returns the progress.
func (m Members) Drain(ctx context.Context, req api.DrainRequest) (api.Drain, error) {
	return invoke(ctx, m.s, ops.Drain, req)
}

// RepoGC runs garbage collection on all IPFS nodes, or with local only on that of the queried peer.
func (m Members) RepoGC(ctx context.Context, local bool) (api.GlobalRepoGC, error) {
	return api.SumRepoGC(m.FollowRepoGC(ctx, local))
}

// FollowRepoGC is like RepoGC but yields progress: first the waiting peers, then the current peer's
// progress every second. Stopping the iteration stops the run.
func (m Members) FollowRepoGC(ctx context.Context, local bool) iter.Seq2[api.RepoGCStep, error] {
	type line struct {
		api.RepoGCStep
		api.GlobalRepoGC // older peers send only the final result
	}
	lines := listAs[line](ctx, m.s, ops.RepoGC, ops.RepoGCRequest{Local: local, Progress: true})
	return func(yield func(api.RepoGCStep, error) bool) {
		for line, err := range lines {
			if line.PeerMap != nil {
				line.Steps()(yield)
				return
			}
			if !yield(line.RepoGCStep, err) {
				return
			}
		}
	}
}

// NodePins yields the pre-existing pins of the queried peer's IPFS node: those that the cluster did not
// create.
func (m Members) NodePins(ctx context.Context) iter.Seq2[api.NodePin, error] {
	return list(ctx, m.s, ops.NodePins, operation.None{})
}

// RemoveNodePin removes a pin that the cluster did not create from the queried peer's IPFS node.
// Content in the cluster's pinset is not affected.
func (m Members) RemoveNodePin(ctx context.Context, c api.Cid) error {
	return perform(ctx, m.s, ops.RemoveNodePin, c)
}

// HandOver removes from the IPFS node those of its own pins whose content the cluster now keeps.
func (m Members) HandOver(ctx context.Context) (api.Handover, error) {
	return invoke(ctx, m.s, ops.HandOver, operation.None{})
}
