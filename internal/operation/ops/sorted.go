package ops

import (
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

const maxSortedPins = 10_000

// SortedPins lists one page of the pinset by time or by size.
var SortedPins = operation.List[api.SortQuery, api.SortedPin]{
	Method: "GET", Path: "/sorted-pins", Scope: api.ScopeRead, Reach: route.AnyNamespace, Freshness: operation.ReadPoint,
	Summary: "Lists one page of the pinset by time or by size. An order by time uses an index. " +
		"An order by size, or `status`, reads all matching pins for each page.",
	Example: "order=largest&limit=10", Sample: sampleSortedPin(),
	Params: param.List[api.SortQuery]{
		param.Query("order", param.String[api.PinOrder](), func(r *api.SortQuery) *api.PinOrder { return &r.Order },
			"`newest`, `oldest`, `largest` or `smallest` first (required); pins of unknown size come last"),
		param.Query("status", statuses, func(r *api.SortQuery) *api.TrackerStatus { return &r.Status },
			"only pins that have one of these statuses on some peer"),
		param.Query("search", param.Text, func(r *api.SortQuery) *string { return &r.Search },
			"only pins whose name, or else file name, contains this text, ignoring case; in an order by time, a page that has "+
				"skipped 50,000 pins ends with an item that has only `incomplete` and the `cursor` to continue from"),
		param.Query("after", param.Text, func(r *api.SortQuery) *string { return &r.After },
			"the `cursor` of the last pin of the previous page"),
		param.Query("limit", param.Count, func(r *api.SortQuery) *int { return &r.Limit },
			"maximum number of results, at most 10,000; default: 100"),
		param.Within(func(r *api.SortQuery) *api.PinFilter { return &r.Filter }, pinFilter),
	},
	Validate: func(r api.SortQuery) error {
		switch {
		case r.Order != api.OrderNewest && r.Order != api.OrderOldest && !r.Order.BySize():
			return api.Errorf(api.CodeInvalid, "unknown order %.40q; use newest, oldest, largest or smallest", r.Order)
		case len(r.Search) > api.MaxNameBytes:
			return api.Errorf(api.CodeInvalid, "the search text has %d bytes, but a name has at most %d; shorten it", len(r.Search), api.MaxNameBytes)
		case r.Limit < 0 || r.Limit > maxSortedPins:
			return api.Errorf(api.CodeInvalid, "the limit is %d; use 1 to %d, and the parameter after for further pages", r.Limit, maxSortedPins)
		}
		return nil
	},
}

func sampleSortedPin() api.SortedPin {
	link := sampleLink(false)
	pin := api.Pin{Cid: link.Root(), Type: api.TypeData, MaxDepth: -1, Timestamp: link.Created,
		PinOptions: api.PinOptions{Name: "manual", Mode: api.ModeRecursive, ReplicationFactorMin: api.Everywhere, ReplicationFactorMax: api.Everywhere}}
	return api.SortedPin{Pin: pin, Bytes: new(uint64(4096)), Cursor: "largest.4096." + pin.Cid.String()}
}
