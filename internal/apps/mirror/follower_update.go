package mirror

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/apps/pinindex"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
)

// maxFetching bounds the entries that wait to be fetched. With maxOversized, it limits what a publisher
// who understates sizes can make a follower download.
const maxFetching = 1024

// An update changes a follow's claims from one selection to another.
type update struct {
	*run
	from, to pinindex.Selection
}

// each passes the entries that pick returns for the changes to flush, in batches.
func (u update) each(ctx context.Context, pick func(pinindex.Change) *pinindex.Entry, flush func([]pinindex.Entry) error) error {
	b := batches[pinindex.Entry]{flush: flush}
	_, _, err := pinindex.Diff(ctx, u.read, u.follow.ID, u.from, u.to, func(change pinindex.Change) error {
		if e := pick(change); e != nil {
			return b.add(*e)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return b.finish()
}

// eachClaim looks up the claim on each entry that pick returns.
func (u update) eachClaim(ctx context.Context, pick func(pinindex.Change) *pinindex.Entry, visit func(_ api.Claim, exists bool)) error {
	return u.each(ctx, pick, func(entries []pinindex.Entry) error {
		for _, e := range entries {
			claim, exists, err := u.entries.get(e.Cid)
			if err != nil {
				return err
			}
			visit(claim, exists)
		}
		return nil
	})
}

func added(change pinindex.Change) *pinindex.Entry { return change.New }

func dropped(change pinindex.Change) *pinindex.Entry {
	if change.New != nil {
		return nil
	}
	return change.Old
}

// start pins the new entries, after it has made room for them if necessary.
func (u update) start(ctx context.Context) error {
	count, bytes, err := pinindex.Diff(ctx, u.read, u.follow.ID, u.from, u.to, func(pinindex.Change) error { return nil })
	if err == nil {
		err = u.makeRoom(ctx, remainder(u.to.Room, bytes+count*pinindex.EntryOverhead))
	}
	if err != nil {
		return err
	}
	u.Selected = api.FollowEntries{Published: u.to.Index.Totals().Entries, Kept: count, KeptBytes: bytes}
	// The publisher may have corrected or dropped the refused entries. Only a pass over all entries can count
	// them again, so a larger selection waits longer for it.
	soon := u.Wall().UTC().Add(time.Duration(count)*time.Millisecond - repairInterval)
	if u.Refused.Count > 0 && soon.Before(u.Repaired) {
		u.Repaired = soon
	}
	u.Refused.Oversized = 0
	return u.pinAdded(ctx)
}

func (u update) pinAdded(ctx context.Context) error {
	var mu sync.Mutex
	return u.each(ctx, added, func(entries []pinindex.Entry) error {
		if err := u.awaitFetches(ctx); err != nil {
			return err
		}
		skip := u.Refused.skipReason()
		return concurrently(ctx, entries, func(ctx context.Context, e pinindex.Entry) error {
			err := u.pin(ctx, e, skip)
			if !isRefusal(err) {
				return err
			}
			mu.Lock()
			u.Refused.add(e.Cid, e.Size, err)
			mu.Unlock()
			return u.entries.remove(ctx, e.Cid) // an earlier claim may be larger than this entry says
		})
	})
}

// pin claims an entry, limited to its published size. If skip is not nil, it is the result for a new claim.
func (u update) pin(ctx context.Context, e pinindex.Entry, skip error) error {
	options := u.follow.Options
	options.Name, options.Mode, options.MaxSize = e.Name, e.Mode, sizeLimit(e)
	if e.Mode == api.ModeDirect && u.follow.Namespace != api.DefaultNamespace {
		// A direct pin is charged for one block, but raises the replication of other namespaces' pins of its CID.
		options.ReplicationFactorMin, options.ReplicationFactorMax = 0, 0
	}
	claim, exists, err := u.entries.get(e.Cid)
	have := claim.Options
	switch {
	case err != nil || exists && have.Name == e.Name && have.Mode == e.Mode && have.MaxSize == options.MaxSize:
		return err
	case skip != nil && !exists:
		return skip
	}
	if err = u.entries.put(ctx, e.Cid, options); api.CodeOf(err) == api.CodeInvalid && e.Name != "" {
		options.Name = "" // the format allows names that a pin cannot have
		err = u.entries.put(ctx, e.Cid, options)
	}
	if isRefusal(err) && exists && have.Mode == e.Mode && have.MaxSize <= options.MaxSize {
		return nil // the existing claim keeps the content within the budget
	}
	return err
}

// eachWithStatus calls visit for the follow's entries that have one of the statuses on some peer, until
// it returns false.
func (r *run) eachWithStatus(ctx context.Context, filter api.TrackerStatus, visit func(api.Claim, api.GlobalPinInfo) bool) error {
	for info, err := range r.Cluster.StatusAll(ctx, api.StatusQuery{Filter: filter}) {
		if err != nil {
			return err
		}
		if claim, exists, err := r.entries.get(info.Cid.Cid); err != nil || exists && !visit(claim, info) {
			return err
		}
	}
	return nil
}

// fetching returns the follow's entries that are queued or being fetched, up to limit.
func (r *run) fetching(ctx context.Context, limit int) (cids []api.Cid, err error) {
	err = r.eachWithStatus(ctx, api.StatusPinQueued|api.StatusPinning, func(claim api.Claim, _ api.GlobalPinInfo) bool {
		cids = append(cids, claim.ID.Cid)
		return len(cids) < limit
	})
	return cids, err
}

// awaitFetches waits until fewer than maxFetching entries are queued or being fetched.
func (r *run) awaitFetches(ctx context.Context) error {
	fetches := r.Watcher.Subscribe(watch.Options{})
	defer fetches.Close()
	for {
		if err := r.removeOversized(ctx); err != nil {
			return err
		}
		cids, err := r.fetching(ctx, maxFetching)
		if err != nil || len(cids) < maxFetching {
			return err
		}
		fetches.Add(r.follow.Namespace, cids...)
		for watched := fetches.Len(); fetches.Len() == watched; {
			updates, err := fetches.Next(ctx)
			if err != nil {
				return err
			}
			for _, u := range updates {
				if have := u.Copies(); have.Fetching+have.Waiting == 0 {
					fetches.Remove(u.Pin.Cid)
				}
			}
		}
	}
}

// removeOversized unpins the entries whose fetch stopped at their size limit, so that GC can remove their
// blocks, and those that can never be pinned.
func (r *run) removeOversized(ctx context.Context) error {
	suspects := batches[api.Cid]{flush: func(cids []api.Cid) error { return r.removeFailed(ctx, cids) }}
	var removal error
	err := r.eachWithStatus(ctx, api.StatusPinError, func(claim api.Claim, info api.GlobalPinInfo) bool {
		if permanentFailure(claim, info) != nil {
			removal = suspects.add(info.Cid)
		}
		return removal == nil
	})
	return errors.Join(err, removal, suspects.finish())
}

// removeFailed unpins those of the entries that no peer can complete. It asks for their statuses again,
// because a filtered listing omits the holders that have a copy.
func (r *run) removeFailed(ctx context.Context, cids []api.Cid) error {
	var failed []cid.Cid
	query := api.StatusQuery{Cids: cids, Pins: api.PinFilter{Namespace: r.follow.Namespace}, OmitRemote: true}
	for info, err := range r.Cluster.StatusAll(ctx, query) {
		if err != nil {
			return err
		}
		claim, exists, err := r.entries.get(info.Cid.Cid)
		if err != nil {
			return err
		}
		if why := permanentFailure(claim, info); exists && why != nil {
			r.Refused.add(info.Cid.Cid, publishedSize(claim), why)
			failed = append(failed, info.Cid.Cid)
		}
	}
	return concurrently(ctx, failed, r.entries.remove)
}

// check reports whether the new entries are complete. It unpins those that are larger than published,
// which a size limit does not catch if the content was already there. With quick, it stops at the first
// sign that the answer is no.
func (u update) check(ctx context.Context, quick bool) (complete bool, err error) {
	if cids, err := u.fetching(ctx, 1); err != nil || len(cids) > 0 && quick && u.to.Index.Totals().Entries > statusBatch {
		return false, err
	}
	complete = true
	err = u.each(ctx, added, func(entries []pinindex.Entry) error {
		if !complete && quick {
			return nil
		}
		done, err := u.checkBatch(ctx, entries)
		complete = complete && done
		return err
	})
	return complete && err == nil, err
}

func (u update) checkBatch(ctx context.Context, entries []pinindex.Entry) (complete bool, err error) {
	limits := map[api.Cid]pinindex.Entry{}
	var cids []api.Cid
	for _, e := range entries {
		if _, exists, err := u.entries.get(e.Cid); err != nil {
			return false, err
		} else if exists {
			limits[api.NewCid(e.Cid)], cids = e, append(cids, api.NewCid(e.Cid))
		}
	}
	sizes, err := u.sizes(ctx, u.follow.Namespace, cids)
	for c, size := range sizes {
		if e := limits[c]; err == nil && api.Bytes(size) > sizeLimit(e) {
			u.Refused.add(e.Cid, e.Size, errOversized)
			err = u.entries.remove(ctx, e.Cid)
		}
	}
	return len(sizes) == len(cids), err
}
