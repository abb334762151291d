package ops

import (
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

var (
	pinTypes = param.Commas(route.Names, param.Type[api.PinType]{Parse: api.ParsePinType, Format: func(t api.PinType) string { return string(t) }})
	statuses = param.Type[api.TrackerStatus]{Kind: route.Names, Parse: api.ParseTrackerStatus, Format: param.NonZero[api.TrackerStatus]}
)

// pinFilter selects pins by their pinset entry.
var pinFilter = param.Shared("filter parameters",
	param.Query("name", param.Text, func(r *api.PinFilter) *string { return &r.Name },
		"exact name"),
	param.Query("name-prefix", param.Text, func(r *api.PinFilter) *string { return &r.NamePrefix },
		"name prefix"),
	param.Prefixed("meta-", func(r *api.PinFilter) *map[string]string { return &r.Meta },
		"value of the metadata entry KEY"),
	param.Query("peer", param.Peer, func(r *api.PinFilter) *peer.ID { return &r.Peer },
		"only pins allocated to this peer"),
	param.Query("type", pinTypes, func(r *api.PinFilter) *[]api.PinType { return &r.Types },
		"`pin`, or another IPFS Cluster pin type"),
	param.Query("created-after", param.Time, func(r *api.PinFilter) *time.Time { return &r.CreatedAfter },
		"only pins last requested after this time; Unix seconds are also accepted"),
	param.Query("created-before", param.Time, func(r *api.PinFilter) *time.Time { return &r.CreatedBefore },
		"only pins last requested before this time; Unix seconds are also accepted"),
	param.Namespace(func(r *api.PinFilter) *string { return &r.Namespace }),
)

// Page paginates or counts a listing of pins.
type Page struct {
	After api.Cid
	Limit int
	Count bool
}

var page = param.Shared("pagination parameters",
	param.Query("after", param.Cid, func(r *Page) *api.Cid { return &r.After },
		"start after this CID, the last one of the previous page").Unused(route.With("count")),
	param.Query("limit", param.Count, func(r *Page) *int { return &r.Limit },
		"maximum number of results; default: no limit").Unused(route.With("count")),
	param.Query("count", param.Bool, func(r *Page) *bool { return &r.Count },
		"return only the number of results"),
)

// AllocationsRequest is the request of Allocations.
type AllocationsRequest struct {
	Filter api.PinFilter // Page replaces its After and Limit
	Types  []api.PinType // Filter.Types under the name that IPFS Cluster uses
	Page   Page
	Sizes  bool
}

// Allocations lists the pinset.
var Allocations = operation.List[AllocationsRequest, api.Pin]{
	Method: "GET", Path: "/allocations", Scope: api.ScopeRead, Reach: route.AnyNamespace, Freshness: operation.ReadPoint,
	Summary: "Lists the pinset in CID byte order.", Example: "limit=100",
	Params: param.List[AllocationsRequest]{
		param.Query("filter", pinTypes, func(r *AllocationsRequest) *[]api.PinType { return &r.Types },
			"synonym of `type`"),
		param.Query("size", param.Bool, func(r *AllocationsRequest) *bool { return &r.Sizes },
			"add each pin's size as `blocks` and `bytes`; slower, because the holders are queried").Ignorable().Unused(route.With("count")),
		param.Within(func(r *AllocationsRequest) *api.PinFilter { return &r.Filter }, pinFilter),
		param.Within(func(r *AllocationsRequest) *Page { return &r.Page }, page),
	},
	Validate: func(r AllocationsRequest) error {
		if len(r.Types) > 0 && len(r.Filter.Types) > 0 {
			return api.Errorf(api.CodeInvalid, "parameter type invalid: type and filter are synonyms; use only one")
		}
		return nil
	},
}

// StatusesRequest is the request of Statuses.
type StatusesRequest struct {
	Query api.StatusQuery // Page replaces its After and Limit
	Page  Page
}

// Statuses lists the status of pins.
var Statuses = operation.List[StatusesRequest, api.GlobalPinInfo]{
	Method: "GET", Path: "/pins", Scope: api.ScopeRead, Reach: route.AnyNamespace, Freshness: operation.ReadPoint,
	Summary: "Lists the status of pins on their peers, in CID byte order.",
	Example: "filter=error",
	Params: param.List[StatusesRequest]{
		param.Query("filter", statuses, func(r *StatusesRequest) *api.TrackerStatus { return &r.Query.Filter },
			"only pins that have one of these statuses on some peer: "+api.StatusNames()),
		param.Query("cids", param.Cids, func(r *StatusesRequest) *[]api.Cid { return &r.Query.Cids },
			"only these CIDs"),
		local(func(r *StatusesRequest) *bool { return &r.Query.Local }),
		param.Within(func(r *StatusesRequest) *bool { return &r.Query.OmitRemote }, omitRemote),
		param.Within(func(r *StatusesRequest) *api.PinFilter { return &r.Query.Pins }, pinFilter),
		param.Within(func(r *StatusesRequest) *Page { return &r.Page }, page),
	},
}

// ChangesRequest is the request of Changes.
type ChangesRequest struct {
	Since  *uint64
	Follow bool
}

// Changes reads the change feed.
var Changes = operation.List[ChangesRequest, api.PinChange]{
	Method: "GET", Path: "/changes", Scope: api.ScopeRead, Reach: route.AnyNamespace, Freshness: operation.ReadPoint,
	Summary: "Lists the pins that changed after a log index, in their current state. See [the change feed](../guides/bulk.md).",
	Errors:  []api.Code{api.CodeGone}, Example: "since=0",
	Params: param.List[ChangesRequest]{
		param.Query("since", param.Optional(param.Index), func(r *ChangesRequest) **uint64 { return &r.Since },
			"log index (required); 0 works until the feed is first trimmed"),
		param.Query("follow", param.Bool, func(r *ChangesRequest) *bool { return &r.Follow },
			"keep the response open and stream new changes"),
	},
	Validate: func(r ChangesRequest) error {
		if r.Since == nil {
			return api.Errorf(api.CodeInvalid,
				"parameter since is required: the log index after which to list changes, or 0 for all if the feed has never been trimmed")
		}
		return nil
	},
}
