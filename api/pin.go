package api

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// PinMode says how much of a DAG a pin keeps: recursive, direct, or recursive-N, which is
// the blocks of the first N levels below the root and the root. What the root links to is
// level 1, what that links to level 2; a block that is reached on several ways has the
// lowest level of these.
type PinMode string

// The modes that keep all and the one block of the CID. ModeOfDepth has those between them.
const (
	ModeRecursive PinMode = "recursive"
	ModeDirect    PinMode = "direct"
)

// MaxPinDepth is the most levels that a pin can keep without keeping all. A block may have
// to be looked at once for each.
const MaxPinDepth = 64

// levelsPrefix begins the modes that keep some levels.
const levelsPrefix = string(ModeRecursive) + "-"

// ParsePinMode reads a mode; "" is recursive, anything unknown is invalid.
func ParsePinMode(text string) (PinMode, error) {
	switch PinMode(text) {
	case "", ModeRecursive:
		return ModeRecursive, nil
	case ModeDirect:
		return ModeDirect, nil
	}
	if mode, err := ModeOfDepth(PinMode(text).MaxDepth()); err == nil && string(mode) == text {
		return mode, nil
	}
	return "", Errorf(CodeInvalid, "unknown pin mode %q; it is recursive, direct, or recursive-N for N levels of blocks below the root, at most %d", text, MaxPinDepth)
}

// ModeOfDepth is the mode that keeps so many levels below the root: 0 is direct, and -1,
// which is all, recursive. Others than these are invalid above MaxPinDepth.
func ModeOfDepth(depth int) (PinMode, error) {
	switch {
	case depth == -1:
		return ModeRecursive, nil
	case depth == 0:
		return ModeDirect, nil
	case depth > 0 && depth <= MaxPinDepth:
		return PinMode(levelsPrefix + strconv.Itoa(depth)), nil
	}
	return "", Errorf(CodeInvalid, "the depth is %d; it is -1 for the whole DAG, 0 for the one block of the CID, or how many levels below that are kept, at most %d", depth, MaxPinDepth)
}

// MaxDepth is how many levels below the root a mode keeps, and what the incumbent's JSON
// shows for it: -1 for the whole DAG, 0 for the one block.
func (m PinMode) MaxDepth() int {
	switch m {
	case "", ModeRecursive:
		return -1
	case ModeDirect:
		return 0
	}
	if levels, ok := strings.CutPrefix(string(m), levelsPrefix); ok {
		if depth, err := strconv.Atoi(levels); err == nil && depth > 0 {
			return depth
		}
	}
	return -1
}

// within is the mode that is meant by a mode and a depth together, as clients of the
// incumbent send them: there a pin of some levels is recursive, with a depth.
func (m PinMode) within(depth int) (PinMode, error) {
	mode, err := ModeOfDepth(depth)
	if err == nil && m != "" && m != ModeRecursive && m != mode {
		return "", Errorf(CodeInvalid, "the mode is %s and the depth %d, which is %s; give one of them", m, depth, mode)
	}
	return mode, err
}

// Covers says whether a pin keeps at least as much of a DAG as one of another mode.
func (m PinMode) Covers(other PinMode) bool {
	has, wants := m.MaxDepth(), other.MaxDepth()
	return has < 0 || wants >= 0 && has >= wants
}

// PinType is the incumbent's kind of a pin. We make data pins only; the other
// names are known so that filters and imports can speak of them.
type PinType string

// The types. TypeAll is for filters.
const (
	TypeData       PinType = "pin"
	TypeMeta       PinType = "meta-pin"
	TypeClusterDAG PinType = "clusterdag-pin"
	TypeShard      PinType = "shard-pin"
	TypeAll        PinType = "all"
)

// ParsePinType reads the name of a type; an unknown one is invalid.
func ParsePinType(text string) (PinType, error) {
	t := PinType(text)
	if slices.Contains([]PinType{TypeData, TypeMeta, TypeClusterDAG, TypeShard, TypeAll}, t) {
		return t, nil
	}
	return "", Errorf(CodeInvalid, "unknown pin type %q; the types are pin, meta-pin, clusterdag-pin, shard-pin and all", text)
}

// Everywhere as a replication factor asks for a replica on every peer.
const Everywhere = -1

// Pin is one entry of the pinset: what must be kept, and by whom.
type Pin struct {
	PinOptions
	Cid         Cid       `json:"cid"`
	Type        PinType   `json:"type"`
	Allocations []peer.ID `json:"allocations"`                           // the peers that hold a replica; empty: every peer
	MaxDepth    int       `json:"max_depth"`                             // the mode as a number: how many levels below the root are kept; -1: all
	Reference   *Cid      `json:"reference" codec:"reference,omitempty"` // always null; kept for the incumbent's clients
	Timestamp   time.Time `json:"timestamp"`                             // when the pin was last asked for, to the microsecond; a whole second where no more is known
	Revision    uint64    `json:"revision,omitempty"`                    // log index of the last change; 0: never stored
	Inherited   Inherited `json:"-"`                                     // is the pinset's own note
}

