package replace

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Pinset reads this peer's replica of the pinset.
type Pinset interface {
	Get(cid.Cid) (api.Pin, bool, error)
	ClaimsOf(namespace string, c cid.Cid) ([]api.Claim, error)
}

// quotaWait is how long RetireClaims waits for a removal, so that the old versions leave the quota to the next one.
const quotaWait = time.Second

// RetireClaims retires an application's earlier versions, even protected ones. They have the namespace and key of
// next, and are ordered newest first. Each waits for the one after it, so that intermediate ones can be skipped.
// If postponed is set, the caller must call again once next has more copies.
func RetireClaims(ctx context.Context, cluster Cluster, pinset Pinset, old []api.Claim, next api.Claim) (postponed bool, _ error) {
	lookup := claimLookup(pinset, next.Namespace, next.ID.Key)
	var recorded []api.Cid
	chain := slices.DeleteFunc(slices.Clone(old), func(claim api.Claim) bool { return claim.ReplacedBy.Defined() })
	chain = slices.Insert(chain, 0, next)
	var kept api.Cid // the oldest version that stays
	for i, claim := range slices.Backward(chain[1:]) {
		outcome, err := retireClaim(ctx, cluster, lookup, claim.ID, chain[i].ID.Cid, kept)
		if err == nil && outcome == Postponed && !kept.Defined() {
			kept = claim.ID.Cid
		}
		switch {
		case err != nil && !errors.Is(err, api.ErrNotFound) && !errors.Is(err, api.ErrConflict):
			return true, fmt.Errorf("cannot unpin %s: %w", claim.ID.Cid, err)
		case outcome == Postponed:
			postponed = true
		case outcome == Recorded:
			recorded = append(recorded, claim.ID.Cid)
		}
	}
	AwaitRemoval(ctx, lookup, quotaWait, recorded...)
	return postponed, nil
}

func retireClaim(ctx context.Context, cluster Cluster, lookup Lookup, old api.ClaimID, next, kept api.Cid) (_ Outcome, err error) {
	r := Request{Claim: &old.Key, Force: true, series: true}
	if r.Old, err = lookup(ctx, old.Cid); err != nil {
		return Postponed, err
	}
	if r.Next, err = lookup(ctx, next); err != nil {
		return Postponed, err
	}
	if kept.Defined() {
		if r.kept, err = lookup(ctx, kept); err != nil {
			return Postponed, err
		}
	}
	return Retire(ctx, cluster, r)
}

// claimLookup reads pins with the options of the claims that have one namespace and key.
func claimLookup(pinset Pinset, namespace, key string) Lookup {
	return func(_ context.Context, c api.Cid) (api.Pin, error) {
		pin, _, err := pinset.Get(c.Cid) // before the claims, so that the revision is not newer than they are
		if err != nil {
			return api.Pin{}, err
		}
		claims, err := pinset.ClaimsOf(namespace, c.Cid)
		if err != nil {
			return api.Pin{}, err
		}
		for _, claim := range claims {
			if claim.ID.Key == key {
				pin.Cid, pin.PinOptions = c, claim.Options
				return pin, nil
			}
		}
		return api.Pin{}, api.ErrNotFound
	}
}
