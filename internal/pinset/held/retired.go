package held

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
)

// Retires reports whether a replaced claim goes to the trash of its namespace as a retired version. In a trash that is
// too large to search, nothing would bound those, so it becomes an ordinary entry.
func Retires(namespace api.Namespace, claim api.Claim) bool {
	limited := namespace.Quota.MaxBytes > 0 || namespace.Quota.MaxPins > 0
	return limited && trash.Retention(namespace) > 0 && namespace.Trash.Pins < maxEntries && managed.IsSyncVersion(claim)
}

// RetiredVersions returns those in the trash of a namespace, in the order in which they are kept. first has the version
// of each sync that was current for longest, so that many quick deploys cannot displace every good one, and then the
// newest remaining one of each. others begins with the newest.
func RetiredVersions(ctx context.Context, pinset Pinset, namespace api.Namespace) (first, others []api.Claim, _ error) {
	if namespace.Trash.Pins == 0 {
		return nil, nil, nil
	}
	var all []api.Claim
	for entry, err := range pinset.NewestClaims(ctx, api.PinFilter{Namespace: trash.Of(namespace.Name), Limit: maxEntries}) {
		if err != nil {
			return nil, nil, err
		}
		if trash.IsRetired(entry) {
			all = append(all, entry)
		}
	}
	proven, all := firstOfEachSync(all, func(a, b api.Claim) int { return cmp.Compare(lifetime(b), lifetime(a)) })
	newest, others := firstOfEachSync(all, func(a, b api.Claim) int { return b.Created.Compare(a.Created) })
	return append(proven, newest...), others, nil
}

func firstOfEachSync(entries []api.Claim, order func(a, b api.Claim) int) (first, others []api.Claim) {
	slices.SortStableFunc(entries, order)
	seen := map[string]bool{} // the key of a version names its sync
	for _, entry := range entries {
		if seen[entry.ID.Key] {
			others = append(others, entry)
		} else {
			first, seen[entry.ID.Key] = append(first, entry), true
		}
	}
	return first, others
}

func lifetime(entry api.Claim) time.Duration { return entry.Created.Sub(entry.Trashed.Created) }
