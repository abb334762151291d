package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
)

// Code classifies an Error. Codes are part of the wire format: they may be added but never renamed.
type Code string

// Error codes. Callers may rely on the guarantee given with each.
const (
	CodeInvalid        Code = "invalid"          // the request is invalid; retrying it unchanged cannot succeed
	CodeUnauthorized   Code = "unauthorized"     // credentials are missing or wrong
	CodeForbidden      Code = "forbidden"        // the credentials are valid but do not permit this request
	CodeNotFound       Code = "not_found"        // the named pin, peer or other resource does not exist
	CodeNotEnoughPeers Code = "not_enough_peers" // fewer peers can hold the pin than its minimum replication factor
	CodeConflict       Code = "conflict"         // the pin was changed concurrently; read it again before retrying
	CodeProtected      Code = "protected"        // the pin is protected; use force to unpin it
	CodeUnconfirmed    Code = "unconfirmed"      // an unpin was refused as a possible accidental mass unpin; retry with the token in Error.Confirm
	CodeTooLarge       Code = "too_large"        // the request exceeds a size limit
	CodeRateLimited    Code = "rate_limited"     // too many requests; retry later
	CodeInternal       Code = "internal"         // an unexpected failure inside the peer
	CodeUnsupported    Code = "unsupported"      // the peer recognizes the request but does not support it
	CodeNoLeader       Code = "no_leader"        // there is no leader; nothing was written
	CodeUnavailable    Code = "unavailable"      // a peer or one of its components is unreachable; nothing was changed
	CodeUnknownOutcome Code = "unknown_outcome"  // leadership was lost during the commit, or holders of an add failed during it and were not replaced; the change may or may not take effect, and retrying with the same request ID is safe
	CodeNoSpace        Code = "no_space"         // the disk is full or has reached its reserve
	CodeGone           Code = "gone"             // the requested data is no longer retained; the message says how to continue
	CodeOverQuota      Code = "over_quota"       // the request would exceed the quota of its namespace; nothing was changed
)

// httpStatuses maps codes to HTTP statuses and back.
var httpStatuses = []struct {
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
	// If codes share a status, the first is the one that CodeOfHTTPStatus returns.
	{CodeUnavailable, http.StatusServiceUnavailable},
	{CodeNoLeader, http.StatusServiceUnavailable},
	{CodeUnknownOutcome, http.StatusGatewayTimeout},
	{CodeNoSpace, http.StatusInsufficientStorage},
	{CodeGone, http.StatusGone},
	{CodeOverQuota, http.StatusForbidden},
}

// Codes returns all error codes.
func Codes() []Code {
	out := make([]Code, 0, len(httpStatuses))
	for _, row := range httpStatuses {
		out = append(out, row.code)
	}
	return out
}

// HTTPStatus returns the HTTP status for c, or 500 for an unknown code.
func (c Code) HTTPStatus() int {
	for _, row := range httpStatuses {
		if row.code == c {
			return row.status
		}
	}
	return http.StatusInternalServerError
}

// CodeOfHTTPStatus returns the code for an HTTP response that carries only a status.
func CodeOfHTTPStatus(status int) Code {
	for _, row := range httpStatuses {
		if row.status == status {
			return row.code
		}
	}
	if status >= 400 && status < 500 {
		return CodeInvalid
	}
	return CodeInternal
}

// Error is an error with a Code. The code is preserved from the peer where the error occurred to the
// client.
type Error struct {
	Code    Code   `json:"code"`
	Message string `json:"message"` // human-readable description of the problem and how to fix it
	Err     error  `json:"-"`       // underlying cause; not sent over the wire
	// Reason is why a pin failed, if that is more specific than Code. It is not sent with the error;
	// pin statuses report it.
	Reason PinReason `json:"-"`
	// Limit is the size limit that a pin exceeded, if any. Like Reason, it is not sent with the error.
	Limit SizeLimit `json:"-"`
	// Confirm is the token with which to retry a request that failed with CodeUnconfirmed.
	Confirm string `json:"confirm,omitempty"`
}

// Errorf returns an Error with a formatted message. A %w verb wraps the cause for errors.Is and errors.As.
func Errorf(code Code, format string, args ...any) *Error {
	err := fmt.Errorf(format, args...)
	return &Error{Code: code, Message: err.Error(), Err: errors.Unwrap(err)}
}

// Because sets e.Reason and returns e.
func (e *Error) Because(reason PinReason) *Error {
	e.Reason = reason
	return e
}

// Exceeding sets e.Limit and returns e.
func (e *Error) Exceeding(limit SizeLimit) *Error {
	e.Limit = limit
	return e
}

// Error returns the message.
func (e *Error) Error() string { return e.Message }

// Unwrap returns the cause, or nil.
func (e *Error) Unwrap() error { return e.Err }

// Is reports whether target is an Error with the same code and no message, so that errors.Is(err,
// api.ErrNotFound) also works for errors received from a peer.
func (e *Error) Is(target error) bool {
	t, ok := target.(*Error)
	return ok && t.Code == e.Code && t.Message == ""
}

// Targets for errors.Is. Each matches every Error with its code.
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
	ErrOverQuota      = &Error{Code: CodeOverQuota}
)

// ErrNodeAway is wrapped by errors that occur because a peer's external IPFS node is not
// responding, or lost its repository while running. None of the node's content is available.
var ErrNodeAway = errors.New("cannot be used")

// ErrNodeNotOpen is wrapped by the errors of an IPFS node that is starting or stopping. Leaders of older
// versions recognize it by its text.
var ErrNodeNotOpen = errors.New("the IPFS node is not open")

// CodeOf returns the code of the first Error in err's chain. Without one, it returns
// CodeUnavailable for a context error, "" for nil, and CodeInternal otherwise.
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

// AsError converts err to an Error that can be sent over the wire, with err's code and full
// message. AsError(nil) is nil.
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
