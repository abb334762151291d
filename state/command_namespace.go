package state

import (
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// ClaimCommand changes claims on one CID together with the pin that is derived from them.
//
// If the CID has a plain pin, Apply first turns that into the default namespace's primary claim,
// which the command may replace or delete like any other. The pin then stays claimed until its last
// claim goes. Apply sets Pin.Claimed and Pin.Namespace itself.
//
// The command's subject is the last claim in Put or, if Put is empty, the first in Delete.
// Result.Claim and Result.View describe it, and the audit log records the changes in its namespace.
//
// It fails with conflict if Expect is out of date, with not_found if a namespace or a claim to delete
// does not exist, with over_quota, and with invalid if Pin does not satisfy the remaining claims (INV-CLAIM).
type ClaimCommand struct {
	Cid    cid.Cid
	Pin    *api.Pin // nil if and only if no claim remains
	Expect uint64   // revision that the pin must currently have; 0 if it must not exist
	// Put creates or replaces claims. A claim that a SetSizesCommand completed stays complete unless
	// its mode changes.
	Put       []api.Claim
	Delete    []ClaimRef
	Action    string // for the audit log; if empty, nothing is recorded
	By        api.Caller
	RequestID string // if set, a retry returns the first result
	At        time.Time
	NoQuota   bool // accept the claims even if they exceed a quota, as an import must
}

// ClaimRef identifies one of the claims on a CID.
type ClaimRef struct {
	Namespace string
	Key       string
}

// SetSizesCommand completes pending claims. It changes neither pins nor the change feed, ignores
// quotas, and skips claims that are gone, complete or of another mode.
type SetSizesCommand struct {
	Sizes []ClaimSize
	At    time.Time
}

// ClaimSize is the measured size of a claim's content.
type ClaimSize struct {
	Namespace string
	ID        api.ClaimID
	Mode      api.PinMode // mode of the claim when it was measured
	Bytes     uint64
}

// PutMode says what a PutNamespaceCommand expects to find.
type PutMode int

// The values of PutMode.
const (
	PutUpdate PutMode = iota // fail with not_found unless the namespace exists
	PutCreate                // fail with conflict if it exists
	PutImport                // create or update it, and store Created and Days
)

// PutNamespaceCommand creates or changes a namespace other than the default one. Result.Namespace
// returns the outcome.
type PutNamespaceCommand struct {
	Name    string
	Mode    PutMode
	Change  api.NamespaceChange
	Created time.Time        // PutImport only; defaults to At
	Days    []api.DailyUsage // PutImport only; each replaces a lower figure for its day
	By      api.Caller
	At      time.Time
}

// RemoveNamespaceCommand removes a namespace with its tokens and daily usage. It fails with
// not_found, or with conflict if the namespace has claims.
type RemoveNamespaceCommand struct {
	Name string
	By   api.Caller
	At   time.Time
}

// PutAPITokenCommand stores a new API token. It fails with not_found if the namespace does not exist,
// and with conflict if another token has the ID. Storing the same token again changes nothing.
type PutAPITokenCommand struct {
	Token api.StoredToken
	By    api.Caller
	At    time.Time
}

// RemoveAPITokenCommand removes an API token. It fails with not_found if there is none, so of
// several attempts to redeem a single-use token only one succeeds.
type RemoveAPITokenCommand struct {
	ID     string
	Action string // for the audit log; defaults to token_revoke, or upload_url_remove for an upload URL
	By     api.Caller
	At     time.Time
}

// AuditCommand adds a record to the audit log.
type AuditCommand struct {
	Action    string
	Namespace string  // defaults to the namespace of By
	Cid       cid.Cid // optional
	Detail    string
	By        api.Caller
	At        time.Time
}

// TrimAuditCommand removes the audit records from before a time.
type TrimAuditCommand struct {
	Before time.Time
}

// Version returns the command version that introduced this command.
func (c ClaimCommand) Version() uint32 { return api.NamespacesSince }

// Version returns the command version that introduced this command.
func (c SetSizesCommand) Version() uint32 { return api.NamespacesSince }

// Version returns the command version that introduced this command.
func (c PutNamespaceCommand) Version() uint32 { return api.NamespacesSince }

// Version returns the command version that introduced this command.
func (c RemoveNamespaceCommand) Version() uint32 { return api.NamespacesSince }

// Version returns the command version that introduced this command.
func (c PutAPITokenCommand) Version() uint32 { return api.NamespacesSince }

// Version returns the command version that introduced this command.
func (c RemoveAPITokenCommand) Version() uint32 { return api.NamespacesSince }

// Version returns the command version that introduced this command.
func (c AuditCommand) Version() uint32 { return api.NamespacesSince }

// Version returns the command version that introduced this command.
func (c TrimAuditCommand) Version() uint32 { return api.NamespacesSince }
