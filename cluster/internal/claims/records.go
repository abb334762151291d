package claims

import (
	"crypto/sha256"
	"encoding/hex"

	"github.com/holdfast-ipfs/holdfast/api"
)

// RecordKey returns the key of the claim that an upload makes if its namespace has the CID under another name. It has
// the form of a Pinning Service API request's key, so the claim is listed, removed and trashed like one.
func RecordKey(name string) string {
	sum := sha256.Sum256([]byte("upload/" + name))
	return hex.EncodeToString(sum[:8])
}

// IsFurtherRecord reports whether a claim has the RecordKey of its name.
func IsFurtherRecord(claim api.Claim) bool {
	return claim.ID.IsRequest() && claim.ID.Key == RecordKey(claim.Options.Name)
}
