package state

import (
	"fmt"
	"io"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// RecordsSince is the first command version with the table of records.
const RecordsSince uint32 = 11

// Limits of the table of records. Apply enforces them, so changing one requires a new CommandVersion.
const (
	MaxRecordBytes = 64 << 10 // of a value and its secret together
	MaxRecords     = 100_000  // of one kind in one namespace

	maxRecordKind = 32
	maxRecordName = 1024
)

// RecordKey identifies a record.
type RecordKey struct {
	Kind      string
	Namespace string // empty in a cluster-wide record
	Name      string
}

// String describes the record for messages.
func (k RecordKey) String() string {
	if k.Namespace == "" {
		return fmt.Sprintf("%s %.300q", k.Kind, k.Name)
	}
	return fmt.Sprintf("%s %.300q of namespace %s", k.Kind, k.Name, k.Namespace)
}

// Record is a small replicated value that the pinset does not interpret. It never holds its secret, which
// only RecordSecret returns.
type Record struct {
	RecordKey
	Value     string // UTF-8 text
	HasSecret bool
	Revision  uint64 // no two writes to the table get the same
}

// Validate checks the key and the value. Errors: invalid, too_large.
func (r Record) Validate() error {
	if refused := checkRecord(r.RecordKey, []byte(r.Value), nil); refused != nil {
		return refused
	}
	return nil
}

func checkRecord(key RecordKey, value, secret []byte) *api.Error {
	switch {
	case key.Kind == "" || len(key.Kind) > maxRecordKind || strings.Trim(key.Kind, "abcdefghijklmnopqrstuvwxyz0123456789_") != "":
		return api.Errorf(api.CodeInvalid, "invalid record kind %.64q; use 1 to %d lowercase letters, digits and underscores", key.Kind, maxRecordKind)
	case key.Namespace != "" && key.Namespace != api.DefaultNamespace && checkNamespaceName(key.Namespace) != nil:
		return checkNamespaceName(key.Namespace)
	case key.Name == "" || len(key.Name) > maxRecordName || !utf8.ValidString(key.Name) ||
		strings.ContainsFunc(key.Name, func(r rune) bool { return r < ' ' || r >= 0x7f && r <= 0x9f }):
		return api.Errorf(api.CodeInvalid, "invalid %s name %.64q; use 1 to %d bytes of UTF-8 without control characters", key.Kind, key.Name, maxRecordName)
	case len(value)+len(secret) > MaxRecordBytes:
		return api.Errorf(api.CodeTooLarge, "%s is too large; shorten it to at most %d bytes", key, MaxRecordBytes)
	case !utf8.Valid(value):
		return api.Errorf(api.CodeInvalid, "the value of %s must be UTF-8 text", key)
	}
	return nil
}

// Secret is the secret part of a record. It hides its bytes when it is printed or logged.
type Secret []byte

// Format implements fmt.Formatter.
func (Secret) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, "(secret)") }

// MarshalText implements encoding.TextMarshaler.
func (Secret) MarshalText() ([]byte, error) { return []byte("(secret)"), nil }

// RecordChange is a compare-and-swap of one record.
type RecordChange struct {
	Key    RecordKey
	Expect uint64 // revision that the record must currently have; 0 if it must not exist
	Remove bool
	Value  string
	Secret Secret // if empty, the record keeps the one that it has
	// Limit refuses a new record if its namespace has this many of the kind. 0 means MaxRecords.
	Limit  uint32
	Action string // for the audit log, which gets only the record's name; if empty, nothing is recorded
}

// RecordCommand creates, replaces or removes a record. It fails with conflict if Expect is out of date,
// with not_found if the namespace does not exist, and with invalid, too_large or over_quota.
type RecordCommand struct {
	RecordChange
	// Unclaim, if set, deletes the claim that held the record before RecordsSince. Both changes take
	// effect, or neither.
	Unclaim   *ClaimCommand
	By        api.Caller
	At        time.Time
	RequestID string // if set, a retry after a success succeeds too
}

// Version returns the lowest command version that can express the command.
func (RecordCommand) Version() uint32 { return RecordsSince }

// Encode returns the command as stored in the log.
func (c RecordCommand) Encode() []byte {
	op := &statepb.RecordOp{Kind: []byte(c.Key.Kind), Namespace: []byte(c.Key.Namespace), Name: []byte(c.Key.Name),
		Expect: c.Expect, Remove: c.Remove, Value: []byte(c.Value), Secret: c.Secret, Limit: c.Limit,
		At: c.At.Unix(), By: auditedBy(c.Action, c.By), Request: requestID(c.RequestID, c.By)}
	if c.Unclaim != nil {
		op.Unclaim = c.Unclaim.op()
	}
	return encode(&statepb.Command{Op: &statepb.Command_Record{Record: op}})
}
