package ops

import (
	"archive/zip"
	"io"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// BundleName returns the default file name of a debug bundle that is made at the given time.
func BundleName(at time.Time) string {
	return "holdfast-debug-" + at.UTC().Format("20060102-150405") + ".zip"
}

// DebugBundle is a POST because it makes every peer work, and so that the router audits it.
var DebugBundle = operation.Op[api.BundleRequest, operation.File]{
	Method: "POST", Path: "/debug/bundle", Scope: api.ScopeAdmin, Strict: true, NoStore: true,
	Summary: "Downloads a [debug bundle](../operations/troubleshooting.md#collect-a-debug-bundle): a zip archive with the profiles, " +
		"redacted settings and state of each peer. It needs no leader. Its `manifest.json` lists what is missing.",
	Errors: []api.Code{api.CodeNotFound, api.CodeConflict},
	Params: param.List[api.BundleRequest]{
		param.Query("peers", param.Commas(route.Text, param.Peer), func(r *api.BundleRequest) *[]peer.ID { return &r.Peers },
			"IDs of the peers to include, separated by commas; default: all peers"),
		param.Query("profile", param.Type[time.Duration]{Kind: route.Duration, Parse: syntax.Duration}.Always().Default(api.DefaultProfile.String()),
			func(r *api.BundleRequest) *time.Duration { return &r.Profile },
			"how long to record the CPU, mutex and block profiles, up to `1m`; `0s` omits them; default: `5s`"),
	},
	Validate: func(r api.BundleRequest) error {
		if r.Profile < 0 || r.Profile > api.MaxProfile {
			return api.Errorf(api.CodeInvalid, "cannot profile for %s; use 0s to %.0fs", r.Profile, api.MaxProfile.Seconds())
		}
		return nil
	},
	Example: "profile=10s",
	Sample:  operation.File{Name: "holdfast-debug.zip", Write: func(w io.Writer) error { return zip.NewWriter(w).Close() }},
}
