package api

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multibase"
)

// Limits and defaults of follows.
const (
	MaxFollows    = 100 // per namespace; the default namespace may have ten times as many
	MaxFollowKeep = 100

	DefaultFollowInterval = 5 * time.Minute
	MinFollowInterval     = time.Second
	// MinTenantFollowInterval is the shortest interval for callers that are not administrators.
	MinTenantFollowInterval = time.Minute
	// MaxFollowInterval is half the usual lifetime of an IPNS record, so that renewals are seen in time.
	MaxFollowInterval = 24 * time.Hour

	maxFollowOptions = 2048 // bytes of the pin options as a query string
)

// FollowSpec says which name to follow, and how. For a name that is already followed, zero values keep its settings.
type FollowSpec struct {
	Name string `json:"name"` // /ipns/KEY or /ipns/DOMAIN
	// Keep is the number of complete versions that stay pinned, including the current one. 0 means 1.
	Keep int `json:"keep"`
	// IntervalSeconds is the time between checks. 0 means DefaultFollowInterval.
	IntervalSeconds int64 `json:"interval_seconds"`
	// Pinset is set if the name points to a published pinset, whose entries are pinned. Options.MaxSize
	// then limits their total size.
	Pinset  bool       `json:"pinset,omitempty"`
	Options PinOptions `json:"options"` // the pin options of each version
	// Reset applies to one request. It can also clear keep and interval.
	Reset Reset `json:"-" codec:"-"`
}

// Amended returns the settings s with the changes of a request. Errors have code invalid.
func (s FollowSpec) Amended(request FollowSpec) (FollowSpec, error) {
	ofPins := Reset{All: request.Reset.All}
	if ofPins.All {
		s = FollowSpec{}
	}
	for _, name := range request.Reset.Clear {
		switch name {
		case "keep":
			s.Keep = 0
		case "interval":
			s.IntervalSeconds = 0
		default:
			ofPins.Clear = append(ofPins.Clear, name)
		}
	}
	if err := ofPins.Validate(); err != nil {
		return s, Errorf(CodeInvalid, "%w; a follow also has keep and interval", err)
	}
	return FollowSpec{Name: request.Name, Keep: cmp.Or(request.Keep, s.Keep), IntervalSeconds: cmp.Or(request.IntervalSeconds, s.IntervalSeconds),
		Pinset: request.Pinset || s.Pinset, Options: ofPins.Apply(s.Options).Amended(request.Options)}.Normalized()
}

// Validate checks a request as if the name were new. Errors have code invalid.
func (s FollowSpec) Validate() error {
	_, err := FollowSpec{}.Amended(s)
	return err
}

// FollowState summarizes a follow.
type FollowState string

// The states of a follow.
const (
	FollowResolving FollowState = "resolving" // the name has not been resolved yet
	FollowFetching  FollowState = "fetching"  // the name's target is not complete yet
	FollowCurrent   FollowState = "current"   // the name's target is complete
	FollowFailing   FollowState = "failing"   // the last check failed, or the target cannot be pinned
	FollowRemoving  FollowState = "removing"  // the versions are being unpinned
)

// Follow is a name whose targets the cluster pins for a namespace.
type Follow struct {
	FollowSpec
	ID        string    `json:"id"` // random; a name that is removed and added again gets another
	Namespace string    `json:"namespace"`
	Created   time.Time `json:"created"`
	Creator   string    `json:"creator,omitempty"`

	State    FollowState     `json:"state"`            // resolving, fetching, current, failing or removing
	Target   Cid             `json:"target,omitzero"`  // what the name last resolved to
	Record   *NameRecord     `json:"record,omitempty"` // the first IPNS record on the way to the target; absent for a plain DNSLink
	Versions []FollowVersion `json:"versions"`         // the pinned versions, newest first
	Entries  *FollowEntries  `json:"entries,omitempty"`
	Waiting  *FollowWait     `json:"waiting,omitempty"` // absent unless a new version has too few copies, and for a published pinset
	// Served is the version that gateways serve for the name. It is absent if they resolve the name themselves.
	Served Cid `json:"served,omitzero"`
	FollowHealth
}

// FollowWait counts the copies of a version that a follow waits for.
type FollowWait struct {
	Cid      Cid `json:"cid"`
	Copies   int `json:"copies"`            // complete copies that can be relied on
	Needed   int `json:"needed"`            // the number of copies that ends the wait
	Replaces Cid `json:"replaces,omitzero"` // the old version that is unpinned then; absent while the new one is incomplete
}

// FollowHealth is the result of the latest checks of a follow.
type FollowHealth struct {
	LastCheck    time.Time `json:"last_check,omitzero"`    // absent until the current leader has checked the name
	FailingSince time.Time `json:"failing_since,omitzero"` // absent unless the follow is failing
	LastError    string    `json:"last_error,omitempty"`   // why it is failing
	// Refetching means that the target was complete, but no peer has it now, as after a restore.
	Refetching bool `json:"refetching,omitempty"`
}

// FollowVersion is one target of a followed name.
type FollowVersion struct {
	Cid       Cid       `json:"cid"`
	Seen      time.Time `json:"seen"`               // when the cluster found that the name points to it
	Completed time.Time `json:"completed,omitzero"` // when it had its minimum of replicas; absent while it is being fetched
	Bytes     uint64    `json:"bytes,omitempty"`    // size of a complete version
}

