package mirror

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/apps/pinindex"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// retention is the stored state of the entries that stay pinned after an index has dropped them.
type retention struct {
	// Held means that some claims may belong to neither Applied nor Next.
	Held bool `json:"held,omitempty"`
	// Since is the creation time of the oldest new entry. An entry is new until it is found with all its copies
	// when others are unpinned, because a publisher may add a version in one index and drop the old one in a later one.
	Since time.Time `json:"since,omitzero"`
	// Lacking is an entry of Applied that had too few copies. Asking about it first saves a pass over all claims.
	Lacking api.Cid `json:"lacking,omitzero"`
}

// holdAll returns the retention under which any claim may be a dropped entry, and all others count as new.
func holdAll() retention { return retention{Held: true, Since: time.Unix(0, 0).UTC()} }

// maxLackingBytes keeps a long CID out of the stored state.
const maxLackingBytes = 48

// droppedSet is the entries that may be pinned and that an update does not select. There can be millions, so each
// use lists them again.
type droppedSet struct {
	has func(cid.Cid) bool
	// each passes them to flush, in batches. It never passes a selected entry.
	each func(flush func([]cid.Cid) error) error
}

// droppedEntries finds the dropped entries among the changes of the update or, if some are held, among all claims.
func (u update) droppedEntries(ctx context.Context, held bool) (droppedSet, error) {
	set := newFingerprints()
	collect := func(entries []pinindex.Entry) error {
		for _, e := range entries {
			set.add(set.of(e.Cid))
		}
		return nil
	}
	if held {
		unselected := func(c cid.Cid) bool { return !set.has(c) }
		each := func(flush func([]cid.Cid) error) error { return u.entries.each(ctx, unselected, flush) }
		return droppedSet{unselected, each}, update{run: u.run, to: u.to}.each(ctx, added, collect)
	}
	each := func(flush func([]cid.Cid) error) error {
		return u.each(ctx, dropped, func(entries []pinindex.Entry) error {
			cids := make([]cid.Cid, len(entries))
			for i, e := range entries {
				cids[i] = e.Cid
			}
			return flush(cids)
		})
	}
	return droppedSet{set.has, each}, u.each(ctx, dropped, collect)
}

// release unpins the dropped entries if the new ones may replace them (INV-REPLACE). Otherwise it returns a new
// entry that has too few copies.
func (u update) release(ctx context.Context) (lacking api.Claim, _ error) {
	old, err := u.droppedEntries(ctx, u.Held)
	if err != nil {
		return lacking, err
	}
	counts, err := u.distinctCopies(ctx, old)
	if err != nil {
		return lacking, err
	}
	since := u.Since
	if len(counts) > 0 {
		if lacking, since, err = u.compareCopies(ctx, old, counts); err != nil || lacking.ID.Defined() {
			return lacking, err
		}
		err = old.each(func(cids []cid.Cid) error { return concurrently(ctx, cids, u.entries.remove) })
	}
	if err == nil {
		u.retention = retention{Since: since}
	}
	return lacking, err
}

// hold leaves the dropped entries to later checks.
func (r *run) hold(lacking api.Cid) {
	if !r.Held {
		r.Logger.Info("dropped entries of a followed pinset stay pinned until a new entry has as many copies",
			"namespace", r.follow.Namespace, "name", r.follow.Name, "cid", lacking)
	}
	if r.Held, r.Lacking = true, lacking; lacking.ByteLen() > maxLackingBytes {
		r.Lacking = api.Cid{}
	}
}

// holdForgotten holds the dropped entries that a leader of an earlier release, which stores no retention, has left.
// It is not known which entries they wait for, so all count as new.
func (u update) holdForgotten(ctx context.Context) error {
	if u.Held {
		return nil
	}
	old, err := u.droppedEntries(ctx, true)
	if err != nil {
		return err
	}
	return old.each(func([]cid.Cid) error {
		u.retention = holdAll()
		return nil
	})
}

