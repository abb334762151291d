package mirror

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/apps/pinindex"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// mayDrop asks the holders whether every added entry may replace every dropped one. An index does not say which
// entry succeeds which, so there is no pair that the leader's loop could be given.
func (u update) mayDrop(ctx context.Context) (bool, error) {
	type count struct{ complete, possible, working int }
	old := map[count]copies.Summary{} // one entry for each number of copies
	err := u.eachSummary(ctx, dropped, func(s copies.Summary) { old[count{s.Complete, s.Possible(), s.Fetching + s.Waiting}] = s })
	if err != nil || len(old) == 0 {
		return err == nil, err
	}
	safe := true
	err = u.eachSummary(ctx, added, func(next copies.Summary) {
		for _, s := range old {
			safe = safe && (next.MayReplace(s) || next.MatchesEverywhere(s))
		}
	})
	return safe && err == nil, err
}

// eachSummary visits the copies of those entries that pick returns and that the follow has pinned.
func (u update) eachSummary(ctx context.Context, pick func(pinindex.Change) *pinindex.Entry, visit func(copies.Summary)) error {
	return u.each(ctx, pick, func(entries []pinindex.Entry) error {
		query := api.StatusQuery{Pins: api.PinFilter{Namespace: u.follow.Namespace}, OmitRemote: true}
		for _, e := range entries {
			query.Cids = append(query.Cids, api.NewCid(e.Cid))
		}
		for info, err := range u.Cluster.StatusAll(ctx, query) {
			if err != nil {
				return err
			}
			if claim, exists, err := u.entries.get(info.Cid.Cid); err != nil {
				return err
			} else if exists {
				visit(copies.Of(api.Pin{Cid: info.Cid, PinOptions: claim.Options, Allocations: info.Allocations}, info))
			}
		}
		return ctx.Err()
	})
}
