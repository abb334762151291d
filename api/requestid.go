package api

import (
	"path"
	"strings"
)

// requestKeyLength is the number of hexadecimal digits in the key of a Pinning Service API request.
const requestKeyLength = 16

// IsRequest reports whether id names a request made through the Pinning Service API.
func (id ClaimID) IsRequest() bool {
	return len(id.Key) == requestKeyLength && strings.Trim(id.Key, "0123456789abcdef") == ""
}

// IsName reports whether id is the claim with which an owned IPNS name keeps a target.
func (id ClaimID) IsName() bool { return len(id.Key) == 28 && strings.HasPrefix(id.Key, "name") }

// RequestKey returns the key of the Pinning Service API request whose requestid text is, in any form that
// ParsePath accepts, for UnpinRequest.Claim. It returns nil for a CID or a path below one.
func RequestKey(text string) *string {
	if !strings.Contains(text, ".") { // fast path for a bare CID
		return nil
	}
	_, key, _ := strings.Cut(path.Base(path.Clean(text)), ".")
	if !(ClaimID{Key: key}).IsRequest() {
		return nil
	}
	if _, err := ParseCid(text); err != nil {
		return nil
	}
	return new(key)
}

// decodeRoot decodes a CID, or the requestid of a Pinning Service API request, which stands for its CID.
func decodeRoot(text string) (Cid, error) {
	if root, key, _ := strings.Cut(text, "."); (ClaimID{Key: key}).IsRequest() {
		text = root
	}
	return DecodeCid(text)
}