// UnmarshalJSON reads a pin; without it the promoted method of PinOptions
// would hide the fields of Pin.
func (p *Pin) UnmarshalJSON(data []byte) error {
	var options PinOptions
	read := struct {
		*plainOptions
		Origins     []string        `json:"origins"`
		Cid         Cid             `json:"cid"`
		Type        PinType         `json:"type"`
		Allocations []string        `json:"allocations"` // peer.ID would read each as a document of its own
		MaxDepth    *int            `json:"max_depth"`
		Reference   *Cid            `json:"reference"`
		Timestamp   syntax.JSONTime `json:"timestamp"`
		Revision    uint64          `json:"revision"`
		// These hide the fields of the options to accept more spellings.
		ExpireAt syntax.JSONTime    `json:"expire_at"`
		Metadata syntax.JSONStrings `json:"metadata"`
		MaxSize  syntax.JSONSize    `json:"max_size"`
	}{plainOptions: (*plainOptions)(&options)}
	if err := json.Unmarshal(data, &read); err != nil {
		return fmt.Errorf("read pin: %w", err)
	}
	var err error
	if options.Origins, err = ParseOrigins(read.Origins); err != nil {
		return fmt.Errorf("read pin: %w", err)
	}
	options.ExpireAt, options.Metadata, options.MaxSize = time.Time(read.ExpireAt), read.Metadata, Bytes(read.MaxSize)
	var holders []peer.ID
	if read.Allocations != nil {
		holders = make([]peer.ID, len(read.Allocations))
	}
	for i, text := range read.Allocations {
		if holders[i], err = DecodePeer(text); err != nil {
			return fmt.Errorf("read pin: %w", err)
		}
	}
	*p = Pin{PinOptions: options, Cid: read.Cid, Type: read.Type, Allocations: holders,
		Reference: read.Reference, Timestamp: time.Time(read.Timestamp), Revision: read.Revision}
	if read.MaxDepth != nil {
		p.MaxDepth = *read.MaxDepth
	}
	p.complete(read.MaxDepth != nil)
	return nil
}

// IsEverywhere says that every peer holds a replica.
func (p Pin) IsEverywhere() bool { return p.ReplicationFactorMin == Everywhere }

// Needed is how many peers must have a pin for it to count as kept. Of one for all
// peers it is one: a peer that joins later has none of them yet.
func (p Pin) Needed() int { return max(1, min(p.ReplicationFactorMin, len(p.Allocations))) }

// MetaFilesOf is the metadata of pins for a peer's tree of files (MFS), with the ID
// of the peer.
const MetaFilesOf = "files-of"

// MetaFilesIn is their metadata with the ID of the repository that the tree was in.
const MetaFilesIn = "files-in"

// MetaReplacedBy is the metadata of a pin that goes as soon as another is as safe,
// with the CID of that. Whoever asks for the pin again takes it off.
const MetaReplacedBy = "holdfast-replaced-by"

// The names of pins that a peer makes for itself in an IPFS node elsewhere. They are no content
// that anybody asked for.
const (
	NoteAdded = "holdfast: being added"   // what an add has written so far
	NoteOwner = "holdfast: node of peer " // then whose the node is, and the repository's ID
)

// IsNote says whether a pin of an IPFS node is there for a peer alone.
func IsNote(name string) bool { return name == NoteAdded || strings.HasPrefix(name, NoteOwner) }

// IsFiles says whether a peer has made the pin for its tree of files. Nobody else's
// pins have such a root: it is a folder with the tree, within the CID itself.
func (p Pin) IsFiles() bool {
	const identity = 0 // of multihashes
	return p.Metadata[MetaFilesOf] != "" && p.Cid.Prefix().MhType == identity
}

// AllocatedTo says whether a peer holds a replica.
func (p Pin) AllocatedTo(id peer.ID) bool {
	return p.IsEverywhere() || slices.Contains(p.Allocations, id)
}

// Expired says whether the pin's time is over.
func (p Pin) Expired(now time.Time) bool {
	return !p.ExpireAt.IsZero() && !now.Before(p.ExpireAt)
}

// PinRequest asks the cluster to keep a CID. RequestID makes a repeat safe:
// the second of two requests with one id returns the result of the first.
type PinRequest struct {
	Cid     Cid
	Options PinOptions
	// Allocations, when set, are those that an add has written all blocks to: they hold the pin,
	// unless others have it already. Where they are too few others fetch it.
	Allocations []peer.ID
	// Failed are those that this add could not write to. They are not given the pin.
	Failed []peer.ID `json:",omitempty"`
	// Written is how many bytes this add has written, for all its roots: who takes the place of one
	// that failed must have room for them.
	Written   uint64 `json:",omitempty"`
	RequestID string
	// Revision, unless 0, is the only one at which the pin is replaced; at any
	// other it is a conflict. A recursive pin may then become a direct one.
	Revision uint64
	// Force lets the options take the protection off an existing pin, end it
	// earlier, and keep less of it.
	Force bool `json:",omitempty"`
	// Keep leaves an existing pin what Options do not name, and at least its time;
	// otherwise it is replaced.
	Keep bool
	By   Asker // who asks
}

