package ops

import (
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

// UnpinOverrides bypass the safeguards against accidental unpins.
var UnpinOverrides = param.List[api.UnpinRequest]{
	param.Query("force", param.Bool, func(r *api.UnpinRequest) *bool { return &r.Force },
		"unpin even if the pin is protected"),
	param.Query("confirm", param.Text, func(r *api.UnpinRequest) *string { return &r.Confirm },
		"the token from a 428 response of the unpin guard, to confirm this unpin"),
}

// Reset holds the parameters that return stored options to their defaults.
var Reset = param.List[api.Reset]{
	param.Query("clear", param.Commas(route.Text, param.Text), func(r *api.Reset) *[]string { return &r.Clear },
		"stored options that return to their defaults, such as `replication,metadata`; `meta-KEY` is one metadata entry"),
	param.Query("replace-options", param.Bool, func(r *api.Reset) *bool { return &r.All },
		"return all stored options that the request does not set to their defaults"),
}

// UnpinName restricts an unpin to one of the names of a CID.
var UnpinName = param.List[string]{param.Query("name", param.Text, param.Whole,
	"remove only the pins, requests and sync versions of the CID that have this name")}

// DryRun turns unpins into previews.
var DryRun = param.List[bool]{param.Query("dry-run", param.Bool, param.Whole,
	"change nothing; report whether the pin is protected and whether another pin covers its content")}

// BulkRequest holds the parameters of POST /pins.
type BulkRequest struct {
	FirstLine int
	DryRun    bool
}

// BulkParams declares them.
var BulkParams = param.List[BulkRequest]{
	param.Query("line", param.Count, func(r *BulkRequest) *int { return &r.FirstLine },
		"number of the first line, when an input is sent in several requests; default: 1"),
	param.Within(func(r *BulkRequest) *bool { return &r.DryRun }, DryRun...),
}

// ConfirmUnpins lifts the unpin guard.
var ConfirmUnpins = operation.Op[string, api.UnpinsConfirmed]{
	Method: "POST", Path: "/unpins/{token}", Scope: api.ScopeUnpin, Reach: route.OneNamespace,
	Summary: "Confirms unpins that the unpin guard refused with this token. " +
		"All unpins of that user are then allowed for `unpins.window`, which helps clients that cannot send the token.",
	Errors: route.TargetErrors,
	Params: param.List[string]{param.Path("token", param.Text, param.Whole)},
}

// RecoverAll retries the failed pins, on this peer only if the request is true.
var RecoverAll = operation.List[bool, api.GlobalPinInfo]{
	Method: "POST", Path: "/pins/recover", Scope: api.ScopePin, Reach: route.OneNamespace,
	Summary: "Retries all failed pins now and lists them.",
	Params:  param.List[bool]{local(param.Whole[bool])},
}

// StatusRequest selects the status of one pin.
type StatusRequest struct {
	Cid               api.Cid
	Local, OmitRemote bool
}

// Recover retries one pin.
var Recover = operation.Op[StatusRequest, api.GlobalPinInfo]{
	Method: "POST", Path: "/pins/{cid}/recover", Scope: api.ScopePin, Reach: route.OneNamespace, Freshness: operation.Refreshed,
	Summary: "Retries a pin now. Holders that have pinned it hash their blocks, and show `checking` until they have finished.",
	Params: param.List[StatusRequest]{
		param.Path("cid", param.Cid, func(r *StatusRequest) *api.Cid { return &r.Cid }),
		local(func(r *StatusRequest) *bool { return &r.Local }),
	},
}

// Status returns the status of one pin.
var Status = operation.Op[StatusRequest, api.GlobalPinInfo]{
	Method: "GET", Path: "/pins/{cid}", Scope: api.ScopeRead, Reach: route.AnyNamespace, Freshness: operation.Lookup,
	Summary: "Returns the status of a pin on its peers. A CID that is not in the pinset is `unpinned`. " +
		"While a pin has its minimum and its second copy is still being made, the complete holder has the status `pinning` and " +
		"the member `\"complete\": true`, so that IPFS Cluster's `--wait` waits for both copies.",
	Params: param.List[StatusRequest]{
		param.Path("cid", param.Cid, func(r *StatusRequest) *api.Cid { return &r.Cid }),
		local(func(r *StatusRequest) *bool { return &r.Local }),
		param.Within(func(r *StatusRequest) *bool { return &r.OmitRemote }, omitRemote),
	},
}

var omitRemote = param.Query("omit-remote", param.Bool, param.Whole,
	"leave the peers with status `remote` out of `peer_map`, which may then be empty; in a listing, `filter` takes precedence").Ignorable()

// Allocation returns one pin.
var Allocation = operation.Op[api.Cid, api.Pin]{
	Method: "GET", Path: "/allocations/{cid}", Scope: api.ScopeRead, Reach: route.AnyNamespace, Freshness: operation.Lookup,
	Summary: "Returns the pinset entry of a CID.",
	Errors:  []api.Code{api.CodeNotFound},
	Params:  param.List[api.Cid]{param.Path("cid", param.Cid, param.Whole)},
}

// Explain describes the placement of one pin.
var Explain = operation.Op[api.Cid, api.Explanation]{
	Method: "GET", Path: "/pins/{cid}/explain", Scope: api.ScopeRead, Reach: route.AnyNamespace, Freshness: operation.Lookup,
	Summary: "Explains a pin's placement and, for each peer, its current activity, last error and next retry.",
	Params:  param.List[api.Cid]{param.Path("cid", param.Cid, param.Whole)},
}

// RetryWindow is how long after its expire-at a pin request may still be a retry.
const RetryWindow = time.Hour
