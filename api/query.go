package api

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// PinFilter selects the pins that meet all of its conditions, in CID byte order. The zero value
// selects all pins.
type PinFilter struct {
	Types         []PinType         `json:",omitempty"` // empty or TypeAll selects every type
	Peer          peer.ID           `json:",omitempty"` // if set, only pins allocated to this peer
	Name          string            `json:",omitempty"` // if set, only pins with exactly this name
	NamePrefix    string            `json:",omitempty"` // if set, only names with this prefix, compared bytewise
	Meta          map[string]string `json:",omitempty"` // each key must have exactly this value
	CreatedAfter  time.Time         // if set, only pins with a later Timestamp
	CreatedBefore time.Time         // if set, only pins with an earlier Timestamp
	After         Cid               // if defined, start after this CID
	Limit         int               // 0 means no limit

	// Namespace, if set, selects that namespace's pins, with the options that it requested. Empty or
	// AllNamespaces selects every pinned CID once, with merged options. Selects ignores this field.
	Namespace string `json:",omitempty"`
}

// Selects reports whether pin meets the conditions. It ignores After and Limit.
func (f PinFilter) Selects(pin Pin) bool {
	for key, value := range f.Meta {
		if has, ok := pin.Metadata[key]; !ok || has != value {
			return false
		}
	}
	return f.SelectsType(pin.Type) &&
		(f.Peer == "" || pin.AllocatedTo(f.Peer)) &&
		(f.Name == "" || pin.Name == f.Name) &&
		strings.HasPrefix(pin.Name, f.NamePrefix) &&
		(f.CreatedAfter.IsZero() || pin.Timestamp.After(f.CreatedAfter)) &&
		(f.CreatedBefore.IsZero() || pin.Timestamp.Before(f.CreatedBefore))
}

// ParseTime parses a time for a filter: RFC 3339, a date such as 2030-01-31 (UTC), or Unix seconds.
// It rejects a bare year and times outside the years 1 to 9999.
func ParseTime(text string) (time.Time, error) {
	at, err := syntax.Time(text)
	seconds, notNumber := strconv.ParseInt(text, 10, 64)
	if isYear := seconds >= 1970 && seconds <= 2100; err != nil && notNumber == nil && !isYear {
		at, err = time.Unix(seconds, 0).UTC(), nil
	}
	if err != nil {
		return time.Time{}, Errorf(CodeInvalid, "%v", err)
	}
	if at.IsZero() || at.Year() < 1 || at.Year() > 9999 {
		return time.Time{}, Errorf(CodeInvalid, "%q is not a time; use Unix seconds or a time such as 2030-01-31T12:00:00Z", text)
	}
	return at, nil
}

// SelectsType reports whether the filter accepts pins of type t.
func (f PinFilter) SelectsType(t PinType) bool {
	return len(f.Types) == 0 || slices.Contains(f.Types, t) || slices.Contains(f.Types, TypeAll)
}

// SelectsAll reports whether the filter has no conditions.
func (f PinFilter) SelectsAll() bool {
	return (len(f.Types) == 0 || slices.Contains(f.Types, TypeAll)) && f.Peer == "" && f.Name == "" &&
		f.NamePrefix == "" && len(f.Meta) == 0 && f.CreatedAfter.IsZero() && f.CreatedBefore.IsZero()
}

// ReadPoint is the consistency level of a read. The zero value reads the queried peer's local
// pinset, including all writes made through that peer. The REST API also includes all other
// acknowledged writes. A peer that cannot catch up with them reports only single pins that it has.
type ReadPoint struct {
	Consistent bool   // include every write acknowledged by any peer before the read
	Index      uint64 // include every write up to this log index
	Local      bool   // read the peer's own pinset, however old it is, without asking the leader
}

// Change records that a CID was pinned, updated or unpinned at a log index. Read the pinset to find out
// which.
type Change struct {
	Index uint64
	Cid   Cid
}

// PinChange is a Change together with the current pin, which may be newer than the change.
type PinChange struct {
	Index   uint64 `json:"index"`
	Cid     Cid    `json:"cid"`
	Pin     *Pin   `json:"pin"` // the current pin; null if the CID is no longer pinned
	Removed bool   `json:"removed,omitempty"`
}

// BelowQuery is a request to a peer for indirectly pinned blocks: those in the DAG of a pin, other
// than its root.
type BelowQuery struct {
	Sought []Cid     // blocks to look for; each is reported with one pin that contains it. Empty lists all blocks
	Among  []peer.ID // when listing all, a pin that is not new is listed only by the first of its holders that is in Among
	Whole  bool      `json:",omitempty"` // skip depth-limited pins
	// Namespace, if set, uses only the pins of that namespace.
	Namespace string `json:",omitempty" codec:",omitempty"`
}

// Below is an indirectly pinned block.
type Below struct {
	Cid  Cid
	Root Cid // root CID of the pin
}
