package api

import "strings"

// requestKeyLength is the number of hexadecimal digits in the key of a Pinning Service API request.
const requestKeyLength = 16

// IsRequest reports whether id names a request made through the Pinning Service API.
func (id ClaimID) IsRequest() bool {
	return len(id.Key) == requestKeyLength && strings.Trim(id.Key, "0123456789abcdef") == ""
}

// decodeRoot decodes a CID, or the requestid of a Pinning Service API request, which stands for its CID.
func decodeRoot(text string) (Cid, error) {
	if root, key, _ := strings.Cut(text, "."); (ClaimID{Key: key}).IsRequest() {
		text = root
	}
	return DecodeCid(text)
}