// FollowEntries counts the entries of a followed pinset.
type FollowEntries struct {
	Published uint64 `json:"published"`  // entries in the pinset
	Kept      uint64 `json:"kept"`       // entries that this cluster pins
	KeptBytes uint64 `json:"kept_bytes"` // their total size
}

// NameRecord describes a signed IPNS record.
type NameRecord struct {
	Name     string    `json:"name"`  // /ipns/KEY
	Value    Path      `json:"value"` // what the name points to
	Sequence uint64    `json:"sequence"`
	Expires  time.Time `json:"expires"` // only the owner of the key can extend this
}

// Current returns the newest complete version, if there is one.
func (f Follow) Current() (FollowVersion, bool) {
	for _, version := range f.Versions {
		if !version.Completed.IsZero() {
			return version, true
		}
	}
	return FollowVersion{}, false
}

// Interval returns the time between checks.
func (s FollowSpec) Interval() time.Duration { return time.Duration(s.IntervalSeconds) * time.Second }

// Normalized returns s with its defaults and the canonical form of its name. Errors have code invalid.
func (s FollowSpec) Normalized() (_ FollowSpec, err error) {
	if s.Name, err = ParseIPNSName(s.Name); err != nil {
		return s, err
	}
	if s.Keep == 0 {
		s.Keep = 1
	}
	if s.IntervalSeconds == 0 {
		s.IntervalSeconds = int64(DefaultFollowInterval / time.Second)
	}
	switch o := s.Options; {
	case s.Keep < 1 || s.Keep > MaxFollowKeep:
		return s, Errorf(CodeInvalid, "keep must be from 1 to %d versions", MaxFollowKeep)
	case s.IntervalSeconds < 1 || s.IntervalSeconds > int64(MaxFollowInterval/time.Second):
		return s, Errorf(CodeInvalid, "the interval must be from 1s to 24h")
	case !o.ExpireAt.IsZero() || o.Protect || o.PinUpdate.Defined() || len(o.UserAllocations) > 0 || o.Mode != "" && o.Mode != ModeRecursive:
		return s, Errorf(CodeInvalid, "a follow pins entire versions and removes them itself; omit mode, expiry, protect, pin-update and user-allocations")
	case slices.ContainsFunc(slices.Collect(maps.Keys(o.Metadata)), isReservedMetadata):
		return s, Errorf(CodeInvalid, "the metadata of a follow cannot have the keys %s and %s, or keys that begin with holdfast-", MetaFilesOf, MetaFilesIn)
	case s.Pinset && o.MaxSize == 0:
		return s, Errorf(CodeInvalid, "a followed pinset needs a disk budget; set max-size")
	case len(o.Query().Encode()) > maxFollowOptions:
		return s, Errorf(CodeInvalid, "the pin options of a follow may have %d bytes in all; shorten the name, metadata or origins", maxFollowOptions)
	}
	return s, s.Options.Validate()
}

func isReservedMetadata(key string) bool {
	return key == MetaFilesOf || key == MetaFilesIn || strings.HasPrefix(key, "holdfast-")
}

// ParseIPNSName returns the canonical form of an IPNS key or a DNSLink domain, which may be prefixed with
// /ipns/ or ipns://. That is /ipns/ and the key in base 36 or the domain in lower case. Errors have code invalid.
func ParseIPNSName(text string) (string, error) {
	name := strings.TrimSuffix(strings.TrimPrefix(strings.TrimPrefix(text, "ipns://"), "/ipns/"), "/")
	if len(name) <= maxDomainBytes {
		if id, err := peer.Decode(name); err == nil {
			key, err := peer.ToCid(id).StringOfBase(multibase.Base36)
			return "/ipns/" + key, err
		}
		if domain := strings.TrimSuffix(name, "."); isDomain(domain) {
			return "/ipns/" + strings.ToLower(domain), nil
		}
	}
	return "", Errorf(CodeInvalid, "%s is not an IPNS key or a domain; use /ipns/k51… or /ipns/example.org, without a path", quoteShort(text))
}

// maxDomainBytes leaves room for the prefix _dnslink. in a DNS name of 253 bytes.
const maxDomainBytes = 244

// isDomain reports whether name has at least two valid labels, and is not an IPv4 address.
func isDomain(name string) bool {
	labels := strings.Split(name, ".")
	for _, label := range labels {
		if label == "" || len(label) > 63 || label[0] == '-' || label[len(label)-1] == '-' ||
			strings.Trim(label, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_") != "" {
			return false
		}
	}
	return len(labels) > 1 && strings.Trim(labels[len(labels)-1], "0123456789") != ""
}

// IsDNSLink reports whether a result of ParseIPNSName is a domain rather than a key.
func IsDNSLink(name string) bool { return strings.Contains(name, ".") }

// FollowOp is an operation on follows.
type FollowOp string

// The operations on follows.
const (
	FollowOpAdd    FollowOp = "add"
	FollowOpRemove FollowOp = "remove"
	FollowOpCheck  FollowOp = "check"
	FollowOpHealth FollowOp = "health"
)

// FollowRequest is an operation on the follows of the caller's namespace, as a peer sends it to the leader.
type FollowRequest struct {
	Op       FollowOp
	Spec     FollowSpec // only FollowOpAdd reads more than the name
	KeepPins bool       // for FollowOpRemove: the versions stay pinned
	By       Caller
}

// FollowResult is the leader's response to a FollowRequest.
type FollowResult struct {
	Health  map[string]FollowHealth // by Follow.ID
	Pending bool                    // the check or removal is still running
}