// finish releases or holds the dropped entries. Unless the update is superseded, it is not done while they wait
// for an entry that it has added itself.
func (u update) finish(ctx context.Context, superseded bool) (done bool, _ error) {
	var first time.Time
	if err := u.eachClaim(ctx, added, func(claim api.Claim, _ bool) { first = earlier(first, claim.Created) }); err != nil {
		return false, err
	}
	u.Since = earlier(u.Since, first)
	lacking, err := u.release(ctx)
	if err != nil || !lacking.ID.Defined() {
		return err == nil, err
	}
	if own := !first.IsZero() && !lacking.Created.Before(first); own && !superseded && !u.Held {
		return false, nil
	}
	u.hold(lacking.ID.Cid)
	return true, nil
}

// earlier returns the earlier of two times, ignoring a zero one.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// releaseHeld tries again to unpin the entries that finished updates have dropped.
func (r *run) releaseHeld(ctx context.Context) error {
	if !r.Held {
		return nil
	}
	if r.Lacking.Defined() {
		waiting := false
		err := r.eachSummary(ctx, []cid.Cid{r.Lacking.Cid}, func(_ api.Claim, s copies.Summary) { waiting = !s.MinimumReached() })
		if err != nil || waiting {
			return err
		}
	}
	from, to, err := r.open(ctx, r.Applied, r.Applied)
	if err == nil {
		_, err = update{r, from, to}.finish(ctx, false)
	}
	return err
}

// makeRoom unpins dropped entries until the rest cost at most room, and the quota allows the pins that the update
// adds. Those with the fewest copies go first, and among them the oldest.
func (u update) makeRoom(ctx context.Context, room uint64) error {
	old, err := u.droppedEntries(ctx, u.Held)
	if err != nil {
		return err
	}
	count, cost, err := u.costOf(old)
	if err != nil || count == 0 {
		return err
	}
	namespace, _ := u.Pinset.Namespace(u.follow.Namespace)
	if namespace.Quota.MaxBytes > 0 && u.from.Index.Root != u.to.Index.Root { // both indexes are charged meanwhile
		room = remainder(room, u.from.Index.Totals().IndexBytes+indexClaimBytes)
	}
	pins := namespace.Usage.Pins
	err = u.eachClaim(ctx, added, func(_ api.Claim, exists bool) {
		if !exists {
			pins++
		}
	})
	tooMany := func() bool { return cost > room || namespace.Quota.MaxPins > 0 && pins > namespace.Quota.MaxPins }
	if err != nil || !tooMany() {
		return err
	}
	type candidate struct {
		hash, cost uint64
		complete   int
		created    int64
	}
	candidates, leaving := make([]candidate, 0, count), newFingerprints()
	err = old.each(func(cids []cid.Cid) error {
		return u.eachSummary(ctx, cids, func(claim api.Claim, s copies.Summary) {
			candidates = append(candidates, candidate{leaving.of(claim.ID.Cid.Cid), entryCost(claim), s.Complete, claim.Created.UnixMicro()})
		})
	})
	if err != nil {
		return err
	}
	slices.SortFunc(candidates, func(a, b candidate) int { return cmp.Or(a.complete-b.complete, cmp.Compare(a.created, b.created)) })
	for _, one := range candidates {
		if tooMany() {
			leaving.add(one.hash)
			cost, pins = remainder(cost, one.cost), remainder(pins, 1)
		}
	}
	return old.each(func(cids []cid.Cid) error {
		return concurrently(ctx, slices.DeleteFunc(cids, func(c cid.Cid) bool { return !leaving.has(c) }), u.entries.remove)
	})
}

// costOf returns how many of old are pinned, and what they take of the budget.
func (r *run) costOf(old droppedSet) (count int, cost uint64, err error) {
	err = old.each(func(cids []cid.Cid) error {
		for _, c := range cids {
			if claim, exists, err := r.entries.get(c); err != nil {
				return err
			} else if exists {
				count, cost = count+1, cost+entryCost(claim)
			}
		}
		return nil
	})
	return count, cost, err
}

func entryCost(claim api.Claim) uint64 { return publishedSize(claim) + pinindex.EntryOverhead }
