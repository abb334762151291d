package api

import (
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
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

// HeaderIgnoredMetadata lists the keys of Upload-Metadata that have the name of an add option but not a
// value of it, and so are only stored.
const HeaderIgnoredMetadata = "X-Cluster-Ignored-Metadata"

// Upload is a resumable upload.
type Upload struct {
	ID        string    `json:"id"`
	Namespace string    `json:"namespace"`
	Peer      peer.ID   `json:"peer"`               // the peer that stores the bytes received
	Filename  string    `json:"filename,omitempty"` // absent if the client gave none
	Size      uint64    `json:"size"`               // length in bytes, all of which is reserved from the quota
	Offset    uint64    `json:"offset"`             // bytes received
	ExpiresAt time.Time `json:"expires_at"`         // a day after the last write
}

// UploadQuery selects resumable uploads in a call between peers.
type UploadQuery struct {
	Namespace string // or AllNamespaces
	UploadID  string // selects one upload, even a finished one; empty selects all unfinished ones
}

// UploadRequest is a request of the tus protocol that a peer relays to the one that has the upload.
type UploadRequest struct {
	Caller Caller
	ID     string
	Method string
	Header map[string][]string
	Length int64 // of the body; -1 if unknown
}

// UploadResponse is the response to an UploadRequest.
type UploadResponse struct {
	Status int
	Header map[string][]string
	Body   []byte
	Err    *Error // if set, it is sent instead
}
