package ops

import (
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

// LinkRequest is the request of CreateDownloadLink.
type LinkRequest struct {
	Content api.Path
	api.DownloadLinkOptions
	BaseURL string // set by the receiving peer
}

var linkedPath = param.Type[api.Path]{Kind: route.Text, Parse: api.ParseContentPath, Format: func(p api.Path) string { return string(p) }}

// CreateDownloadLink generates a download link. A retry leaves a link that is known to no one and expires.
var CreateDownloadLink = operation.Op[LinkRequest, api.DownloadLink]{
	Method: "POST", Path: "/download-links", Scope: api.ScopeRead, Reach: route.OneNamespace, Freshness: operation.Refreshed,
	Audited: true, Strict: true, NoStore: true,
	Summary: "Creates a URL that downloads one file or directory of the namespace without other credentials. " +
		"Only this response has the URL. See [download links](../guides/download.md#download-links).",
	Errors:  route.WithCodes(route.WriteErrors, api.CodeNotFound, api.CodeGone, api.CodeOverQuota, api.CodeUnsupported),
	Example: "content=" + sampleLinked, Sample: sampleLink(true),
	Params: param.List[LinkRequest]{
		param.Query("content", linkedPath, func(r *LinkRequest) *api.Path { return &r.Content },
			"a CID that the namespace pins, or a path that begins with one (required)"),
		param.Query("expiry", atMostAWeek.Default("1h"), func(r *LinkRequest) *time.Duration { return &r.Expiry },
			"lifetime of the link, at most `7d`; default: `1h`"),
		param.Query("format", param.OneOf("file", "tar", "car"), func(r *LinkRequest) *string { return &r.Format },
			"`file`, `tar` or `car`; default: `file` for a file, `tar` for a directory or symlink, otherwise `car`"),
		param.Query("filename", param.Text, func(r *LinkRequest) *string { return &r.Filename },
			"name under which the download is saved; default: the last segment of the path, or the name of the pin"),
		{Read: func(r *LinkRequest, from param.Source) error {
			if from.BaseURL != nil {
				r.BaseURL = from.BaseURL()
			}
			return nil
		}},
	},
	Validate: func(r LinkRequest) error {
		switch {
		case !strings.HasPrefix(string(r.Content), "/ipfs/"):
			return api.Errorf(api.CodeInvalid, "a download link opens fixed content; give as content a CID or an /ipfs path, not an IPNS name")
		case r.Expiry != 0 && r.Expiry < time.Second:
			return api.Errorf(api.CodeInvalid, "the expiry is %s; use 1s to 7d", r.Expiry)
		}
		return nil
	},
}

// DownloadLinks lists download links.
var DownloadLinks = operation.List[operation.None, api.DownloadLink]{
	Method: "GET", Path: "/download-links", Scope: api.ScopeRead, Reach: route.AnyNamespace, Freshness: operation.ReadPoint,
	Summary: "Lists the download links that have not expired or been revoked, without their URLs. " +
		"Without the scope `admin`, a token gets those that it created.",
	Sample: sampleLink(false),
}

// RevokeDownloadLink is the route to RemoveDownloadLink.
var RevokeDownloadLink = operation.Op[string, operation.None]{
	Method: "DELETE", Path: "/download-links/{id}", Scope: api.ScopeRead, Audited: true,
	Summary: "Revokes a download link. Without the scope `admin`, a token can revoke those that it created.",
	Errors:  route.WithCodes(route.WriteErrors, api.CodeInvalid, api.CodeNotFound, api.CodeUnsupported),
	Retry:   operation.Removal,
	Params: param.List[string]{param.Path("id", param.Checked(func(id string) error {
		if api.ValidateTokenID(id) != nil { // not quoted, because it may be the link itself
			return api.Errorf(api.CodeInvalid, "not the ID of a download link; use one that 'cluster-ctl download-link ls' shows")
		}
		return nil
	}), param.Whole)},
}

// PutDownloadLink stores a download link. The secret never leaves the receiving peer.
var PutDownloadLink = operation.Op[api.StoredToken, operation.None]{
	Name: "Links.Put", Roles: operation.Members, Since: api.AdministrationSince, Scope: api.ScopeRead, Reach: route.OneNamespace,
	Summary: "Stores the token of a download link.",
}

// RemoveDownloadLink removes a download link by ID.
var RemoveDownloadLink = operation.Op[string, operation.None]{
	Name: "Links.Remove", Roles: operation.Members, Since: api.AdministrationSince, Scope: api.ScopeRead,
	Summary: "Removes the token of a download link.",
	Certain: []api.Code{api.CodeNotFound},
}

const sampleLinked = "/ipfs/QmYwAPJzv5CZsnA625s3Xf2nemtYgPpHdWEz79ojWnPbdG/readme"

func sampleLink(withURL bool) api.DownloadLink {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	link := api.DownloadLink{ID: "0123456789abcdef", Namespace: "acme", Content: sampleLinked, Format: "file", Filename: "readme",
		Created: now, Creator: "user:admin", ExpiresAt: now.Add(time.Hour)}
	if withURL {
		link.Path = "/download/readme?key=hf_0123456789abcdef_SECRET"
		link.URL = "http://127.0.0.1:9094" + link.Path
	}
	return link
}
