package layout

import (
	"bytes"

	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// NameChargeSince is the command version from which the claims of IPNS names are charged by NameExcess.
const NameChargeSince = 13

// IsNameKey repeats api.ClaimID.IsName, so that a change there cannot alter the effect of old log entries.
func IsNameKey(key []byte) bool { return len(key) == 28 && bytes.HasPrefix(key, []byte("name")) }

// OwnCharge returns the bytes that a claim, which may be nil, adds to its namespace whatever other claims there are.
func OwnCharge(claim *statepb.Claim, version uint32) uint64 {
	if version >= NameChargeSince && IsNameKey(claim.GetKey()) {
		return 0
	}
	return claim.GetBytes()
}

// NameExcess returns what a namespace is charged for one CID besides the OwnCharge of its claims: the size of
// the target of its names, as far as its other claims do not pay for that. claims are on that CID.
func NameExcess(claims []*statepb.Claim, namespace []byte, version uint32) (excess uint64) {
	if version < NameChargeSince {
		return 0
	}
	for _, claim := range claims {
		if IsNameKey(claim.Key) && bytes.Equal(claim.Namespace, namespace) {
			excess = max(excess, claim.Bytes)
		}
	}
	for _, claim := range claims {
		if excess > 0 && bytes.Equal(claim.Namespace, namespace) {
			excess -= min(excess, OwnCharge(claim, version))
		}
	}
	return excess
}
