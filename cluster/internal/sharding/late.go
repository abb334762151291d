package sharding

import (
	"context"
	"slices"

	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
)

// placeAvoidingLate is place with the peers that may be cut off counted as failed. A stripe needs more evidence,
// because it avoids failed peers whatever the spread.
func (l *Leader) placeAvoidingLate(ctx context.Context, req ops.PlaceShardRequest) (ops.ShardPlacement, error) {
	afterFailure := len(req.Failed) > 0
	for _, view := range l.View() {
		if sickness.Missing(&view, afterFailure) || req.Options.Erasure == "" && sickness.Late(&view) {
			req.Failed = append(slices.Clip(req.Failed), view.Report.Peer)
		}
	}
	if len(req.Failed) > 0 && len(req.Placed) == 0 { // otherwise the first shard is placed by score alone
		req.Placed = map[string]uint64{req.Failed[0].String(): 0}
	}
	return l.place(ctx, req)
}
