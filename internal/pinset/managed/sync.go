package managed

import (
	"crypto/sha256"
	"encoding/hex"

	"github.com/holdfast-ipfs/holdfast/api"
)

// SyncNameKey is the metadata key of the name to which a claim of a sync belongs.
const SyncNameKey = "holdfast-sync"

// SyncHeldBackKey is the metadata key with which a client marks a version that it stored despite a doubt. Peers
// reserve the keys that begin with SyncNameKey.
const SyncHeldBackKey = "holdfast-held-back"

// SyncVersionKey returns the key of the claims on the versions of a name. It has the form of a pin request's key, so
// that a version goes to the trash and can be unpinned alone.
func SyncVersionKey(name string) string {
	sum := sha256.Sum256([]byte(SyncNameKey + "/" + name))
	return hex.EncodeToString(sum[:8])
}

// IsSyncVersion reports whether a claim is a version that a sync may retire.
func IsSyncVersion(claim api.Claim) bool {
	return claim.Trashed == nil && claim.ID.Key == SyncVersionKey(claim.Options.Metadata[SyncNameKey])
}
