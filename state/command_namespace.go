package state

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// ClaimCommand changes claims on one CID together with the pin that is derived from them. It fails with
// conflict if Expect is out of date, with not_found if a namespace or a claim to delete does not exist,
// with over_quota, and with invalid if the pin does not satisfy the remaining claims.
type ClaimCommand struct {
	Cid cid.Cid
	// Pin is nil if and only if no claim remains. Apply sets its Claimed and Namespace. An existing plain
	// pin first becomes the default namespace's primary claim, which Put and Delete may change like any other.
	Pin    *api.Pin
	Expect uint64 // revision that the pin must currently have; 0 if it must not exist
	// Put creates or replaces claims. A claim that a SetSizesCommand completed stays complete unless
	// its mode changes.
	//
	// The command's subject is the last claim in Put or, if Put is empty, the first in Delete. Result.Claim
	// and Result.View describe it. The audit log records every deleted claim, and the claims written in the
	// subject's namespace. If Put ends with an entry of a trash and Delete is not empty, the command is an unpin,
	// whose subject is the first in Delete.
	Put       []api.Claim
	Delete    []ClaimRef
	Action    string // for the audit log; if empty, nothing is recorded
	By        api.Caller
	RequestID string // if set, a retry returns the first result
	At        time.Time
	NoQuota   bool // accept the claims even if they exceed a quota, as an import must
	// Successor, if defined, is another pin that must have SuccessorRevision, or the command fails with conflict.
	// It needs api.FallbackSince.
	Successor         cid.Cid
	SuccessorRevision uint64
	// Sharding, if set, changes Pin.Sharding, which otherwise stays as stored. It needs api.ShardingSince.
	Sharding *ShardingChange
}

// ClaimRef identifies one of the claims on a CID.
type ClaimRef struct {
	Namespace string
	Key       string
}

// SetSizesCommand stores the measured sizes of pending claims, which then stop being pending. It
// changes neither pins nor the change feed, ignores quotas, and skips claims that are gone, are no
// longer pending or have changed their pin mode.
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

// PutMode says whether a PutNamespaceCommand may create a namespace, update it, or do either.
type PutMode int

// The values of PutMode.
const (
	PutUpdate PutMode = iota // fail with not_found unless the namespace exists
	PutCreate                // fail with conflict if it exists
	PutImport                // create or update it, and store Created and Days
	PutRewind                // like PutUpdate, and drop the usage after At; see Pinset.UsageAhead
)

// PutNamespaceCommand creates or changes a namespace; of the default one, only the trash and erasure code.
// It fails with conflict if it may only create an existing one, and with not_found if it may only update a missing one.
type PutNamespaceCommand struct {
	Name      string
	Mode      PutMode
	Change    api.NamespaceChange
	Created   time.Time        // PutImport only; defaults to At
	Days      []api.DailyUsage // PutImport only; each replaces a lower figure for its day; an invalid date fails the command
	By        api.Caller
	At        time.Time
	RequestID string // if set, a retry after a success succeeds too
}

// RemoveNamespaceCommand removes a namespace with its tokens, webhooks and daily usage. It fails
// with not_found, or with conflict if the namespace has claims or records.
type RemoveNamespaceCommand struct {
	Name      string
	By        api.Caller
	At        time.Time
	RequestID string // if set, a retry after a success succeeds too
}

// PutAPITokenCommand stores a new API token. It fails with not_found if the namespace does not exist,
// and with conflict if another token has the ID. Storing the same token again changes nothing.
type PutAPITokenCommand struct {
	Token     api.StoredToken
	By        api.Caller
	At        time.Time
	RequestID string // if set, a retry after a success succeeds too
}

// RemoveAPITokenCommand removes an API token and those that it is the Parent of. It fails with not_found if there is none, so of
// several attempts to redeem a single-use token only one succeeds.
type RemoveAPITokenCommand struct {
	ID        string
	Action    string // for the audit log; defaults to token_revoke, or upload_url_remove for an upload URL
	By        api.Caller
	At        time.Time
	RequestID string // if set, a retry after a success succeeds too
}

// AuditCommand adds a record to the audit log.
type AuditCommand struct {
	Action    string
	Namespace string  // defaults to the namespace of By
	Cid       cid.Cid // optional
	Detail    string
	By        api.Caller
	At        time.Time
	RequestID string // if set, a retry after a success succeeds too
}

// TrimAuditCommand removes the audit records from before a time.
type TrimAuditCommand struct {
	Before time.Time
	// Through also removes those up to a log index, since Before stops at the first record with a later
	// time. It needs api.IsolationSince.
	Through uint64
}

