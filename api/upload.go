package api

import (
	"strings"
	"time"
)

// UploadURL lets its holder add content once, without other credentials.
type UploadURL struct {
	ID        string    `json:"id"`   // public identifier, shown in the audit log and used to revoke the URL like a token
	Path      string    `json:"path"` // path of the URL, which every peer accepts; it contains the secret
	URL       string    `json:"url"`  // the path on the host to which the request was sent
	ExpiresAt time.Time `json:"expires_at"`
	MaxSize   uint64    `json:"max_size,omitempty"` // limit on the bytes of file content; absent if there is none
}

// UploadURLPrefix precedes the secret in the path of an upload URL.
const UploadURLPrefix = "/upload/"

// IsUploadURL reports whether a path of the REST API is that of an upload URL.
func IsUploadURL(path string) bool { return strings.HasPrefix(path, UploadURLPrefix) }

// RedactPath returns a request path for a log, without the secret of an upload URL. It also covers
// such a URL behind a wrong prefix.
func RedactPath(path string) string {
	if before, _, found := strings.Cut(path, UploadURLPrefix+"hf_"); found {
		return before + UploadURLPrefix + "{secret}"
	}
	if IsUploadURL(path) {
		return UploadURLPrefix + "{secret}"
	}
	return path
}

// Response headers that describe the root of a finished resumable upload.
const (
	HeaderUploadCid    = "X-Cluster-Cid"
	HeaderUploadSize   = "X-Cluster-Size"   // see AddedOutput.Size
	HeaderUploadCopies = "X-Cluster-Copies" // see AddedOutput.Copies
)
