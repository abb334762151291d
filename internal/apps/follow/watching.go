package follow

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
)

// awaited is the version whose copies a worker waits for.
type awaited struct {
	reports *watch.Subscription
	cid     api.Cid // undefined if there is none
}

// await makes each report on c start a round. An undefined c ends that.
func (w *worker) await(c api.Cid) {
	if w.awaited.cid != c {
		w.awaited.reports.Remove(w.awaited.cid)
	}
	if w.awaited.cid = c; c.Defined() {
		w.awaited.reports.Add(w.namespace, c)
	}
}

// checkCopies sets w.refetching if no holder has the target, which was once complete. An error says why they
// cannot fetch it.
func (w *worker) checkCopies(ctx context.Context, r *record) error {
	claim := api.Claim{Namespace: r.namespace, ID: api.ClaimID{Cid: r.Target}, Options: api.PinOptions{Mode: api.ModeRecursive}}
	have, err := w.copiesOf(ctx, claim)
	if err != nil {
		return err
	}
	if w.refetching = have.Total() > 0 && have.Possible() == 0; !w.refetching {
		w.fetch = fetchProgress{}
		return nil
	}
	_, _, err = w.progressOf(r, version{FollowVersion: api.FollowVersion{Cid: r.Target}, claim: claim}, have)
	return err
}

// copiesOf returns the copies of a version: from the report that started this round, or else from its holders.
func (w *worker) copiesOf(ctx context.Context, claim api.Claim) (copies.Summary, error) {
	var updates []watch.Update
	if w.awaited.cid == claim.ID.Cid {
		updates = w.awaited.reports.Take()
	}
	pin, _, err := w.deps.Pinset.Get(claim.ID.Cid.Cid)
	if err == nil && (len(updates) == 0 || updates[0].Pin.Revision != pin.Revision) {
		updates, err = w.deps.Watcher.Fresh(ctx, claim.ID.Cid)
	}
	if err != nil {
		return copies.Summary{}, err
	}
	status := w.deps.Cluster.StatusOfClaim(claim, updates[0].Pin, updates[0].Status)
	pin.PinOptions = claim.Options
	return copies.Of(pin, status), nil
}