// Version returns the command version that introduced this command.
func (c ClaimCommand) Version() uint32 {
	if c.Pin != nil && len(c.Pin.UserAllocations) > 0 ||
		slices.ContainsFunc(c.Put, func(claim api.Claim) bool { return len(claim.Options.UserAllocations) > 0 }) {
		return api.NamedHoldersSince
	}
	if c.Pin != nil && !c.Pin.Renewed.IsZero() || slices.ContainsFunc(c.Put, func(claim api.Claim) bool { return !claim.Renewed.IsZero() }) {
		return api.RenewedSince
	}
	if slices.ContainsFunc(c.Put, func(claim api.Claim) bool { return claim.Form != "" }) {
		return api.PromisesSince
	}
	if c.Sharding != nil {
		return shardingVersion(c.Sharding.toProto(), nil)
	}
	if slices.ContainsFunc(c.Put, func(claim api.Claim) bool { return claim.Trashed != nil && claim.Pending }) {
		return api.PendingTrashSince
	}
	if slices.ContainsFunc(c.Put, func(claim api.Claim) bool { return claim.Trashed != nil }) {
		return api.TrashSince
	}
	if c.Successor.Defined() || slices.ContainsFunc(c.Put, func(claim api.Claim) bool { return claim.Fallback && claim.ReplacedBy.Defined() }) {
		return api.FallbackSince
	}
	return api.NamespacesSince
}

// claimRequiredVersion returns the lowest command version that can express op. Version 14 can express a
// pending entry of a trash, and refuses it: requiring 15 would make such a log entry undecodable.
func claimRequiredVersion(op *statepb.ClaimOp) uint32 {
	if version := claimShardingVersion(op); version > 0 {
		return version
	}
	if slices.ContainsFunc(op.GetPut(), layout.InTrash) {
		return api.TrashSince
	}
	if len(op.GetSuccessor()) > 0 || op.GetSuccessorRevision() != 0 || slices.ContainsFunc(op.GetPut(), (*statepb.Claim).GetFallback) {
		return api.FallbackSince
	}
	return api.NamespacesSince
}

// Version returns the command version that introduced this command.
func (c SetSizesCommand) Version() uint32 { return api.NamespacesSince }

// Version returns the lowest command version that can express the command.
func (c PutNamespaceCommand) Version() uint32 {
	return namespaceRequiredVersion(c.op())
}

func namespaceRequiredVersion(op *statepb.PutNamespaceOp) uint32 {
	switch {
	case op == nil:
	case op.ErasureAllowed != nil:
		return api.PromisesSince
	case setsErasure(op):
		return api.ErasureSince
	case op.TrashSeconds != nil:
		return api.TrashSince
	}
	return api.NamespacesSince
}

// Version returns the command version that introduced this command.
func (c RemoveNamespaceCommand) Version() uint32 { return api.NamespacesSince }

// Version returns the command version that introduced this command.
func (c PutAPITokenCommand) Version() uint32 {
	return tokenRequiredVersion(layout.APITokenToProto(c.Token))
}

// Version returns the command version that introduced this command.
func (c RemoveAPITokenCommand) Version() uint32 { return api.NamespacesSince }

// Version returns the command version that introduced this command.
func (c AuditCommand) Version() uint32 { return api.NamespacesSince }

// Version returns the command version that introduced this command.
func (c TrimAuditCommand) Version() uint32 {
	if c.Through > 0 {
		return api.IsolationSince
	}
	return api.NamespacesSince
}

// Encode returns the command as stored in the log.
func (c ClaimCommand) Encode() []byte {
	return encode(&statepb.Command{Op: &statepb.Command_Claim{Claim: c.op()}})
}

func (c ClaimCommand) op() *statepb.ClaimOp {
	op := &statepb.ClaimOp{Cid: c.Cid.Bytes(), Expect: c.Expect, Request: requestID(c.RequestID, c.By), At: c.At.Unix(),
		By: auditedBy(c.Action, c.By), NoQuota: c.NoQuota, Sharding: c.Sharding.toProto()}
	if c.Successor.Defined() {
		op.Successor, op.SuccessorRevision = c.Successor.Bytes(), c.SuccessorRevision
	}
	if c.Pin != nil {
		op.Pin = layout.PinToProto(*c.Pin)
		op.Pin.Cid = nil
	}
	for _, claim := range c.Put {
		op.Put = append(op.Put, layout.ClaimToProto(claim))
	}
	for _, ref := range c.Delete {
		op.Delete = append(op.Delete, &statepb.ClaimRef{Namespace: []byte(ref.Namespace), Key: []byte(ref.Key)})
	}
	return op
}

// Encode returns the command as stored in the log.
func (c SetSizesCommand) Encode() []byte {
	op := &statepb.SetSizesOp{At: c.At.Unix()}
	for _, size := range c.Sizes {
		op.Sizes = append(op.Sizes, &statepb.ClaimSize{Namespace: []byte(size.Namespace), Cid: size.ID.Cid.Bytes(),
			Key: []byte(size.ID.Key), Mode: statepb.Mode(size.Mode.MaxDepth() + 1), Bytes: size.Bytes})
	}
	return encode(&statepb.Command{Op: &statepb.Command_SetSizes{SetSizes: op}})
}

// Encode returns the command as stored in the log.
func (c PutNamespaceCommand) Encode() []byte {
	return encode(&statepb.Command{Op: &statepb.Command_PutNamespace{PutNamespace: c.op()}})
}

