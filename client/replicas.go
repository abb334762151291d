package client

import (
	"context"
	"iter"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// Copies groups the operations on replicas: repair, maintenance, rebalance, scrub, usage, storage
// proofs and policy. It is embedded in Client.
type Copies struct{ s *sender }

// Repair returns the progress of restoring and moving replicas, and what is blocking it.
func (c Copies) Repair(ctx context.Context) (api.Repair, error) {
	return invoke(ctx, c.s, ops.Repair, operation.None{})
}

// Maintain optionally begins or ends a maintenance window (a pause of repair), and lists the windows.
func (c Copies) Maintain(ctx context.Context, req api.MaintenanceRequest) ([]api.Maintenance, error) {
	return invoke(ctx, c.s, ops.Maintain, req)
}

// Rebalance optionally plans, begins or cancels a rebalance, and returns the peers' utilization and
// the progress.
func (c Copies) Rebalance(ctx context.Context, req api.RebalanceRequest) (api.Rebalance, error) {
	return invoke(ctx, c.s, ops.Rebalance, req)
}

// Scrub optionally starts or pauses the verification of stored blocks, and returns its progress.
func (c Copies) Scrub(ctx context.Context, req api.ScrubRequest) ([]api.Scrub, error) {
	return invoke(ctx, c.s, ops.Scrub, req)
}

// Usage returns the size of the pins that filter selects, in total and per peer. It ignores After and
// Limit.
func (c Copies) Usage(ctx context.Context, filter api.PinFilter) (api.Usage, error) {
	return invoke(ctx, c.s, ops.Usage, filter)
}

// Sizes yields the pins that filter selects, with their sizes. It queries the holders, so it is
// slower than Allocations.
func (c Copies) Sizes(ctx context.Context, filter api.PinFilter) iter.Seq2[api.SizedPin, error] {
	req := allocationsRequest(filter)
	req.Sizes = true
	return listAs[api.SizedPin](ctx, c.s, ops.Allocations, req)
}

// Prove collects storage proofs from the holders of a pin. Supply a random nonce to be sure that no
// peer knew it in advance; if it is empty, the peer generates one.
func (c Copies) Prove(ctx context.Context, in api.Challenge) (api.Proof, error) {
	return invoke(ctx, c.s, ops.Prove, in)
}

// Policy optionally previews, begins or cancels applying the default replication settings to
// existing pins, and returns those settings and the progress.
func (c Copies) Policy(ctx context.Context, req api.PolicyRequest) (api.PolicyChange, error) {
	return invoke(ctx, c.s, ops.Policy, req)
}