// UnpinRequest asks the cluster to let go of a CID.
type UnpinRequest struct {
	Cid       Cid
	RequestID string
	Force     bool `json:",omitempty"` // also if the pin is protected
	// Revision, unless 0, is the only one at which the pin goes; at any other it is
	// a conflict. Whoever names it replaces the pin, and is not asked whether so many
	// are meant.
	Revision uint64 `json:",omitempty"`
	// Confirm is the token of an unconfirmed request that is repeated.
	Confirm string `json:",omitempty"`
	By      Asker  // who asks
}

// UnpinPreview is what an unpin would do, and has not done.
type UnpinPreview struct {
	Pin       Pin  `json:"pin"`       // that would go, as it stands
	Protected bool `json:"protected"` // it goes only when that is forced
	// LastCopy is whether no other pin keeps the content: it is gone for good once
	// the peers have collected their garbage. null: that would have taken too long
	// to find out.
	LastCopy *bool `json:"last_copy"`
	// KeptBy is another pin that the content is below, and that keeps it.
	KeptBy *Cid `json:"kept_by,omitempty"`

	Line int    `json:"-"` // of the bulk write that it answers
	Cid  Cid    `json:"-"` // that was asked about
	Err  *Error `json:"-"` // why nothing would go
}

// PinResult is the stored pin (of an unpin: the pin as it was) and the log
// index that a reader can wait for.
type PinResult struct {
	Pin   Pin
	Index uint64
}

// PinFilter selects pins of the pinset, in the order of their CIDs' bytes. A
// pin must meet every condition; the zero value selects all pins.
type PinFilter struct {
	Types         []PinType         `json:",omitempty"` // none or TypeAll: every type
	Peer          peer.ID           `json:",omitempty"` // "": every peer; else only those allocated to it
	Name          string            `json:",omitempty"` // "": any; else exactly this one
	NamePrefix    string            `json:",omitempty"` // "": any; else names that begin so, byte by byte
	Meta          map[string]string `json:",omitempty"` // each key with exactly this value
	CreatedAfter  time.Time         // zero: no bound; else only pins with a later Timestamp
	CreatedBefore time.Time         // zero: no bound; else only pins with an earlier Timestamp
	After         Cid               // undefined: from the start; else only what follows it
	Limit         int               // 0: no limit
}

// Selects says whether a pin meets the conditions; After and Limit are none.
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

// ParseTime reads a time for a filter: RFC 3339, a date such as 2030-01-31 (UTC), or whole
// unix seconds. One outside of the years 1 to 9999 is invalid, and so is a year alone.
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
		return time.Time{}, Errorf(CodeInvalid, "%q is not a time such as 2030-01-31T12:00:00Z, nor unix seconds", text)
	}
	return at, nil
}

// SelectsType says whether pins of a type can be selected.
func (f PinFilter) SelectsType(t PinType) bool {
	return len(f.Types) == 0 || slices.Contains(f.Types, t) || slices.Contains(f.Types, TypeAll)
}

// SelectsAll says that every pin meets the conditions.
func (f PinFilter) SelectsAll() bool {
	return (len(f.Types) == 0 || slices.Contains(f.Types, TypeAll)) && f.Peer == "" && f.Name == "" &&
		f.NamePrefix == "" && len(f.Meta) == 0 && f.CreatedAfter.IsZero() && f.CreatedBefore.IsZero()
}

// ReadPoint says what a read must show. The zero value: what the asked peer
// has, and what was written through it.
type ReadPoint struct {
	Consistent bool   // everything that was acknowledged, by any peer, before the read
	Index      uint64 // everything up to this log index, such as that of a write
}

// Change is one change of the pinset: at this index, this CID was pinned,
// changed or removed (read the pinset to see which).
type Change struct {
	Index uint64
	Cid   Cid
}

// PinChange is a Change with what stands in the pinset now, which may be newer
// than the change.
type PinChange struct {
	Index   uint64 `json:"index"`
	Cid     Cid    `json:"cid"`
	Pin     *Pin   `json:"pin"` // null: the CID is not pinned any more
	Removed bool   `json:"removed,omitempty"`
}

// BelowQuery asks a peer for blocks that its pins keep without being their roots.
type BelowQuery struct {
	Sought []Cid     // these, with one pin each; none: all that there are
	Among  []peer.ID // of all: from those pins whose first holder among these the peer is
	Whole  bool      `json:",omitempty"` // only from pins that keep all that is below them
}

// Below is a block that is kept through a recursive pin above it.
type Below struct {
	Cid  Cid
	Root Cid // of the pin
}
