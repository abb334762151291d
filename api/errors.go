package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
)

// Code says what kind of failure an Error is. Codes cross the wire between
// peers and to clients, so they are only ever added, never renamed.
type Code string

// The codes, each with the sentence that a caller may rely on.
const (
	CodeInvalid        Code = "invalid"          // the request can never succeed as it is
	CodeUnauthorized   Code = "unauthorized"     // no valid credentials
	CodeForbidden      Code = "forbidden"        // valid credentials, but not for this
	CodeNotFound       Code = "not_found"        // the thing that was named does not exist
	CodeNotEnoughPeers Code = "not_enough_peers" // fewer peers can hold the pin than its minimum asks for
	CodeConflict       Code = "conflict"         // somebody changed the pin meanwhile; read it again and decide again
	CodeProtected      Code = "protected"        // the pin is protected; unpinning it has to be forced
	CodeUnconfirmed    Code = "unconfirmed"      // so many pins went that somebody has to confirm that it is meant; the error has the token to repeat the request with
	CodeTooLarge       Code = "too_large"        // the request is over a limit
	CodeRateLimited    Code = "rate_limited"     // too many requests; try again later
	CodeInternal       Code = "internal"         // a fault of ours
	CodeUnsupported    Code = "unsupported"      // this peer knows the request and does not offer it
	CodeNoLeader       Code = "no_leader"        // nothing was logged: there is no leader that could
	CodeUnavailable    Code = "unavailable"      // a peer or a part of one cannot be reached now; nothing was changed
	CodeUnknownOutcome Code = "unknown_outcome"  // leadership was lost in mid-commit, or all holders of an add were restarted in the middle of it; the change may or may not take effect, and repeating the request (same request id) is safe
	CodeNoSpace        Code = "no_space"         // the disk is full, or its reserve is reached
	CodeGone           Code = "gone"             // it was there and is not kept any more; the message says how to go on
)

// statusOf is the one table between codes and HTTP statuses: restapi reads it
// forwards, client reads it backwards.
var statusOf = []struct {
	code   Code
	status int
}{
	{CodeInvalid, http.StatusBadRequest},
	{CodeUnauthorized, http.StatusUnauthorized},
	{CodeForbidden, http.StatusForbidden},
	{CodeNotFound, http.StatusNotFound},
	{CodeNotEnoughPeers, http.StatusConflict},
	{CodeConflict, http.StatusPreconditionFailed},
	{CodeProtected, http.StatusLocked},
	{CodeUnconfirmed, http.StatusPreconditionRequired},
	{CodeTooLarge, http.StatusRequestEntityTooLarge},
	{CodeRateLimited, http.StatusTooManyRequests},
	{CodeInternal, http.StatusInternalServerError},
	{CodeUnsupported, http.StatusNotImplemented},
	// The first code of a status is what the status alone means.
	{CodeUnavailable, http.StatusServiceUnavailable},
	{CodeNoLeader, http.StatusServiceUnavailable},
	{CodeUnknownOutcome, http.StatusGatewayTimeout},
	{CodeNoSpace, http.StatusInsufficientStorage},
	{CodeGone, http.StatusGone},
}

// Codes are all that there are.
func Codes() []Code {
	out := make([]Code, 0, len(statusOf))
	for _, row := range statusOf {
		out = append(out, row.code)
	}
	return out
}

// HTTPStatus returns the status of a code; an unknown code is a fault of ours.
func (c Code) HTTPStatus() int {
	for _, row := range statusOf {
		if row.code == c {
			return row.status
		}
	}
	return http.StatusInternalServerError
}

// CodeOfHTTPStatus returns the code that a bare HTTP status stands for.
func CodeOfHTTPStatus(status int) Code {
	for _, row := range statusOf {
		if row.status == status {
			return row.code
		}
	}
	if status >= 400 && status < 500 {
		return CodeInvalid
	}
	return CodeInternal
}

// Error is the one error type of the system. It keeps its code from the peer
// where it happened to the user's terminal.
type Error struct {
	Code    Code   `json:"code"`
	Message string `json:"message"` // what went wrong and what to do, for a person
	Err     error  `json:"-"`       // the cause; stays in the process
	// Reason is why a pin failed, where that is more than Code says. It stays in the
	// process, too: statuses tell it.
	Reason PinReason `json:"-"`
	// Confirm is the token that makes a request which is unconfirmed go through.
	Confirm string `json:"confirm,omitempty"`
}

// Errorf makes an Error. A %w verb keeps the cause for errors.Is and errors.As.
func Errorf(code Code, format string, args ...any) *Error {
	err := fmt.Errorf(format, args...)
	return &Error{Code: code, Message: err.Error(), Err: errors.Unwrap(err)}
}

// Because says for which reason a pin failed, and returns the error.
func (e *Error) Because(reason PinReason) *Error {
	e.Reason = reason
	return e
}

// Error returns the message.
func (e *Error) Error() string { return e.Message }

