package ops

import (
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

// DownloadParams are the parameters of the routes that download content.
var DownloadParams = param.List[string]{param.Query("filename", param.Text, param.Whole,
	"name of the attachment; default: the last segment of the path")}

// DirectoryParams are the parameters of GET /content/ls.
var DirectoryParams = param.List[api.Page]{
	param.Query("offset", param.Count, func(r *api.Page) *int { return &r.Offset },
		"number of entries to skip"),
	param.Query("limit", param.Count, func(r *api.Page) *int { return &r.Limit },
		"maximum number of entries; default: all"),
}

// Uploads lists the resumable uploads.
var Uploads = operation.List[operation.None, api.Upload]{
	Method: "GET", Path: "/uploads", Scope: api.ScopeRead, Reach: route.AnyNamespace,
	Summary: "Lists the unfinished resumable uploads in order of expiry. Those on a peer that does not respond are omitted " +
		"with a warning, and reserve no quota.",
}

// UploadName names the file of an upload URL or a resumable upload.
var UploadName = param.List[string]{param.Query("filename", param.Text, param.Whole,
	"name of the file; default: its CID")}

// UploadExpiry says how long an upload URL is valid.
var UploadExpiry = param.List[time.Duration]{param.Query("expiry", atMostAWeek.Default("15m"), param.Whole,
	"time within which the upload must begin, at most `7d`; default: `15m`")}

var atMostAWeek = param.Duration.Where("a duration of at most 7 days", func(d time.Duration) bool { return d <= 7*24*time.Hour })
