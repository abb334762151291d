package layout

import (
	"bytes"

	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// NameChargeSince is the command version from which the claims of IPNS names are charged by NameExcess.
const NameChargeSince = 13

// TrashPaysSince is the command version from which an entry of a trash also pays for the target of its owner's names.
const TrashPaysSince = 18

// FollowChargeSince is the command version from which the versions of follows are charged like the targets of names.
const FollowChargeSince = 18

// IsNameKey repeats api.ClaimID.IsName, so that a change there cannot alter the effect of old log entries.
func IsNameKey(key []byte) bool { return len(key) == 28 && bytes.HasPrefix(key, []byte("name")) }

// IsTargetKey reports whether the claims with a key are charged by NameExcess: those with which an owned or a
// followed name keeps a target. Users cannot choose such a key.
func IsTargetKey(key []byte, version uint32) bool {
	return version >= NameChargeSince && IsNameKey(key) ||
		version >= FollowChargeSince && len(key) == 26 && bytes.HasPrefix(key, []byte("follow"))
}

// IsTarget is IsTargetKey for a claim, which may be nil. An entry of a trash is charged in full, whatever its key.
func IsTarget(claim *statepb.Claim, version uint32) bool {
	return IsTargetKey(claim.GetKey(), version) && !InTrash(claim)
}

// A stored claim has in Bytes only what it is charged, so the state machine of every release counts the same. The
// rest of its size is in Limit, which has no other use once the claim is complete. The tag tells that from the
// limit that the claim had while it was pending.
const (
	exemptTag = 0xa5 << 56
	maxExempt = 1<<56 - 1
)

// Exempt returns the part of a claim's size that is not in its Bytes.
func Exempt(claim *statepb.Claim) uint64 {
	if claim.Pending || claim.Limit&^maxExempt != exemptTag {
		return 0
	}
	return claim.Limit & maxExempt
}

// OwnCharge returns the bytes that a claim, which may be nil, adds to its namespace whatever other claims there are.
func OwnCharge(claim *statepb.Claim, version uint32) uint64 {
	if IsTarget(claim, version) {
		return 0
	}
	return claim.GetBytes()
}

// NameExcess returns what a namespace is charged for one CID besides the OwnCharge of its claims: the size of
// the target of its names and follows, as far as its other claims and its trash do not pay for that.
// claims are on that CID.
func NameExcess(claims []*statepb.Claim, namespace string, version uint32) (excess uint64) {
	if version < NameChargeSince {
		return 0
	}
	for _, claim := range claims {
		if IsTarget(claim, version) && string(claim.Namespace) == namespace {
			excess = max(excess, claim.Bytes)
		}
	}
	for _, claim := range claims {
		if excess > 0 && PayerOf(claim) == namespace && (version >= TrashPaysSince || !InTrash(claim)) {
			excess -= min(excess, OwnCharge(claim, version))
		}
	}
	return excess
}

// PayerOf returns the namespace that is charged for a claim: its own, or the owner of the trash that it is in.
func PayerOf(claim *statepb.Claim) string { return trash.Owner(string(claim.Namespace)) }

// Charge returns what a namespace, with its trash, is charged for the CID that claims are on.
func Charge(claims []*statepb.Claim, namespace string, version uint32) uint64 {
	total := NameExcess(claims, namespace, version)
	for _, claim := range claims {
		if PayerOf(claim) == namespace {
			total += OwnCharge(claim, version)
		}
	}
	return total
}
