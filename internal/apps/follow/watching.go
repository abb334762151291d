package follow

import (
	"context"
	"time"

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
// cannot fetch it. A holder that does not answer is assumed to have it, unless it is known to have been lost.
func (w *worker) checkCopies(ctx context.Context, r *record) error {
	oneCopy := api.PinOptions{Mode: api.ModeRecursive, ReplicationFactorMin: 1}
	claim := api.Claim{Namespace: r.namespace, ID: api.ClaimID{Cid: r.Target}, Options: oneCopy}
	have, err := w.copiesOf(ctx, claim)
	if err != nil {
		return err
	}
	stillLost := w.fetch.cid == r.Target && !have.Any(copies.Holder.Finished)
	if w.refetching = have.Total() > 0 && (have.Possible() == 0 || stillLost); !w.refetching {
		w.fetch = fetchProgress{}
		return nil
	}
	if !stillLost {
		w.fetch = fetchProgress{cid: r.Target, at: time.Now()}
	}
	_, _, err = w.progressOf(ctx, r, version{FollowVersion: api.FollowVersion{Cid: r.Target}, claim: claim}, have)
	return err
}

// copiesOf returns the copies of a version: from the report that started this round, or else from its holders.
// It does not wait for a slow holder if the others have completed the version.
func (w *worker) copiesOf(ctx context.Context, claim api.Claim) (copies.Summary, error) {
	var updates []watch.Update
	if w.awaited.cid == claim.ID.Cid {
		updates = w.awaited.reports.Take()
	}
	pin, _, err := w.deps.Pinset.Get(claim.ID.Cid.Cid)
	if err == nil && (len(updates) == 0 || updates[0].Pin.Revision != pin.Revision) {
		pinned := func(u watch.Update) bool { return isUsable(w.deps.summarize(claim, u)) }
		updates, err = w.deps.Watcher.FreshUntil(ctx, pinned, claim.ID.Cid)
	}
	if err != nil {
		return copies.Summary{}, err
	}
	return w.deps.summarize(claim, updates[0]), nil
}

// summarize returns the copies of a claim, given a poll of its pin.
func (d *Deps) summarize(claim api.Claim, u watch.Update) copies.Summary {
	status := d.Cluster.StatusOfClaim(claim, u.Pin, u.Status)
	u.Pin.PinOptions = claim.Options
	return copies.Of(u.Pin, status)
}
