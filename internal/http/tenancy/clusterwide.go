package tenancy

import (
	"context"
	"iter"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// The methods in this file concern the cluster as a whole. They give every caller the same result,
// and the scopes of their routes decide who may call them.

// Version returns this peer's version.
func (s *Service) Version() api.Version { return s.cluster.Version() }

// Alerts returns the active alerts.
func (s *Service) Alerts() []api.Alert { return s.cluster.Alerts() }

// ReadAt waits until this peer's pinset is as current as at requires, and returns its log index.
func (s *Service) ReadAt(ctx context.Context, at api.ReadPoint) (uint64, error) {
	return identified(ctx, s.cluster.ReadAt, at)
}

// Resolve returns the CID that a path refers to.
func (s *Service) Resolve(ctx context.Context, path api.Path) (api.Cid, error) {
	return identified(ctx, s.cluster.Resolve, path)
}

// Readiness reports whether this peer can accept writes.
func (s *Service) Readiness(ctx context.Context) api.Readiness {
	if _, err := caller.Require(ctx); err != nil {
		return api.Readiness{}
	}
	return s.cluster.Readiness(ctx)
}

// ID describes this peer.
func (s *Service) ID(ctx context.Context) (api.ID, error) {
	if _, err := caller.Require(ctx); err != nil {
		return api.ID{}, err
	}
	return s.cluster.ID(ctx)
}

// Peers yields the members.
func (s *Service) Peers(ctx context.Context) iter.Seq2[api.ID, error] {
	if _, err := caller.Require(ctx); err != nil {
		return failed[api.ID](err)
	}
	return s.cluster.Peers(ctx)
}

// RemovePeer removes a member.
func (s *Service) RemovePeer(ctx context.Context, req api.RemoveRequest) error {
	if _, err := caller.Require(ctx); err != nil {
		return err
	}
	return s.cluster.RemovePeer(ctx, req)
}

// SetRole makes a member a voter or a learner.
func (s *Service) SetRole(ctx context.Context, req api.RoleRequest) error {
	if _, err := caller.Require(ctx); err != nil {
		return err
	}
	return s.cluster.SetRole(ctx, req)
}

// TransferLeadership makes another member the leader.
func (s *Service) TransferLeadership(ctx context.Context, to peer.ID) error {
	if _, err := caller.Require(ctx); err != nil {
		return err
	}
	return s.cluster.TransferLeadership(ctx, to)
}

// Drain starts, cancels or reports on moving all pins off a peer.
func (s *Service) Drain(ctx context.Context, req api.DrainRequest) (api.Drain, error) {
	return identified(ctx, s.cluster.Drain, req)
}

// RepoGC deletes unneeded blocks on every peer, or only on this one if local is set, and yields its
// progress.
func (s *Service) RepoGC(ctx context.Context, local bool) iter.Seq2[api.RepoGCStep, error] {
	if _, err := caller.Require(ctx); err != nil {
		return failed[api.RepoGCStep](err)
	}
	if s.gcOutcomes == nil {
		return s.cluster.RepoGC(ctx, local)
	}
	return s.gcOutcomes(ctx, s.cluster.RepoGC(ctx, local))
}

// RepoStat sums the statistics of the members' repositories.
func (s *Service) RepoStat(ctx context.Context) (api.RepoStat, error) {
	if _, err := caller.Require(ctx); err != nil {
		return api.RepoStat{}, err
	}
	return s.cluster.RepoStat(ctx)
}

// RepoSizes sums the sizes that the members last reported.
func (s *Service) RepoSizes(ctx context.Context) api.RepoStat {
	if _, err := caller.Require(ctx); err != nil {
		return api.RepoStat{}
	}
	return s.cluster.RepoSizes(ctx)
}

// NodePins yields the pins that were made directly on this peer's IPFS node, outside the cluster.
func (s *Service) NodePins(ctx context.Context) iter.Seq2[api.NodePin, error] {
	if _, err := caller.Require(ctx); err != nil {
		return failed[api.NodePin](err)
	}
	return s.cluster.NodePins(ctx)
}

// RemoveNodePin removes a pin that was made directly on this peer's IPFS node.
func (s *Service) RemoveNodePin(ctx context.Context, c api.Cid) error {
	if _, err := caller.Require(ctx); err != nil {
		return err
	}
	return s.cluster.RemoveNodePin(ctx, c)
}

// HandOver removes the IPFS node's own pins whose content the cluster now keeps.
func (s *Service) HandOver(ctx context.Context) (api.Handover, error) {
	if _, err := caller.Require(ctx); err != nil {
		return api.Handover{}, err
	}
	return s.cluster.HandOver(ctx)
}

// Repair reports the leader's progress in replacing lost replicas and moving others.
func (s *Service) Repair(ctx context.Context) (api.Repair, error) {
	if _, err := caller.Require(ctx); err != nil {
		return api.Repair{}, err
	}
	return s.cluster.Repair(ctx)
}

// Maintain begins, ends or lists maintenance windows, during which a peer's pins are not moved away.
func (s *Service) Maintain(ctx context.Context, req api.MaintenanceRequest) ([]api.Maintenance, error) {
	return identified(ctx, s.cluster.Maintain, req)
}

// Rebalance plans, begins, cancels or reports on moving pins from fuller to emptier peers.
func (s *Service) Rebalance(ctx context.Context, req api.RebalanceRequest) (api.Rebalance, error) {
	return identified(ctx, s.cluster.Rebalance, req)
}

// Scrub starts, pauses or reports on the peers' reading of their blocks to find corruption.
func (s *Service) Scrub(ctx context.Context, req api.ScrubRequest) ([]api.Scrub, error) {
	return identified(ctx, s.cluster.Scrub, req)
}

// Policy applies the current default pin options to existing pins, or reports on that.
func (s *Service) Policy(ctx context.Context, req api.PolicyRequest) (api.PolicyChange, error) {
	return identified(ctx, s.cluster.Policy, req)
}