// Unwrap returns the cause, or nil.
func (e *Error) Unwrap() error { return e.Err }

// Is says that two Errors match when their codes do, so that
// errors.Is(err, api.ErrNotFound) works across the wire.
func (e *Error) Is(target error) bool {
	t, ok := target.(*Error)
	return ok && t.Code == e.Code && t.Message == ""
}

// Targets for errors.Is. They match every Error of their code.
var (
	ErrInvalid        = &Error{Code: CodeInvalid}
	ErrNotFound       = &Error{Code: CodeNotFound}
	ErrNotEnoughPeers = &Error{Code: CodeNotEnoughPeers}
	ErrConflict       = &Error{Code: CodeConflict}
	ErrUnconfirmed    = &Error{Code: CodeUnconfirmed}
	ErrProtected      = &Error{Code: CodeProtected}
	ErrNoLeader       = &Error{Code: CodeNoLeader}
	ErrUnavailable    = &Error{Code: CodeUnavailable}
	ErrUnknownOutcome = &Error{Code: CodeUnknownOutcome}
	ErrNoSpace        = &Error{Code: CodeNoSpace}
)

// ErrNodeAway is in the chain of what fails because a peer's IPFS node runs elsewhere
// and does not answer, or has lost its whole repository while it ran: nothing that it
// holds can be had.
var ErrNodeAway = errors.New("cannot be used")

// CodeOf returns the code of an error: that of the first Error in its chain,
// unavailable for an ended context, internal for all else, and "" for nil.
func CodeOf(err error) Code {
	if err == nil {
		return ""
	}
	var e *Error
	if errors.As(err, &e) {
		return e.Code
	}
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		return CodeUnavailable
	}
	return CodeInternal
}

// AsError turns any error into an Error that can be sent: its code is kept and
// its message is the whole chain's text. AsError(nil) is nil.
func AsError(err error) *Error {
	if err == nil {
		return nil
	}
	var e *Error
	if errors.As(err, &e) && e.Message == err.Error() {
		return e
	}
	out := &Error{Code: CodeOf(err), Message: err.Error(), Err: err}
	if e != nil {
		out.Confirm = e.Confirm
	}
	return out
}

// PinReason says in a word why a peer does not have a pin whole. Programs and alerts go by
// it, so reasons are only ever added, never renamed.
type PinReason string

// The reasons.
const (
	ReasonNoProviders PinReason = "no_providers" // no peer that can be reached has it
	ReasonNoProgress  PinReason = "no_progress"  // some blocks came, and then none any more
	ReasonIncomplete  PinReason = "incomplete"   // some blocks are here, and no peer that can be reached has the rest; or the disk has lost some of what was pinned
	ReasonBadBlock    PinReason = "bad_block"    // a block on the disk is not what its CID says, or is gone
	ReasonUndecodable PinReason = "undecodable"  // it can never be pinned as it is: what its blocks link to cannot be told, or is too much
	ReasonTooLarge    PinReason = "too_large"    // it has more bytes than the peer fetches for one pin, or than it may have
	ReasonDiskFull    PinReason = "disk_full"    // the peer has no space for it
	ReasonDenied      PinReason = "denied"       // the IPFS node refuses the peer
	ReasonTimeout     PinReason = "timeout"      // the IPFS node took too long to answer
	ReasonNodeDown    PinReason = "node_down"    // the IPFS node cannot be used
	ReasonInternal    PinReason = "internal"     // none of these; the error says more
)

// PinReasons are all that there are.
func PinReasons() []PinReason {
	return []PinReason{ReasonNoProviders, ReasonNoProgress, ReasonIncomplete, ReasonBadBlock, ReasonUndecodable, ReasonTooLarge,
		ReasonDiskFull, ReasonDenied, ReasonTimeout, ReasonNodeDown, ReasonInternal}
}

// ReasonOfSilence is why a fetch failed to which no block came any more, when so many
// blocks of the pin are here.
func ReasonOfSilence(blocks uint64) PinReason {
	if blocks == 0 {
		return ReasonNoProviders
	}
	return ReasonNoProgress
}

// ReasonOf returns why a pin failed with an error: what the first Error in its chain says
// that has a Reason, or else what the code comes to. It is "" for nil.
func ReasonOf(err error) PinReason {
	if err == nil {
		return ""
	}
	var e *Error
	for at := err; errors.As(at, &e); at = e.Err {
		if e.Reason != "" {
			return e.Reason
		}
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return ReasonTimeout
	}
	switch CodeOf(err) {
	case CodeInvalid:
		return ReasonUndecodable
	case CodeTooLarge:
		return ReasonTooLarge
	case CodeNoSpace:
		return ReasonDiskFull
	case CodeUnauthorized, CodeForbidden:
		return ReasonDenied
	case CodeNotFound:
		return ReasonNoProviders
	case CodeUnavailable, CodeUnsupported:
		return ReasonNodeDown
	}
	return ReasonInternal
}
