package api

import (
	"cmp"
	"time"
)

// DefaultNamespace holds the pins of callers that name no namespace. It always exists and has no quota.
const DefaultNamespace = "default"

// AllNamespaces selects the pins of all namespaces, each CID once with its merged options. Only
// administrators may use it, and only to read.
const AllNamespaces = "*"

// NamespacesSince is the first version of the Raft log commands that supports namespaces, claims,
// API tokens and the audit log.
const NamespacesSince uint32 = 8

const maxNamespaceName = 63

// ValidateNamespace checks the name of a namespace. Errors have code invalid.
func ValidateNamespace(name string) error {
	valid := name != "" && len(name) <= maxNamespaceName && name[0] != '-'
	for _, c := range []byte(name) {
		valid = valid && (c >= 'a' && c <= 'z' || c >= '0' && c <= '9' || c == '-')
	}
	if !valid {
		return Errorf(CodeInvalid, "invalid namespace name %s; use 1 to %d lowercase letters, digits and hyphens, such as customer-17",
			quoteShort(name), maxNamespaceName)
	}
	return nil
}

// Namespace is a separate set of pins with its own tokens, quota and usage.
type Namespace struct {
	Name       string         `json:"name"`
	Created    time.Time      `json:"created,omitzero"` // absent for the default namespace
	Quota      Quota          `json:"quota"`
	UnpinGuard bool           `json:"unpin_guard"` // whether mass unpins need confirmation
	Usage      NamespaceUsage `json:"usage"`
	Suspension Suspension     `json:"suspension,omitzero" codec:",omitempty"` // absent unless the namespace is suspended
	Trash      Trash          `json:"trash,omitzero" codec:",omitempty"`      // absent if it is off and empty
	// Erasure is the code in which new pins of at least ErasureMinSize bytes are stored, unless they ask for a form,
	// replication or holders; absent if there is none.
	Erasure        Erasure `json:"erasure,omitempty" codec:",omitempty"`
	ErasureMinSize uint64  `json:"erasure_min_size,omitempty" codec:",omitempty"` // absent for the default of 64 MiB
	// ErasureAllowed has the other codes that tokens without the scope admin may ask for, such as "4+2,8+3", or is "none";
	// absent if they may ask for any.
	ErasureAllowed string `json:"erasure_allowed,omitempty" codec:",omitempty"`
}

// DefaultErasureMinSize is the size from which a namespace's erasure code applies, unless it sets another.
const DefaultErasureMinSize = 64 << 20

// ErasureFrom returns the size from which the namespace's erasure code applies.
func (n Namespace) ErasureFrom() uint64 { return cmp.Or(n.ErasureMinSize, DefaultErasureMinSize) }

// Quota limits a namespace. A limit of 0 means no limit.
type Quota struct {
	MaxBytes       uint64 `json:"max_bytes"`       // logical bytes, not counting replicas
	MaxPins        uint64 `json:"max_pins"`        // number of claims
	MaxPending     uint64 `json:"max_pending"`     // number of claims whose content is not complete yet
	MaxRate        uint32 `json:"max_rate"`        // requests per second on each peer
	MaxReplication uint32 `json:"max_replication"` // highest replication factor of a pin
}

// NamespaceUsage holds the running counters of a namespace.
type NamespaceUsage struct {
	Pins    uint64 `json:"pins"`    // number of claims
	Pending uint64 `json:"pending"` // claims whose content is not complete yet
	Bytes   uint64 `json:"bytes"`   // logical bytes: the sum of the claims' sizes, with the trash, not counting replicas
}

// BytesLeft returns how many more bytes the namespace may store, and false if it has no such limit.
func (n Namespace) BytesLeft() (bytes uint64, limited bool) {
	return n.Quota.MaxBytes - min(n.Quota.MaxBytes, n.Usage.Bytes), n.Quota.MaxBytes > 0
}

// NamespaceChange holds the settings to give a namespace. Absent settings stay as they are, or are 0
// in a new namespace.
type NamespaceChange struct {
	MaxBytes       *uint64 `json:"max_bytes,omitempty"`       // logical bytes; 0 removes the limit
	MaxPins        *uint64 `json:"max_pins,omitempty"`        // number of claims; 0 removes the limit
	MaxPending     *uint64 `json:"max_pending,omitempty"`     // incomplete claims; 0 removes the limit
	MaxRate        *uint32 `json:"max_rate,omitempty"`        // requests per second on each peer; 0 removes the limit
	MaxReplication *uint32 `json:"max_replication,omitempty"` // highest replication factor; 0 removes the limit
	UnpinGuard     *bool   `json:"unpin_guard,omitempty"`     // whether mass unpins need confirmation
	// TrashSeconds is how long later unpins stay in the trash; 0 turns it off. The default namespace has only this and the erasure settings.
	TrashSeconds *uint64 `json:"trash_seconds,omitempty" codec:",omitempty"`
	// Erasure is the code for large new pins, such as 4+2; "off" removes it.
	Erasure        *Erasure `json:"erasure,omitempty" codec:",omitempty"`
	ErasureMinSize *uint64  `json:"erasure_min_size,omitempty" codec:",omitempty"` // bytes from which the code applies; 0 means 64 MiB
	// ErasureAllowed has the codes that tokens without the scope admin may ask for, such as "4+2,8+3", or is "none" or "any".
	ErasureAllowed *string `json:"erasure_allowed,omitempty" codec:",omitempty"`
}

// ErasureOff, like the empty string, removes the erasure code in a NamespaceChange.
const ErasureOff Erasure = "off"

// Values of ErasureAllowed that are no list of codes.
const (
	AnyErasure = "any" // only in a NamespaceChange, where the empty string means the same
	NoErasure  = "none"
)

// UsageReport is the current and past usage of a namespace.
type UsageReport struct {
	Namespace string         `json:"namespace"`
	Usage     NamespaceUsage `json:"usage"`
	Quota     Quota          `json:"quota"`
	Days      []DailyUsage   `json:"days"` // oldest first; the last day may be incomplete
	// ReservedBytes is the part of the quota that unfinished resumable uploads set aside; absent if there are none.
	ReservedBytes uint64 `json:"reserved_bytes,omitempty"`
	// GBMonths is the total of the days in GB-months.
	GBMonths float64 `json:"gb_months"`
	// Served is the total traffic of the days; absent if there was none.
	Served Traffic `json:"served,omitzero"`
}

// DailyUsage is the storage and traffic of a namespace on one day.
type DailyUsage struct {
	Day       string `json:"day"`        // date in UTC, such as 2030-01-31
	ByteHours uint64 `json:"byte_hours"` // logical bytes multiplied by the hours for which they were stored
	// GBMonths is the same amount in GB-months; absent if it is 0, and in exports.
	GBMonths float64 `json:"gb_months,omitempty" codec:"-"`
	// Served is the traffic of the day; absent if there was none, and in exports.
	Served Traffic `json:"served,omitzero" codec:"-"`
}
