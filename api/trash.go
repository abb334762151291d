package api

import (
	"cmp"
	"time"
)

// TrashSince is the first version of the Raft log commands with which a namespace can have a trash.
const TrashSince uint32 = 14

// PendingTrashSince is the first version of the Raft log commands with which an entry of a trash can be pending.
const PendingTrashSince uint32 = 15

// MaxTrashSeconds is the longest time for which a trash can keep a pin: ten years.
const MaxTrashSeconds = 3650 * 24 * 60 * 60

// Trash is the setting and the size of a namespace's trash, which keeps unpinned pins for a time.
type Trash struct {
	RetentionSeconds uint64 `json:"retention_seconds"` // how long it keeps a pin; 0 means that it is off
	Pins             uint64 `json:"pins"`              // number of entries; they count toward max_pins, but not in usage.pins
	Bytes            uint64 `json:"bytes"`             // their logical bytes, which are part of usage.bytes
}

// Trashed holds what a claim in the trash was before. See docs/internals/decisions/namespaces.md.
type Trashed struct {
	Created  time.Time // the claim's creation time
	ExpireAt time.Time // its own expiry; zero if it had none
	By       string    // who unpinned it; see Caller.Principal
}

// TrashEntry is an unpinned pin that can be restored.
type TrashEntry struct {
	Cid       Cid        `json:"cid"`
	Key       string     `json:"key,omitempty"`        // set for a Pinning Service API request, whose requestid is CID.KEY
	Options   PinOptions `json:"options"`              // as they are restored
	Created   time.Time  `json:"created"`              // when it was pinned
	Bytes     uint64     `json:"bytes"`                // logical size; 0 if it is unknown
	Trashed   time.Time  `json:"trashed"`              // when it was unpinned
	TrashedBy string     `json:"trashed_by,omitempty"` // the user or token; absent if anonymous, and for a pin that was replaced
	Until     time.Time  `json:"until"`                // when it leaves the trash for good
	Pending   bool       `json:"pending,omitempty"`    // the content of a customer's entry is not known to be complete
}

// ID returns the ID of the claim that the entry restores.
func (e TrashEntry) ID() ClaimID { return ClaimID{Cid: e.Cid, Key: e.Key} }

// TrashFilter selects the entries of a trash that meet all of its conditions.
type TrashFilter struct {
	IDs    []ClaimID // an ID without a key selects all entries of its CID; empty selects any
	Since  time.Time // unpinned at or after this time
	Before time.Time // unpinned before this time
}

// TrashQuery selects a page of a trash. For the next page, set Before to the Trashed of the last entry.
type TrashQuery struct {
	TrashFilter
	Limit int // 0 means no limit
}

// TrashSelection selects the entries to restore or purge. It needs a condition or All.
type TrashSelection struct {
	TrashFilter
	All bool // confirms that no IDs are meant
}

// Validate checks that the selection is not empty by accident. Errors have code invalid.
func (s TrashSelection) Validate() error {
	switch {
	case s.All && len(s.IDs) > 0:
		return Errorf(CodeInvalid, "select either all entries of the trash or some CIDs, not both")
	case !s.All && len(s.IDs) == 0 && s.Since.IsZero() && s.Before.IsZero():
		return Errorf(CodeInvalid, "no entries of the trash are selected; give CIDs, a time in since or before, or all")
	}
	return s.TrashFilter.Validate()
}

// Validate checks that the filter can match. Errors have code invalid.
func (f TrashFilter) Validate() error {
	if !f.Before.IsZero() && !f.Since.Before(f.Before) {
		return Errorf(CodeInvalid, "no time is both since %s and before %s; swap or change them",
			f.Since.UTC().Format(time.RFC3339), f.Before.UTC().Format(time.RFC3339))
	}
	return nil
}

// MaxTrashFailures is the number of failures that a TrashResult describes.
const MaxTrashFailures = 100

// TrashResult is the outcome of restoring or purging entries of a trash.
type TrashResult struct {
	Pins     uint64         `json:"pins"`               // entries that were restored or purged
	Bytes    uint64         `json:"bytes"`              // their logical bytes
	Failed   uint64         `json:"failed"`             // entries that were refused, and CIDs that have no entry
	Failures []TrashFailure `json:"failures,omitempty"` // the first 100 of those
	// Warning says that the namespace is over its quota after a restore.
	Warning string `json:"warning,omitempty" codec:",omitempty"`
}

// TrashFailure says why an entry of a trash was not restored or purged.
type TrashFailure struct {
	Cid   Cid    `json:"cid"`
	Key   string `json:"key,omitempty"`
	Error *Error `json:"error"`
}

// Add adds the outcome of further entries.
func (r *TrashResult) Add(more TrashResult) {
	r.Pins, r.Bytes, r.Failed = r.Pins+more.Pins, r.Bytes+more.Bytes, r.Failed+more.Failed
	r.Failures, r.Warning = append(r.Failures, more.Failures...), cmp.Or(more.Warning, r.Warning)
	r.Failures = r.Failures[:min(len(r.Failures), MaxTrashFailures)]
}
