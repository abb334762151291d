package claims

import "github.com/holdfast-ipfs/holdfast/api"

// MaxBlockBytes is the size of the largest block that peers exchange, and so of a direct pin.
const MaxBlockBytes = 2 << 20

// maxSize returns the max-size of a pin in the given mode: the largest size that a claim accepts, or 0
// if one accepts any.
func (s Set) maxSize(claims []api.Claim, mode api.PinMode) (largest api.Bytes) {
	for _, claim := range claims {
		if s.ShallowCopies && !claim.Options.Mode.Covers(mode) {
			continue
		}
		limit := acceptedSize(claim)
		if claim.Options.Mode == api.ModeDirect && mode != api.ModeDirect {
			limit = MaxBlockBytes // a direct claim must not let a recursive one fetch without limit
		}
		if limit == 0 {
			return 0
		}
		largest = max(largest, limit)
	}
	return largest
}

// acceptedSize returns the largest size that a claim's max-size and quota allow, or 0 for any.
func acceptedSize(claim api.Claim) api.Bytes {
	own, quota := claim.Options.MaxSize, api.Bytes(claim.Limit)
	switch {
	case !claim.Pending && claim.Bytes > uint64(own): // it is stored and counted in the quota, so repair must be able to copy it
		return 0
	case !claim.Pending || quota == 0:
		return own
	case own == 0:
		return quota
	}
	return min(own, quota)
}

// Accepts reports whether a pending claim's max-size and quota allow a size.
func Accepts(claim api.Claim, bytes uint64) bool {
	limit := acceptedSize(claim)
	return limit == 0 || api.Bytes(bytes) <= limit
}

// Allowance returns the largest size in bytes that a claim may have within its namespace's quota,
// given the bytes already counted for it. limited is false if the namespace has no byte quota.
func Allowance(namespace api.Namespace, charged uint64) (bytes uint64, limited bool) {
	others := namespace.Usage.Bytes - min(namespace.Usage.Bytes, charged)
	return namespace.Quota.MaxBytes - min(namespace.Quota.MaxBytes, others), namespace.Quota.MaxBytes > 0
}

// Limit returns how many bytes a claim of unknown size may fetch within its namespace's quota. It
// is at least 1 under a quota, because 0 means no limit.
func Limit(namespace api.Namespace, charged uint64) uint64 {
	if bytes, limited := Allowance(namespace, charged); limited {
		return max(bytes, 1)
	}
	return 0
}

// Completed returns claim with its final size set, no longer pending and without a fetch limit.
func Completed(claim api.Claim, bytes uint64) api.Claim {
	claim.Pending, claim.Bytes, claim.Limit = false, bytes, 0
	return claim
}

// CapReplication lowers the replication factors of options to the quota's maximum.
func CapReplication(options *api.PinOptions, quota api.Quota) {
	for _, factor := range []*int{&options.ReplicationFactorMin, &options.ReplicationFactorMax} {
		if ExceedsReplication(*factor, quota) {
			*factor = int(quota.MaxReplication)
		}
	}
}

// ExceedsReplication reports whether the quota forbids a replication factor.
func ExceedsReplication(factor int, quota api.Quota) bool {
	return quota.MaxReplication > 0 && (factor == api.Everywhere || int64(factor) > int64(quota.MaxReplication))
}
