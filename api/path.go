package api

import (
	gopath "path"
	"strings"
)

// Path is a content path that must be resolved to a CID: /ipfs/CID/name…, /ipld/CID/name… or
// /ipns/NAME…. See ParsePath.
type Path string

// ParsePath parses a user's reference to content: a CID, CID/name…, a path that begins with
// /ipfs/, /ipns/ or /ipld/, or a URI such as ipfs://CID. It returns a CID if no resolution is
// needed, and a Path otherwise. Errors have code invalid.
//
// The requestid of a Pinning Service API request stands for its CID. An unpin must also use RequestKey.
//
// As in Kubo, ".", ".." and repeated slashes are cleaned, and all other characters, including
// percent signs, are literal.
func ParsePath(text string) (Cid, Path, error) {
	if !strings.ContainsAny(text, "/:") { // fast path for a bare CID
		id, err := decodeRoot(text)
		return id, "", err
	}
	full := uriToPath(text)
	if !strings.HasPrefix(full, "/") {
		full = "/ipfs/" + full
	}
	if strings.HasPrefix(full, "/ipfs/") || strings.HasPrefix(full, "/ipld/") {
		// Try the remainder as one CID first, since a base64 CID may contain slashes.
		if id, err := DecodeCid(full[len("/ipfs/"):]); err == nil {
			return id, "", nil
		}
	}
	full = gopath.Clean(full)
	parts := strings.SplitN(full[1:], "/", 3)
	space := parts[0]
	switch {
	case len(parts) < 2 || space != "ipfs" && space != "ipld" && space != "ipns":
		if id, path, err := ParsePath("/ipfs" + full); err == nil { // /CID and /CID/name
			return id, path, nil
		}
		return Cid{}, "", Errorf(CodeInvalid, "%s is neither a CID nor a path that begins with /ipfs/, /ipns/ or /ipld/", quoteShort(text))
	case space == "ipns":
		return Cid{}, Path(full), nil
	}
	root, err := decodeRoot(parts[1])
	if err != nil || len(parts) == 2 {
		return root, "", err
	}
	return Cid{}, Path("/" + space + "/" + root.String() + "/" + parts[2]), nil
}

// ParseCid is like ParsePath, but rejects paths that need resolution. Errors have code invalid.
func ParseCid(text string) (Cid, error) {
	id, path, err := ParsePath(text)
	if err == nil && path != "" {
		return Cid{}, Errorf(CodeInvalid, "%s is a path that must be resolved; a CID is required here", quoteShort(text))
	}
	return id, err
}

// uriToPath converts a URI (ipfs://CID, ipns:NAME) to a path. It returns other text unchanged.
func uriToPath(text string) string {
	scheme, rest, ok := strings.Cut(text, ":")
	scheme = strings.ToLower(scheme)
	if !ok || scheme != "ipfs" && scheme != "ipns" && scheme != "ipld" {
		return text
	}
	return "/" + scheme + "/" + strings.TrimPrefix(rest, "//")
}
