package sharding

import (
	"cmp"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
)

// MinSize returns the smallest shard size that a caller may choose.
func MinSize(by api.Caller) uint64 {
	if by.In() == api.DefaultNamespace || by.May(api.ScopeAdmin) {
		return api.MinShardSize
	}
	return claims.MinTenantShardSize
}

// CheckSize refuses a shard size that the caller may not choose.
func CheckSize(by api.Caller, options api.PinOptions) error {
	if options.InShards() && options.ShardLimit() < MinSize(by) {
		return api.Errorf(api.CodeForbidden, "only administrators can choose a shard-size below %s", api.Bytes(MinSize(by)))
	}
	return nil
}

// Decides reports whether a pin gets the form that a caller asks for. set has the caller's claims in that form.
func Decides(by api.Caller, set claims.Set, form api.Form) bool {
	if !set.RecordsForms { // the other namespaces could not get their form back
		return by.May(api.ScopeAdmin) || !slices.ContainsFunc(set.Claims, func(claim api.Claim) bool { return trash.Owner(claim.Namespace) != by.In() })
	}
	if code := form.Code(); code != "" && slices.ContainsFunc(set.Claims, func(claim api.Claim) bool {
		return claim.Options.Mode.MaxDepth() > 0 && claim.Options.ReplicationFactorMin > code.Copies() // see promise.Derive
	}) {
		return false
	}
	hasSay := by.May(api.ScopeAdmin) || set.FormOf(by.In()) != ""
	return !set.Shared(by.In()) || hasSay && cmp.Or(set.Wanted().Form, form) == form
}
