package reduction

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/promise"
)

// Permitted reports whether a caller may make a pin keep less.
func Permitted(by api.Caller, force, protected bool) bool {
	return by.May(api.ScopeUnpin) && (force || !protected)
}

// Admit applies the rule to next, the complete options that are to replace those of current. If the caller may not
// lower the replication, next gets that of current. An earlier expiry or a smaller depth is refused instead.
func Admit(by api.Caller, force bool, current api.Pin, next *api.PinOptions) error {
	if current.Revision == 0 {
		return nil
	}
	if !Permitted(by, force, current.Protect) {
		switch earlier := EarlierExpiry(next, &current.PinOptions); {
		case earlier && current.Protect:
			return protectedExpiryError(current)
		case earlier:
			return api.Errorf(api.CodeForbidden, "%s is already pinned for longer; setting an earlier expiry needs the 'unpin' scope", current.Cid)
		}
		KeepCopies(next, &current.PinOptions)
	}
	if !next.Mode.Covers(current.Mode) && !Permitted(by, force, true) { // every pin's depth is protected
		return api.Errorf(api.CodeInvalid, "%s is pinned in mode %s, and %s keeps fewer blocks; "+
			"unpin it first, or use 'cluster-ctl pin add --force', or force=true in the REST API", current.Cid, current.Mode, next.Mode)
	}
	return nil
}

// AdmitRemoval applies the rule to an unpin. Each API checks the scope, because a replacement unpins too.
func AdmitRemoval(id api.Cid, force, protected bool) error {
	if protected && !force {
		return api.Errorf(api.CodeProtected, "%s is protected; to unpin it anyway use 'cluster-ctl pin rm --force', or force=true in the REST API", id)
	}
	return nil
}

// AdmitCode applies the rule to an erasure code for own, the recursive claims of one namespace on a CID.
func AdmitCode(by api.Caller, force bool, own []api.Claim, code api.Erasure) error {
	everywhere := slices.ContainsFunc(own, func(claim api.Claim) bool { return claim.Options.ReplicationFactorMin == api.Everywhere })
	switch {
	case !everywhere && code.Copies() >= promise.Derive(own).Copies, Permitted(by, force, Protects(own)):
		return nil
	case !by.May(api.ScopeUnpin):
		return api.Errorf(api.CodeForbidden, "erasure code %s is less safe than what %s has; that needs the 'unpin' scope", code, own[0].ID.Cid)
	}
	return api.Errorf(api.CodeProtected, "%s is protected, and erasure code %s is less safe than what it has; "+
		"use more parity shards, or 'cluster-ctl pin add --force --erasure %s'", own[0].ID.Cid, code, code)
}

// Protects reports whether one of claims is protected. The entries of a trash are not.
func Protects(claims []api.Claim) bool {
	return slices.ContainsFunc(claims, func(claim api.Claim) bool { return claim.Options.Protect && claim.Trashed == nil })
}

func protectedExpiryError(current api.Pin) error {
	stays := "indefinitely"
	if !current.ExpireAt.IsZero() {
		stays = "until " + current.ExpireAt.Format(time.RFC3339)
	}
	return api.Errorf(api.CodeProtected, "%s is protected and pinned %s; "+
		"to set an earlier expiry anyway use 'cluster-ctl pin add --force', or force=true in the REST API", current.Cid, stays)
}

// EarlierExpiry reports whether next expires before old.
func EarlierExpiry(next, old *api.PinOptions) bool {
	return !next.ExpireAt.IsZero() && (old.ExpireAt.IsZero() || next.ExpireAt.Before(old.ExpireAt))
}

// FewerCopies reports whether next sets a replication factor that is lower than that of old.
func FewerCopies(next, old *api.PinOptions) bool {
	lower := func(next, old int) bool { return next > 0 && (next < old || old == api.Everywhere) }
	return lower(next.ReplicationFactorMin, old.ReplicationFactorMin) || lower(next.ReplicationFactorMax, old.ReplicationFactorMax)
}

// KeepCopies raises the replication factors of next to those of old.
func KeepCopies(next, old *api.PinOptions) {
	lo, hi := &next.ReplicationFactorMin, &next.ReplicationFactorMax
	if min(*lo, *hi, old.ReplicationFactorMin) == api.Everywhere {
		*lo, *hi = api.Everywhere, api.Everywhere
		return
	}
	*lo = max(*lo, old.ReplicationFactorMin)
	*hi = max(*hi, old.ReplicationFactorMax, *lo)
}

// Warning tells a caller why the claim id keeps the replication factors of kept.
func Warning(by api.Caller, id api.ClaimID, kept *api.PinOptions) string {
	cause := "it is protected; 'cluster-ctl pin add --force' lowers them"
	switch {
	case !by.May(api.ScopeUnpin):
		cause = "fewer copies need the scope unpin"
	case id.Key != "":
		cause = "it is protected; to lower them, first use 'cluster-ctl pin rm --force " + id.String() + "'"
	}
	return fmt.Sprintf("%s keeps at least the replication factors %d and %d, because %s.",
		id.Cid, kept.ReplicationFactorMin, kept.ReplicationFactorMax, cause)
}
