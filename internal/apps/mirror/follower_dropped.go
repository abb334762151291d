package mirror

import (
	"cmp"
	"context"
	"maps"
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

// maxLackingBytes keeps a long CID out of the stored state.
const maxLackingBytes = 48

// entrySet is a set of entries that the follow has pinned.
type entrySet map[cid.Cid]bool

// droppedEntries returns the pinned entries that the update does not select.
func (u update) droppedEntries(ctx context.Context) (entrySet, error) {
	old := entrySet{}
	if !u.Held {
		return old, u.eachClaim(ctx, dropped, func(claim api.Claim, exists bool) {
			if exists {
				old[claim.ID.Cid.Cid] = true
			}
		})
	}
	for claim, err := range u.entries.all(ctx) {
		if err != nil {
			return nil, err
		}
		old[claim.ID.Cid.Cid] = true
	}
	_, _, err := pinindex.Diff(ctx, u.read, u.follow.ID, pinindex.Selection{}, u.to, func(change pinindex.Change) error {
		delete(old, change.New.Cid)
		return nil
	})
	return old, err
}

// release unpins the dropped entries if the new ones may replace them (INV-REPLACE). Otherwise it returns a new
// entry that has too few copies.
func (u update) release(ctx context.Context) (lacking api.Claim, _ error) {
	old, err := u.droppedEntries(ctx)
	if err != nil {
		return lacking, err
	}
	since := u.Since
	if len(old) > 0 {
		if lacking, since, err = u.compareCopies(ctx, old); err != nil || lacking.ID.Defined() {
			return lacking, err
		}
	}
	if err = concurrently(ctx, slices.Collect(maps.Keys(old)), u.entries.remove); err == nil {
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
	old, err := u.droppedEntries(ctx)
	if err != nil || len(old) == 0 {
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
	if err != nil {
		return err
	}
	type candidate struct {
		cid      cid.Cid
		cost     uint64
		complete int
		created  time.Time
	}
	var candidates []candidate
	var cost uint64
	err = u.eachSummary(ctx, slices.Collect(maps.Keys(old)), func(claim api.Claim, s copies.Summary) {
		one := candidate{claim.ID.Cid.Cid, publishedSize(claim) + pinindex.EntryOverhead, s.Complete, claim.Created}
		candidates, cost = append(candidates, one), cost+one.cost
	})
	if err != nil {
		return err
	}
	slices.SortFunc(candidates, func(a, b candidate) int { return cmp.Or(a.complete-b.complete, a.created.Compare(b.created)) })
	var leaving []cid.Cid
	for _, one := range candidates {
		if cost > room || namespace.Quota.MaxPins > 0 && pins > namespace.Quota.MaxPins {
			leaving, cost, pins = append(leaving, one.cid), cost-one.cost, remainder(pins, 1)
		}
	}
	return concurrently(ctx, leaving, u.entries.remove)
}
