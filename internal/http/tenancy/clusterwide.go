package tenancy

import (
	"context"
	"iter"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// The methods in this file concern the cluster as a whole. They give every caller the same result,
// and the scopes of their routes decide who may call them.

// Version returns this peer's version.
func (s *Service) Version() api.Version { return s.cluster.Version() }

// Alerts returns the active alerts.
func (s *Service) Alerts() []api.Alert { return s.cluster.Alerts() }

// ReadAt waits until this peer's pinset is as current as at requires, and returns its log index.
func (s *Service) ReadAt(ctx context.Context, at api.ReadPoint) (uint64, error) {
	return s.cluster.ReadAt(ctx, at)
}

// Resolve returns the CID that a path refers to.
func (s *Service) Resolve(ctx context.Context, path api.Path) (api.Cid, error) {
	return s.cluster.Resolve(ctx, path)
}

// Readiness reports whether this peer can accept writes.
func (s *Service) Readiness(ctx context.Context) api.Readiness {
	return s.cluster.Readiness(ctx)
}

// ID describes this peer.
func (s *Service) ID(ctx context.Context) (api.ID, error) {
	return s.cluster.ID(ctx)
}

// Peers yields the members.
func (s *Service) Peers(ctx context.Context) iter.Seq2[api.ID, error] {
	return s.cluster.Peers(ctx)
}

// RemovePeer removes a member.
func (s *Service) RemovePeer(ctx context.Context, req api.RemoveRequest) error {
	return s.cluster.RemovePeer(ctx, req)
}

// SetRole makes a member a voter or a learner.
func (s *Service) SetRole(ctx context.Context, req api.RoleRequest) error {
	return s.cluster.SetRole(ctx, req)
}

// TransferLeadership makes another member the leader.
func (s *Service) TransferLeadership(ctx context.Context, to peer.ID) error {
	return s.cluster.TransferLeadership(ctx, to)
}

// Drain starts, cancels or reports on moving all pins off a peer.
func (s *Service) Drain(ctx context.Context, req api.DrainRequest) (api.Drain, error) {
	return s.cluster.Drain(ctx, req)
}

// RepoGC deletes unneeded blocks on every peer, or only on this one if local is set, and yields its
// progress.
func (s *Service) RepoGC(ctx context.Context, local bool) iter.Seq2[api.RepoGCStep, error] {
	return s.cluster.RepoGC(ctx, local)
}

// RepoStat sums the statistics of the members' repositories.
func (s *Service) RepoStat(ctx context.Context) (api.RepoStat, error) {
	return s.cluster.RepoStat(ctx)
}

// RepoSizes sums the sizes that the members last reported.
func (s *Service) RepoSizes(ctx context.Context) api.RepoStat {
	return s.cluster.RepoSizes(ctx)
}

// NodePins yields the pins that were made directly on this peer's IPFS node, outside the cluster.
func (s *Service) NodePins(ctx context.Context) iter.Seq2[api.NodePin, error] {
	return s.cluster.NodePins(ctx)
}

// RemoveNodePin removes a pin that was made directly on this peer's IPFS node.
func (s *Service) RemoveNodePin(ctx context.Context, c api.Cid) error {
	return s.cluster.RemoveNodePin(ctx, c)
}

// HandOver removes the IPFS node's own pins whose content the cluster now keeps.
func (s *Service) HandOver(ctx context.Context) (api.Handover, error) {
	return s.cluster.HandOver(ctx)
}

// Repair reports the leader's progress in replacing lost replicas and moving others.
func (s *Service) Repair(ctx context.Context) (api.Repair, error) {
	return s.cluster.Repair(ctx)
}

// Maintain begins, ends or lists maintenance windows, during which a peer's pins are not moved away.
func (s *Service) Maintain(ctx context.Context, req api.MaintenanceRequest) ([]api.Maintenance, error) {
	return s.cluster.Maintain(ctx, req)
}

// Rebalance plans, begins, cancels or reports on moving pins from fuller to emptier peers.
func (s *Service) Rebalance(ctx context.Context, req api.RebalanceRequest) (api.Rebalance, error) {
	return s.cluster.Rebalance(ctx, req)
}

// Scrub starts, pauses or reports on the peers' reading of their blocks to find corruption.
func (s *Service) Scrub(ctx context.Context, req api.ScrubRequest) ([]api.Scrub, error) {
	return s.cluster.Scrub(ctx, req)
}

// Policy applies the current default pin options to existing pins, or reports on that.
func (s *Service) Policy(ctx context.Context, req api.PolicyRequest) (api.PolicyChange, error) {
	return s.cluster.Policy(ctx, req)
}
