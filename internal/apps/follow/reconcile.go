package follow

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/replace"
)

// stallTime is how long a fetch may make no progress before its follow counts as failing.
const stallTime = 10 * time.Minute

// fetchProgress is how far the fetch of a version had come when that last changed.
type fetchProgress struct {
	cid   api.Cid
	bytes uint64
	at    time.Time
}

// reconcile takes the next steps to make the pins of a follow match its record. Each step is one write,
// and any leader can continue after any of them. poll reports that a step is due soon which no report of
// the holders will announce.
func (w *worker) reconcile(ctx context.Context, r *record) (poll bool, err error) {
	var awaited api.Cid
	w.refetching = false
	defer func() {
		if w.refetching {
			awaited = r.Target
		}
		w.await(awaited)
	}()
	switch {
	case !r.Target.Defined():
		return false, nil
	case r.Pinset:
		return w.syncPinset(ctx, r)
	}
	versions, err := w.pinTarget(ctx, r)
	if err != nil {
		return false, err
	}
	newest := versions[0]
	if !newest.complete() {
		have, err := w.copiesOf(ctx, newest.claim)
		if err != nil {
			return false, err
		}
		size, complete, err := w.progressOf(ctx, r, newest, have)
		if !complete {
			awaited = newest.Cid
			return err == nil && have.MinimumReached() && newest.claim.Pending, err
		}
		newest.Completed, newest.Bytes, w.fetch = w.deps.now(), size, fetchProgress{}
		if _, err := w.deps.pinVersion(ctx, r, newest); err != nil {
			return false, err
		}
		if err := w.storeComplete(ctx, r, []version{newest}); err != nil {
			return false, err
		}
		w.deps.Logger.Info("a new version of a followed name is complete", "namespace", r.namespace, "name", r.name, "cid", newest.Cid)
	} else if err := w.checkCopies(ctx, r); err != nil || w.refetching {
		return false, err
	}
	var old []api.Claim
	for _, v := range versions[min(r.Keep, len(versions)):] {
		old = append(old, v.claim)
	}
	if postponed, err := replace.RetireClaims(ctx, w.deps.Cluster, w.deps.Pinset, old, newest.claim); err != nil {
		return false, err
	} else if postponed {
		awaited = newest.Cid
	}
	return false, w.deps.checkNotPinset(ctx, r)
}

// checkNotPinset fails if the target of a plain follow is a published pinset, whose index does not link to its entries.
func (d *Deps) checkNotPinset(ctx context.Context, r *record) error {
	if d.Pinsets == nil || !d.Pinsets.IsPinset(ctx, r.Target) {
		return nil
	}
	return api.Errorf(api.CodeInvalid, "the name points to a published pinset, and only its index is pinned; "+
		"to pin its entries, remove the follow and add it again with --budget")
}

// pinTarget makes the target the newest version, and returns it followed by the complete older ones.
func (w *worker) pinTarget(ctx context.Context, r *record) ([]version, error) {
	all, err := w.deps.versions(ctx, r)
	if err != nil {
		return nil, err
	}
	target := version{FollowVersion: api.FollowVersion{Cid: r.Target}}
	if target.near, err = w.deps.earlierHolders(all); err != nil {
		return nil, err
	}
	var older []version
	for _, v := range all {
		if v.Cid == r.Target {
			target = v
		} else if v, err = w.settleOlder(ctx, r, v); err != nil {
			return nil, err
		} else if v.complete() {
			older = append(older, v)
		}
	}
	isNewest := target.claim.ID.Defined() && (len(older) == 0 || older[0].Number < target.Number)
	if !isNewest {
		if target.Seen, target.Number = r.Seen, 1; len(all) > 0 {
			target.Number = all[0].Number + 1
		}
	}
	versions := slices.Insert(older, 0, target)
	if err := w.storeComplete(ctx, r, versions); err != nil { // first, because the quota may refuse the target
		return nil, err
	}
	for i, v := range versions {
		if v.Options != digest(r.Options) || i == 0 && !isNewest || i < r.Keep && v.claim.ReplacedBy.Defined() {
			if versions[i], err = w.deps.pinVersion(ctx, r, v); err != nil {
				return nil, err
			}
		}
	}
	return versions, nil
}

