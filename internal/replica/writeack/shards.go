package writeack

import (
	"context"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// withoutFurtherShards decides a write whose existing shards amount to its minimum but to one copy, while no peer is
// making another. It succeeds only if too few peers are left for a second copy. Otherwise that copy is up to repair,
// and the write fails after disagreementWait.
func (w *wait) withoutFurtherShards(ctx context.Context, reports copies.Reports) (done bool, _ error) {
	if w.allocator == nil || reports.AwaitsReplica() { // the leader has found no peer for it
		return true, nil
	}
	peers := reports.PeersForTwoCopies()
	_, err := w.allocator.Allocate(caller.Self(ctx), api.PinOptions{Mode: w.Pin.Mode, Require: w.Pin.Require, Avoid: w.Pin.Avoid,
		ReplicationFactorMin: peers, ReplicationFactorMax: peers})
	if code := api.CodeOf(err); code == api.CodeNotEnoughPeers || code == api.CodeNoSpace {
		return true, nil
	}
	if w.lackingSince.IsZero() {
		w.lackingSince = time.Now()
	}
	if time.Since(w.lackingSince) < disagreementWait {
		return false, nil
	}
	return false, api.Errorf(api.CodeUnavailable, "the shards of %s lack copies (%s); bring their peers back, or wait for repair to replace them",
		w.Pin.Cid, w.shortfall())
}
