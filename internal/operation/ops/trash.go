package ops

import (
	"fmt"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// trashRetention is a duration in a request, and whole seconds in its field.
var trashRetention = param.Type[*uint64]{Kind: route.Duration,
	Parse: func(text string) (*uint64, error) {
		seconds, err := ParseTrashRetention(text)
		return &seconds, err
	},
	Format: func(seconds *uint64) string {
		if seconds == nil {
			return ""
		}
		return FormatTrashRetention(*seconds)
	}}

// FormatTrashRetention undoes ParseTrashRetention.
func FormatTrashRetention(seconds uint64) string {
	const day = 24 * 60 * 60
	switch {
	case seconds == 0:
		return "0"
	case seconds%day == 0:
		return fmt.Sprintf("%dd", seconds/day)
	}
	return (time.Duration(min(seconds, api.MaxTrashSeconds+1)) * time.Second).String()
}

// ParseTrashRetention parses how long a trash keeps a pin, and returns it in seconds. Errors have code invalid.
func ParseTrashRetention(text string) (uint64, error) {
	d, err := syntax.Duration(text)
	if err != nil || d < 0 || d%time.Second != 0 || d > api.MaxTrashSeconds*time.Second {
		return 0, api.Errorf(api.CodeInvalid, "%q is not a duration from 1s to 3650d in whole seconds, such as 7d, or 0 for no trash", text)
	}
	return uint64(d / time.Second), nil
}

// ParseTrashID parses a CID, or the requestid of a Pinning Service API request. Errors have code invalid.
func ParseTrashID(text string) (id api.ClaimID, err error) {
	if key := api.RequestKey(text); key != nil {
		id.Key = *key
	}
	id.Cid, err = api.ParseCid(text)
	return id, err
}

func trashFilterParams[In any](filter func(*In) *api.TrashFilter) param.Param[In] {
	ids := param.Commas(route.Cids, param.Type[api.ClaimID]{Parse: ParseTrashID, Format: api.ClaimID.String})
	return param.Shared("trash filters",
		param.Query("cids", ids, func(r *In) *[]api.ClaimID { return &filter(r).IDs },
			"only the entries of these CIDs, or of these `requestid`s of the Pinning Service API"),
		param.Query("since", param.Time, func(r *In) *time.Time { return &filter(r).Since }, "only what was unpinned at or after this time"),
		param.Query("before", param.Time, func(r *In) *time.Time { return &filter(r).Before }, "only what was unpinned before this time"),
	)
}

var (
	trashSelectionParams = param.List[api.TrashSelection]{
		trashFilterParams(func(s *api.TrashSelection) *api.TrashFilter { return &s.TrashFilter }),
		param.Query("all", param.Bool, func(s *api.TrashSelection) *bool { return &s.All }, "select every entry; required without a filter"),
	}
	trashErrors     = route.WithCodes(route.WriteErrors, api.CodeUnsupported)
	trashSampleTime = time.Date(2026, 11, 2, 9, 30, 0, 0, time.UTC)
)

// Trash lists a trash.
var Trash = operation.List[api.TrashQuery, api.TrashEntry]{
	Method: "GET", Path: "/trash", Scope: api.ScopeRead, Reach: route.OneNamespace, Freshness: operation.ReadPoint,
	Summary: "Lists the [trash](../guides/trash.md) of a namespace, the last unpin first. " +
		"For the next page, set `before` to the `trashed` of the last entry.",
	Params: param.List[api.TrashQuery]{
		trashFilterParams(func(q *api.TrashQuery) *api.TrashFilter { return &q.TrashFilter }),
		param.Query("limit", param.Count, func(q *api.TrashQuery) *int { return &q.Limit }, "at most this many entries; 0: all"),
	},
	Validate: api.TrashQuery.Validate, Example: "limit=100",
	Sample: api.TrashEntry{Cid: deniedSample, Options: api.PinOptions{Name: "report.pdf", ReplicationFactorMin: 2, ReplicationFactorMax: 3,
		Mode: api.ModeRecursive}, Created: trashSampleTime.AddDate(0, -1, 0), Bytes: 5, Trashed: trashSampleTime, Until: trashSampleTime.AddDate(0, 0, 7)},
}

// RestoreTrash undoes unpins.
var RestoreTrash = operation.Op[api.TrashSelection, api.TrashResult]{
	Method: "POST", Path: "/trash/restore", Scope: api.ScopePin, Reach: route.OneNamespace, Audited: true, Strict: true, Retry: operation.Never,
	Summary: "Pins entries of the trash again, with their options, request IDs and creation times. " +
		"An entry that is refused stays, and is counted in `failed`.",
	Params: trashSelectionParams, Validate: api.TrashSelection.Validate, Errors: trashErrors,
	Example: "since=2026-11-02T09:00:00Z", Sample: api.TrashResult{Pins: 1, Bytes: 5},
	Warning: func(_ api.TrashSelection, result api.TrashResult) string { return result.Warning },
}

// PurgeTrash empties a trash, or part of it.
var PurgeTrash = operation.Op[api.TrashSelection, api.TrashResult]{
	Method: "DELETE", Path: "/trash", Scope: api.ScopePurge, Reach: route.OneNamespace, Audited: true, Strict: true, Retry: operation.Never,
	Summary: "Removes entries of the trash for good. The next GC deletes the blocks that nothing else keeps.",
	Params:  trashSelectionParams, Validate: api.TrashSelection.Validate, Errors: trashErrors,
	Example: "all=true", Sample: RestoreTrash.Sample,
}

// TrashRef names one entry of the caller's trash.
type TrashRef struct {
	ID            api.ClaimID
	TrashedMicros int64  // the Unix time of its unpin, so that the entry of a later one is left alone
	Bytes         uint64 // for the result
}

func validateTrashBatch(refs []TrashRef) error {
	if len(refs) > api.MaxBulkChunk {
		return api.Errorf(api.CodeTooLarge, "the batch has %d entries; the limit is %d", len(refs), api.MaxBulkChunk)
	}
	return nil
}

// RestoreEntries is the leader's part of RestoreTrash.
var RestoreEntries = operation.Op[[]TrashRef, api.TrashResult]{
	Name: "Trash.Restore", Roles: operation.Members, Since: api.TrashSince, Scope: api.ScopePin, Reach: route.OneNamespace,
	Summary: "Restores a batch of entries of a trash.", Validate: validateTrashBatch,
}

// PurgeEntries is the leader's part of PurgeTrash.
var PurgeEntries = operation.Op[[]TrashRef, api.TrashResult]{
	Name: "Trash.Purge", Roles: operation.Members, Since: api.TrashSince, Scope: api.ScopePurge, Reach: route.OneNamespace,
	Summary: "Purges a batch of entries of a trash.", Validate: validateTrashBatch,
}
