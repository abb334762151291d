package held

import (
	"cmp"
	"context"
	"iter"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
)

// TargetPrefix begins the pin name with which an IPNS name keeps a target. Its label follows.
const TargetPrefix = "name "

// maxEntries is how many of the newest entries of a trash SharedEntries reads.
const maxEntries = 10_000

// Pinset reads this peer's replica.
type Pinset interface {
	NewestClaims(context.Context, api.PinFilter) iter.Seq2[api.Claim, error]
	ReplacedClaims() iter.Seq2[api.Claim, error]
}

// IsEarlierTarget reports whether a claim keeps its content only for IPNS records that may still be cached.
func IsEarlierTarget(claim api.Claim) bool {
	return claim.ID.IsName() && !claim.Options.ExpireAt.IsZero()
}

// EarlierTargets returns those of a namespace, beginning with the one that expires last.
func EarlierTargets(ctx context.Context, pinset Pinset, namespace string) (targets []api.Claim, _ error) {
	for claim, err := range pinset.NewestClaims(ctx, api.PinFilter{Namespace: namespace, NamePrefix: TargetPrefix}) {
		if err != nil {
			return nil, err
		}
		if IsEarlierTarget(claim) {
			targets = append(targets, claim)
		}
	}
	slices.SortFunc(targets, func(a, b api.Claim) int {
		return cmp.Or(b.Options.ExpireAt.Compare(a.Options.ExpireAt), b.Created.Compare(a.Created))
	})
	return targets, nil
}

// SharedEntries counts the entries of a namespace's trash that stand beside the pin which left them, or are retired versions.
func SharedEntries(ctx context.Context, pinset Pinset, namespace api.Namespace) (count uint64, _ error) {
	if namespace.Trash.Pins == 0 {
		return 0, nil
	}
	for entry, err := range pinset.NewestClaims(ctx, api.PinFilter{Namespace: trash.Of(namespace.Name), Limit: maxEntries}) {
		if err != nil {
			return 0, err
		}
		if entry.Exempt > 0 || trash.IsRetired(entry) {
			count++
		}
	}
	return count, nil
}

// WaitingVersions counts those that stay until their successor has enough copies. They cannot be evicted, so at most
// another max-pins of them are left out of that limit.
func WaitingVersions(pinset Pinset, namespace api.Namespace) (count uint64, _ error) {
	for claim, err := range pinset.ReplacedClaims() {
		if err != nil {
			return 0, err
		}
		if claim.Namespace == namespace.Name && claim.Fallback {
			count++
		}
	}
	return min(count, namespace.Quota.MaxPins), nil
}

// FitsPin reports whether the leader can make room for another pin in a namespace, given how many pins and entries
// of its trash the caller counts. It is for checks that precede a write, and reads claims only at max-pins.
func FitsPin(ctx context.Context, pinset Pinset, namespace api.Namespace, used uint64) (bool, error) {
	limit := namespace.Quota.MaxPins
	if limit == 0 || used < limit {
		return true, nil
	}
	targets, err := EarlierTargets(ctx, pinset, namespace.Name)
	if err != nil {
		return false, err
	}
	waiting, err := WaitingVersions(pinset, namespace)
	if err != nil {
		return false, err
	}
	shared, err := SharedEntries(ctx, pinset, namespace)
	return used < limit+uint64(len(targets))+waiting+shared, err
}
