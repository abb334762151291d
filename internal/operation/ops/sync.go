package ops

import (
	"cmp"
	"encoding/json"
	"io"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

const syncStep = "A step of [`cluster-ctl sync`](../guides/sync.md). "

// MaxSyncPositionBytes is the limit of a request of SyncLinks.
const MaxSyncPositionBytes = 64 << 10

var syncName = param.Query("name", param.Text, param.Whole, "name of the versions; required")

func checkSyncName(name string) error {
	if name == "" {
		return api.Errorf(api.CodeInvalid, "parameter name is missing; give the name of the versions")
	}
	return (&api.PinOptions{Name: name}).Validate()
}

// SyncVersions lists the pins of a name.
var SyncVersions = operation.Op[string, []api.SyncVersion]{
	Method: "GET", Path: "/sync/versions", Scope: api.ScopeRead, Reach: route.OneNamespace,
	Summary: syncStep + "Lists the versions of a name, newest first, and then the parts of unfinished uploads.",
	Params:  param.List[string]{syncName}, Validate: checkSyncName,
	Errors: []api.Code{api.CodeNoLeader}, Example: "name=site", Sample: []api.SyncVersion{},
}

// SyncOptions returns the options of a name.
var SyncOptions = operation.Op[string, api.SyncOptions]{
	Method: "GET", Path: "/sync/options", Scope: api.ScopeRead, Reach: route.OneNamespace,
	Summary: syncStep + "Returns the options that stay with a name. If none were saved, there is no `revision`, and they are those that its versions show.",
	Params:  param.List[string]{syncName}, Validate: checkSyncName,
	Errors: []api.Code{api.CodeNoLeader, api.CodeUnsupported}, Example: "name=site",
	Sample: api.SyncOptions{Keep: 3, Pin: api.PinOptions{Name: "site", Mode: api.ModeRecursive}, Revision: 42},
}

// MaxSyncOptionsBytes is the limit of an api.SyncOptions as JSON.
const MaxSyncOptionsBytes = 64 << 10

// SyncOptionsRequest is the request of SaveSyncOptions.
type SyncOptionsRequest struct {
	Name string
	JSON []byte
}

// Decode returns the valid options of the request. Errors have code invalid.
func (r SyncOptionsRequest) Decode() (o api.SyncOptions, _ error) {
	if err := json.Unmarshal(r.JSON, &o); err != nil {
		return o, api.Errorf(api.CodeInvalid, "the body is not the options of a sync; send a response of GET /sync/options with your changes: %w", err)
	}
	if o.Pin.Name = r.Name; o.Keep < 0 || !o.Pin.ExpireAt.IsZero() {
		return o, api.Errorf(api.CodeInvalid, "the options have a negative keep or an expiry; omit them")
	}
	return o, cmp.Or(o.Pin.Validate(), checkSyncRequest(SyncRequest{SyncPin: api.SyncPin{Options: o.Pin}}))
}

// SaveSyncOptions stores the options of a name.
var SaveSyncOptions = operation.Op[SyncOptionsRequest, operation.None]{
	Method: "POST", Path: "/sync/options", Scope: api.ScopeAdd, Reach: route.OneNamespace, Strict: true,
	Summary: syncStep + "Replaces the options of a name that has a version. It fails with `conflict` if they have changed since `revision`. " +
		"Keeping fewer versions or copies needs the scope `unpin`.",
	Params: param.List[SyncOptionsRequest]{param.Within(func(r *SyncOptionsRequest) *string { return &r.Name }, syncName)},
	Body: &operation.Body[SyncOptionsRequest]{Field: func(r *SyncOptionsRequest) *[]byte { return &r.JSON }, Limit: MaxSyncOptionsBytes,
		Description: "The options, as `GET /sync/options` returns them.", Example: "--data-binary @options.json"},
	Validate: func(r SyncOptionsRequest) error { return checkSyncName(r.Name) }, Example: "name=site",
	Errors: route.WithCodes(route.WriteErrors, api.CodeNotFound, api.CodeConflict, api.CodeTooLarge, api.CodeUnsupported),
}

// SyncLinksRequest selects blocks below a pin.
type SyncLinksRequest struct {
	Root      api.Cid
	Positions []byte
}

// SyncLinks is a POST for the size of its request, and changes nothing.
var SyncLinks = operation.List[SyncLinksRequest, api.BlockLinks]{
	Method: "POST", Path: "/sync/links/{cid}", Scope: api.ScopeRead, Reach: route.OneNamespace, Freshness: operation.Refreshed, Strict: true, ReadOnly: true,
	Summary: syncStep + "Lists the links of UnixFS blocks below a CID that the caller may download. Denied blocks are left out.",
	Params:  param.List[SyncLinksRequest]{param.Path("cid", param.Cid, func(r *SyncLinksRequest) *api.Cid { return &r.Root })},
	Body: &operation.Body[SyncLinksRequest]{Field: func(r *SyncLinksRequest) *[]byte { return &r.Positions }, Limit: MaxSyncPositionBytes,
		Description: "Up to 64 KiB of positions, one per line. `/` is the root, and `/3/0` the first link of its fourth link.", Example: "--data-binary /"},
	Errors: []api.Code{api.CodeNotFound, api.CodeGone, api.CodeTooLarge}, Sample: api.BlockLinks{Position: "/"},
}

// SyncRequest is a request to pin a version.
type SyncRequest struct {
	api.SyncPin
	CAR  io.Reader // for SyncUpload
	Cid  api.Cid   // for SyncPromote and SyncCheck
	Size uint64    // for SyncCheck
}

var syncOptions = param.Within(func(r *SyncRequest) *api.PinOptions { return &r.Options }, unshardedOptions(PinOptions))

var syncLifetime = param.Within(func(r *SyncRequest) *time.Duration { return &r.ExpireIn }, param.Param[time.Duration]{
	Read: func(lifetime *time.Duration, from param.Source) error {
		var params api.AddParams
		err := readLifetime(&params, from)
		*lifetime = params.ExpireIn
		return err
	},
	Write: func(lifetime *time.Duration, to param.Target) error {
		return writeLifetime(&api.AddParams{ExpireIn: *lifetime}, to)
	},
})

func checkSyncRequest(r SyncRequest) error {
	if r.Options.Mode.MaxDepth() >= 0 || r.Options.MaxSize > 0 {
		return api.Errorf(api.CodeInvalid, "a version is pinned in full; omit the parameters mode and max-size")
	}
	if err := CheckSyncMetadata(r.Options.Metadata); err != nil {
		return err
	}
	return checkSyncName(r.Options.Name)
}

// CheckSyncMetadata refuses the keys with which peers mark versions.
func CheckSyncMetadata(metadata map[string]string) error {
	for key := range metadata {
		if strings.HasPrefix(key, "holdfast-sync") {
			return api.Errorf(api.CodeInvalid, "the metadata key %q is reserved; use one that does not begin with holdfast-sync", key)
		}
	}
	return nil
}

// SyncCheck needs the scope of an upload, because it gives the same refusals.
var SyncCheck = operation.Op[SyncRequest, api.SyncCheck]{
	Method: "GET", Path: "/sync/check", Scope: api.ScopeAdd, Reach: route.OneNamespace,
	Summary: syncStep + "Returns the caller's scopes, and whether the newest version of `name` has these options.",
	Params: param.List[SyncRequest]{syncOptions, syncLifetime,
		param.Query("cid", param.Cid, func(r *SyncRequest) *api.Cid { return &r.Cid }, "fail if quota or placement would refuse this version now"),
		param.Query("size", param.Size, func(r *SyncRequest) *uint64 { return &r.Size }, "bytes of the distinct blocks of `cid`"),
		param.Query("verify", param.Bool, func(r *SyncRequest) *bool { return &r.Verify }, "instead, have the holders of the caller's pin `cid` hash their copies")},
	Validate: checkSyncRequest, Example: "name=site", Sample: api.SyncCheck{Scopes: api.NewScopes(api.ScopeRead, api.ScopeAdd)},
	Errors: []api.Code{api.CodeNoLeader, api.CodeNotEnoughPeers, api.CodeNoSpace, api.CodeOverQuota},
}

// SyncUpload adds a version or a part.
var SyncUpload = operation.Op[SyncRequest, api.AddedOutput]{
	Method: "POST", Path: "/sync/versions", Scope: api.ScopeAdd, Reach: route.OneNamespace, Freshness: operation.Refreshed,
	Summary: syncStep + "Adds a CAR as the newest version of `name`. `pin-update` selects the holders, and passes on no options. " +
		"If a block is neither in the CAR nor in the cluster, the error is `conflict`.",
	Params: param.List[SyncRequest]{syncOptions, syncLifetime,
		param.Query("part", param.Bool, func(r *SyncRequest) *bool { return &r.Part }, "pin the CAR for three days, as a part of an unfinished upload")},
	Body: &operation.Body[SyncRequest]{Stream: func(r *SyncRequest) *io.Reader { return &r.CAR },
		Description: "A CAR with one root.", Example: "--data-binary @changes.car"},
	Validate: checkSyncRequest, Example: "name=site", Sample: api.AddedOutput{Copies: 2},
	Errors: route.WithCodes(route.WriteErrors, api.CodeNotFound, api.CodeConflict, api.CodeTooLarge, api.CodeNotEnoughPeers, api.CodeOverQuota),
}

// SyncPromote pins a version again.
var SyncPromote = operation.Op[SyncRequest, operation.None]{
	Method: "POST", Path: "/sync/versions/{cid}", Scope: api.ScopeAdd, Reach: route.OneNamespace,
	Summary:  syncStep + "Makes an existing version of `name` the newest, with these options, and waits for its copies as an add does.",
	Params:   param.List[SyncRequest]{param.Path("cid", param.Cid, func(r *SyncRequest) *api.Cid { return &r.Cid }), syncOptions, syncLifetime},
	Validate: checkSyncRequest, Example: "name=site",
	Errors: route.WithCodes(route.WriteErrors, api.CodeNotFound, api.CodeNotEnoughPeers),
}

// SyncRetire replaces the old versions of a name by the newest.
var SyncRetire = operation.Op[api.SyncRetention, []api.SyncVersion]{
	Method: "POST", Path: "/sync/retire", Scope: api.ScopeUnpin, Reach: route.OneNamespace, Strict: true,
	Summary: syncStep + "Has the older versions of a name unpinned once the newest has enough copies, and lists them. One that is not `retired` stays.",
	Params: param.List[api.SyncRetention]{
		param.Within(func(r *api.SyncRetention) *string { return &r.Name }, syncName),
		param.Query("keep", param.Count, func(r *api.SyncRetention) *int { return &r.Keep }, "number of versions that stay, at least 1; required"),
		param.Query("force", param.Bool, func(r *api.SyncRetention) *bool { return &r.Force }, "retire protected versions too"),
		param.Query("newest", param.Cid, func(r *api.SyncRetention) *api.Cid { return &r.Newest }, "fail with `conflict` if another version is the newest"),
		param.Query("published", param.Cid, func(r *api.SyncRetention) *api.Cid { return &r.Published },
			"the target of an owned name or a version, which stays; `keep` then counts a version that is yet to come, and others go only if that makes room for it in the quota"),
		param.Query("size", param.Size, func(r *api.SyncRetention) *uint64 { return &r.Size }, "with `published`, the bytes of the next version"),
	},
	Validate: func(r api.SyncRetention) error {
		if r.Keep < 1 {
			return api.Errorf(api.CodeInvalid, "parameter keep must be at least 1")
		}
		if r.Published.Defined() != (r.Size > 0) {
			return api.Errorf(api.CodeInvalid, "give both the parameters published and size, or neither")
		}
		return checkSyncName(r.Name)
	},
	Errors: route.WithCodes(route.WriteErrors, api.CodeConflict), Example: "name=site&keep=1", Sample: []api.SyncVersion{},
}

// SyncDropParts needs only the scope that made the parts, like the cancellation of a resumable upload.
var SyncDropParts = operation.Op[string, operation.None]{
	Method: "DELETE", Path: "/sync/parts", Scope: api.ScopeAdd, Reach: route.OneNamespace, Strict: true,
	Summary: syncStep + "Unpins the parts of the unfinished uploads of a name.",
	Params:  param.List[string]{syncName}, Validate: checkSyncName,
	Errors: route.WithCodes(route.WriteErrors, api.CodeConflict), Example: "name=site",
}
