package api

import (
	"strings"
	"time"
)

// Claim is one namespace's request to keep a CID. The CID stays pinned while it has any claim, with
// options that satisfy all of them. See docs/internals/decisions/namespaces.md.
type Claim struct {
	Namespace string
	ID        ClaimID
	Options   PinOptions // with defaults applied
	Inherited Inherited  // which options came from the defaults
	Created   time.Time  // unique; it changes only if a primary claim is pinned again
	Renewed   time.Time  `json:"-" codec:",omitempty"` // when it was last requested again; zero if never
	Creator   string     // see Caller.Principal

	// Form is the form that the namespace has asked for. If it is empty, that is the one which the pin has. It needs
	// PromisesSince.
	Form Form `json:",omitempty" codec:",omitempty"`

	Pending bool   // the size is not known yet, because no peer has all blocks
	Bytes   uint64 // the size that counts toward the quota; provisional while Pending
	Limit   uint64 // the largest size that the quota allows a pending claim; 0 means no limit
	// Exempt is the part of Bytes that is neither billed nor counted toward the quota. Only the leader sets it.
	Exempt uint64 `json:"-" codec:"-"`

	// ReplacedBy, if defined, names the claim of the same namespace that replaces this one. This one is
	// removed once the replacement is fully pinned or is itself removed.
	ReplacedBy ClaimID
	// Fallback keeps this claim, and clears ReplacedBy, if the replacement is removed first.
	Fallback bool `json:",omitempty" codec:",omitempty"`

	// Trashed is set for an entry of a trash. Namespace is then the owner's name followed by "/trash", Created is
	// the time of the unpin, and the expiry in Options is when the entry leaves the trash.
	Trashed *Trashed `json:",omitempty" codec:",omitempty"`
}

// QuotasBindSince is the command version from which content that does not fit max-bytes is refused even if it has
// been fetched. No peer then reports a claim as pinned while it AwaitsQuota.
const QuotasBindSince uint32 = 19

// AwaitsQuota reports whether the namespace's max-bytes may yet refuse the claim.
func (c Claim) AwaitsQuota() bool { return c.Pending && c.Limit > 0 }

// ClaimID identifies a claim within its namespace.
type ClaimID struct {
	Cid Cid
	// Key distinguishes claims on one CID. It is empty for the primary claim, which the REST API and
	// the proxy write. Each request to the Pinning Service API has a key of its own.
	Key string `codec:",omitempty"`
}

// Defined reports whether id is set, that is, whether it has a CID.
func (id ClaimID) Defined() bool { return id.Cid.Defined() }

// String returns the CID, followed by a dot and the key if there is one.
func (id ClaimID) String() string {
	if id.Key == "" {
		return id.Cid.String()
	}
	return id.Cid.String() + "." + id.Key
}

// maxClaimKey is the maximum length of ClaimID.Key, in bytes.
const maxClaimKey = 32

// ParseClaimID parses the result of ClaimID.String. Errors have code invalid.
func ParseClaimID(text string) (ClaimID, error) {
	root, key, dotted := strings.Cut(text, ".")
	c, err := DecodeCid(root)
	if err != nil {
		return ClaimID{}, err
	}
	if dotted && (key == "" || len(key) > maxClaimKey || strings.Trim(key, "0123456789abcdefghijklmnopqrstuvwxyz") != "") {
		return ClaimID{}, Errorf(CodeInvalid, "invalid claim key %s; it must be 1 to %d lowercase letters and digits", quoteShort(key), maxClaimKey)
	}
	return ClaimID{Cid: c, Key: key}, nil
}