// settleOlder handles a version that was superseded while it was being fetched: it marks it as complete if
// it has finished since, and otherwise unpins it.
func (w *worker) settleOlder(ctx context.Context, r *record, v version) (version, error) {
	if v.complete() {
		return v, nil
	}
	w.await(api.Cid{}) // an earlier report does not justify an unpin
	have, err := w.copiesOf(ctx, v.claim)
	if err != nil {
		return v, err
	}
	if size, complete, _ := assess(have, v.claim); complete {
		v.Completed, v.Bytes = w.deps.now(), size
		return w.deps.pinVersion(ctx, r, v)
	}
	return v, w.deps.unpinVersions(ctx, []version{v})
}

// progressOf reports whether a version is complete. An error says why it cannot complete.
func (w *worker) progressOf(ctx context.Context, r *record, v version, have copies.Summary) (size uint64, complete bool, err error) {
	if size, complete, err = assess(have, v.claim); complete || err != nil {
		return size, complete, err
	}
	if w.fetch.cid == v.Cid && w.fetch.bytes < size {
		_, _ = w.deps.update(ctx, r.namespace, r.name, func(r *record) { r.extendGrace(w.deps.now()) }) // repeated with further progress
	}
	if w.fetch.cid != v.Cid || w.fetch.bytes < size {
		w.fetch = fetchProgress{cid: v.Cid, bytes: size, at: time.Now()}
	}
	if time.Since(w.fetch.at) >= stallTime {
		return size, false, fmt.Errorf("%s has been stuck at %s; check that the publisher of %s is online, and see 'cluster-ctl status %[1]s'",
			v.Cid, api.Bytes(w.fetch.bytes), r.name)
	}
	return size, false, nil
}

// assess returns the most bytes that a holder has of a claim, and whether the claim has its minimum of
// replicas and has been charged to its namespace. An error says why it has failed.
func assess(have copies.Summary, claim api.Claim) (size uint64, complete bool, err error) {
	size, status, limit := have.Bytes, have.Service(), claim.Options.MaxSize
	switch {
	case limit > 0 && size > uint64(limit): // also if another claim on the CID let the fetch go on
		return size, false, api.Errorf(api.CodeTooLarge, "%s is larger than max-size %s; add the follow again with a higher limit", claim.ID.Cid, limit)
	case status == api.ServiceFailed:
		return size, false, fmt.Errorf("cannot fetch %s: %s", claim.ID.Cid, have.Problem())
	}
	return size, isUsable(have) && !claim.Pending, nil
}

// isUsable reports whether a version may become the current one. That needs only its minimum, so that a slow holder
// delays no site: the version that it replaces stays until the new one has as many copies.
func isUsable(have copies.Summary) bool {
	return have.Service() == api.ServicePinned ||
		have.MinimumReached() && (!have.Pin.IsEverywhere() || have.Complete+have.Unreachable == have.Total())
}

// syncPinset lets the handler apply a published pinset, and stores its result.
func (w *worker) syncPinset(ctx context.Context, r *record) (poll bool, err error) {
	if w.deps.Pinsets == nil {
		return false, errNoPinsets()
	}
	synced, failure := w.deps.Pinsets.Sync(ctx, r.describe(nil, r.health()), r.Synced.State)
	if failure != nil && synced == (Synced{}) {
		return false, failure
	}
	_, err = w.deps.update(ctx, r.namespace, r.name, func(r *record) {
		if r.Synced = synced; !synced.Complete {
			r.SyncedAt = time.Time{}
		} else if r.SyncedAt.IsZero() {
			r.SyncedAt = w.deps.now()
		}
	})
	if failure != nil {
		return false, failure
	}
	if err == nil && synced.Complete {
		err = w.checkCopies(ctx, r)
	}
	return !synced.Complete, err
}

func errNoPinsets() error {
	return api.Errorf(api.CodeUnsupported, "the leader cannot follow published pinsets")
}

// remove unpins what a follow has pinned, and then removes its record.
func (w *worker) remove(ctx context.Context, r *record) error {
	versions, err := w.deps.versions(ctx, r)
	if err == nil {
		err = w.deps.unpinVersions(ctx, versions)
	}
	if err == nil && r.Pinset && w.deps.Pinsets != nil {
		err = w.deps.Pinsets.Remove(ctx, r.describe(nil, r.health()), r.Synced.State)
	}
	if err != nil {
		return err
	}
	return w.deps.removeRecord(ctx, r.namespace, r.name)
}
