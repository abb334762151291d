package cluster

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/asking"
	"github.com/holdfast-ipfs/holdfast/cluster/deciding"
	"github.com/holdfast-ipfs/holdfast/cluster/leading"
	"github.com/holdfast-ipfs/holdfast/cluster/membership"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
)

// Leader serves requests on the leader. It never forwards: on any other peer its methods fail with
// no_leader, and the caller looks up the leader again.
type Leader struct {
	*deciding.Decider
	*membership.Seats
	duties    *leading.Duties
	agreement *agreement.Agreement
	deps      *Deps

	operations *operation.Registry
}

// Drain is Cluster.Drain on the leader.
func (l Leader) Drain(ctx context.Context, req api.DrainRequest) (api.Drain, error) {
	return l.duties.Drain(ctx, req)
}

// Repair is Cluster.Repair on the leader.
func (l Leader) Repair(context.Context) (api.Repair, error) { return l.duties.Repair() }

// Maintain is Cluster.Maintain on the leader.
func (l Leader) Maintain(ctx context.Context, req api.MaintenanceRequest) ([]api.Maintenance, error) {
	return l.duties.Maintain(ctx, req)
}

// Rebalance is Cluster.Rebalance on the leader.
func (l Leader) Rebalance(ctx context.Context, req api.RebalanceRequest) (api.Rebalance, error) {
	return l.duties.Rebalance(ctx, req)
}

// Policy is Cluster.Policy on the leader.
func (l Leader) Policy(ctx context.Context, req api.PolicyRequest) (api.PolicyChange, error) {
	return l.duties.Policy(ctx, req)
}

// ReadIndex returns the log index that a consistent read must wait for.
func (l Leader) ReadIndex(ctx context.Context) (uint64, error) { return l.deps.Log.ReadIndex(ctx) }

// leaderStatuses adapts status queries for the leader's loops. It caches the pin sizes in the
// replies for placement.
type leaderStatuses struct {
	*asking.Statuses
	decider *deciding.Decider
}

func (s leaderStatuses) StatusOf(ctx context.Context, pins []api.Pin, q api.StatusQuery) []api.GlobalPinInfo {
	infos := s.Statuses.StatusOf(ctx, pins, q)
	deciding.NoteSizes(s.decider, pins, infos)
	return infos
}

func (s leaderStatuses) NoteSize(pin api.Pin, info api.GlobalPinInfo) {
	deciding.NoteSizes(s.decider, []api.Pin{pin}, []api.GlobalPinInfo{info})
}
