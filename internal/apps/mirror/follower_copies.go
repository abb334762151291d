package mirror

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// distinctCopies asks the holders about old, and returns one summary for each number of copies.
func (r *run) distinctCopies(ctx context.Context, old droppedSet) ([]copies.Summary, error) {
	type count struct{ complete, possible, working int }
	distinct := map[count]copies.Summary{}
	err := old.each(func(cids []cid.Cid) error {
		return r.eachSummary(ctx, cids, func(_ api.Claim, s copies.Summary) {
			distinct[count{s.Complete, s.Possible(), s.Fetching + s.Waiting}] = s
		})
	})
	return slices.Collect(maps.Values(distinct)), err
}

// compareCopies asks the holders whether every new entry may replace every one of old, and returns one that may not.
// If there is none, since is the next value of retention.Since. An index does not say which entry succeeds which, so
// there is no pair that the leader's loop could be given.
func (r *run) compareCopies(ctx context.Context, old droppedSet, distinct []copies.Summary) (lacking api.Claim, since time.Time, err error) {
	if r.Since.IsZero() {
		return lacking, since, nil
	}
	compare := func(claim api.Claim, next copies.Summary) {
		for _, s := range distinct {
			if !mayReplace(next, s) && claim.Created.After(lacking.Created) {
				lacking = claim
			}
		}
		if next.Failed > 0 || !mayReplace(next, next) { // some holder has yet to complete it
			since = earlier(since, claim.Created)
		}
	}
	queries := batches[cid.Cid]{flush: func(cids []cid.Cid) error { return r.eachSummary(ctx, cids, compare) }}
	for claim, err := range r.entries.all(ctx) {
		if err == nil && claim.Created.Before(r.Since) {
			break
		}
		if err == nil && !old.has(claim.ID.Cid.Cid) {
			err = queries.add(claim.ID.Cid.Cid)
		}
		if err != nil || lacking.ID.Defined() {
			return lacking, since, err
		}
	}
	err = queries.finish()
	return lacking, since, err
}

func mayReplace(next, old copies.Summary) bool {
	return next.MayReplace(old) || next.MatchesEverywhere(old)
}

// eachSummary asks for the copies of those of cids that the follow has pinned.
func (r *run) eachSummary(ctx context.Context, cids []cid.Cid, visit func(api.Claim, copies.Summary)) error {
	for batch := range slices.Chunk(cids, statusBatch) {
		query := api.StatusQuery{Pins: api.PinFilter{Namespace: r.follow.Namespace}, OmitRemote: true}
		for _, c := range batch {
			query.Cids = append(query.Cids, api.NewCid(c))
		}
		for info, err := range r.Cluster.StatusAll(ctx, query) {
			if err != nil {
				return err
			}
			if claim, exists, err := r.entries.get(info.Cid.Cid); err != nil {
				return err
			} else if exists {
				visit(claim, copies.Of(api.Pin{Cid: info.Cid, PinOptions: claim.Options, Allocations: info.Allocations}, info))
			}
		}
	}
	return ctx.Err()
}
