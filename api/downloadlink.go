package api

import (
	"strings"
	"time"
)

// DownloadLink lets its holder download the content at one path, without other credentials.
type DownloadLink struct {
	ID        string    `json:"id"` // public identifier, shown in logs and used to revoke the link
	Namespace string    `json:"namespace"`
	Content   Path      `json:"content"`  // the /ipfs path that the link opens
	Format    string    `json:"format"`   // file, tar or car
	Filename  string    `json:"filename"` // name under which the download is saved
	Created   time.Time `json:"created"`
	Creator   string    `json:"creator,omitempty"`
	ExpiresAt time.Time `json:"expires_at"`

	// Path is the path and query of the URL, which every peer accepts. It contains the secret, and is
	// returned only when the link is created.
	Path string `json:"path,omitempty"`
	URL  string `json:"url,omitempty"` // the path on the host to which the request was sent
}

// DownloadLinkOptions are the options of a new download link.
type DownloadLinkOptions struct {
	Expiry   time.Duration // at most 7 days; 0 means an hour
	Format   string        // file, tar or car; empty selects by the type of the content
	Filename string        // empty means the last segment of the path, or the name of the pin
}

// A download link has the form /download/FILENAME?key=SECRET. The secret is in the query, because
// peers of every release and the shipped nginx configuration log paths and no queries.
const (
	DownloadLinkPrefix = "/download/"
	DownloadLinkKey    = "key"
)

// IsDownloadLink reports whether the token is the secret of a download link. Such a token has an
// UploadGrant, which keeps it out of listings, exports and logins, and the scope read instead of add.
// Its name is the file name, and the grant's Query is its route below /content/.
func (t StoredToken) IsDownloadLink() bool {
	return t.Upload != nil && t.Scopes == NewScopes(ScopeRead)
}

// DownloadLink describes the link of a token for which IsDownloadLink is true.
func (t StoredToken) DownloadLink() DownloadLink {
	format, path, _ := strings.Cut(t.Upload.Query, "/")
	return DownloadLink{ID: t.ID, Namespace: t.Namespace, Content: Path("/" + path), Format: format, Filename: t.Name,
		Created: t.Created, Creator: t.Creator, ExpiresAt: t.ExpiresAt}
}

// Root returns the CID with which the link's content path begins, or an undefined one for an /ipns path.
func (l DownloadLink) Root() Cid {
	text, _, _ := strings.Cut(strings.TrimPrefix(string(l.Content), "/ipfs/"), "/")
	root, _ := DecodeCid(text)
	return root
}