func (c PutNamespaceCommand) op() *statepb.PutNamespaceOp {
	change := c.Change
	op := &statepb.PutNamespaceOp{
		Name: []byte(c.Name), MayCreate: c.Mode != PutUpdate, MayUpdate: c.Mode != PutCreate,
		MaxBytes: change.MaxBytes, MaxPins: change.MaxPins, MaxPending: change.MaxPending,
		MaxRate: change.MaxRate, MaxReplication: change.MaxReplication, UnpinGuard: change.UnpinGuard, TrashSeconds: change.TrashSeconds,
		At: c.At.Unix(), By: actor("namespace_update", c.By), Request: requestID(c.RequestID, c.By),
		Detail: []byte(describeChange(change)), ErasureMinSize: change.ErasureMinSize,
	}
	if code := change.Erasure; code != nil && *code == api.ErasureOff {
		op.Erasure = []byte{}
	} else if code != nil {
		op.Erasure = []byte(*code)
	}
	if codes := change.ErasureAllowed; codes != nil && *codes == api.AnyErasure {
		op.ErasureAllowed = []byte{}
	} else if codes != nil {
		op.ErasureAllowed = []byte(*codes)
	}
	switch c.Mode {
	case PutCreate:
		op.By = actor("namespace_create", c.By)
	case PutRewind:
		op.By, op.MayCreate = actor(actionRewind, c.By), false
	case PutImport:
		op.By, op.Created = actor("namespace_import", c.By), layout.Seconds(c.Created)
		for _, day := range c.Days {
			op.Days = append(op.Days, usageDayToProto(day))
		}
	}
	return op
}

// describeChange returns the settings in a change as text, such as "max_pins=10 unpin_guard=true".
func describeChange(c api.NamespaceChange) string {
	return strings.TrimSpace(setting("max_bytes", c.MaxBytes) + setting("max_pins", c.MaxPins) + setting("max_pending", c.MaxPending) +
		setting("max_rate", c.MaxRate) + setting("max_replication", c.MaxReplication) + setting("unpin_guard", c.UnpinGuard) +
		setting("trash_seconds", c.TrashSeconds) + setting("erasure", c.Erasure) + setting("erasure_min_size", c.ErasureMinSize) +
		setting("erasure_allowed", c.ErasureAllowed))
}

func setting[T uint64 | uint32 | bool | string | api.Erasure](name string, value *T) string {
	if value == nil {
		return ""
	}
	return fmt.Sprintf(" %s=%v", name, *value)
}

// Encode returns the command as stored in the log.
func (c RemoveNamespaceCommand) Encode() []byte {
	op := &statepb.RemoveNamespaceOp{Name: []byte(c.Name), At: c.At.Unix(), By: actor("namespace_remove", c.By),
		Request: requestID(c.RequestID, c.By)}
	return encode(&statepb.Command{Op: &statepb.Command_RemoveNamespace{RemoveNamespace: op}})
}

// Encode returns the command as stored in the log.
func (c PutAPITokenCommand) Encode() []byte {
	action := "token_create"
	if c.Token.IsDownloadLink() {
		action = "download_link_create"
	} else if c.Token.Upload != nil {
		action = "upload_url_create"
	}
	op := &statepb.PutAPITokenOp{Id: []byte(c.Token.ID), Token: layout.APITokenToProto(c.Token), At: c.At.Unix(), By: actor(action, c.By),
		Request: requestID(c.RequestID, c.By)}
	return encode(&statepb.Command{Op: &statepb.Command_PutApiToken{PutApiToken: op}})
}

// Encode returns the command as stored in the log.
func (c RemoveAPITokenCommand) Encode() []byte {
	op := &statepb.RemoveAPITokenOp{Id: []byte(c.ID), At: c.At.Unix(), By: actor(c.Action, c.By),
		Request: requestID(c.RequestID, c.By)}
	return encode(&statepb.Command{Op: &statepb.Command_RemoveApiToken{RemoveApiToken: op}})
}

// Encode returns the command as stored in the log.
func (c AuditCommand) Encode() []byte {
	op := &statepb.AuditOp{Namespace: []byte(cmp.Or(c.Namespace, c.By.In())), Cid: c.Cid.Bytes(), Detail: []byte(c.Detail),
		At: c.At.Unix(), By: actor(c.Action, c.By),
		Request: requestID(c.RequestID, c.By)}
	return encode(&statepb.Command{Op: &statepb.Command_Audit{Audit: op}})
}

// Encode returns the command as stored in the log.
func (c TrimAuditCommand) Encode() []byte {
	return encode(&statepb.Command{Op: &statepb.Command_TrimAudit{TrimAudit: &statepb.TrimAuditOp{Before: c.Before.Unix(), Through: c.Through}}})
}

func actor(action string, by api.Caller) *statepb.Actor {
	return &statepb.Actor{Action: []byte(action), User: []byte(by.User), Token: []byte(by.Token), From: []byte(by.From)}
}

// auditedBy returns the action and caller for the audit log, or nil if action is empty.
func auditedBy(action string, by api.Caller) *statepb.Actor {
	if action == "" {
		return nil
	}
	return actor(action, by)
}
