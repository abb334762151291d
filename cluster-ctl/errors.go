package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

// Exit codes, the same as those of ipfs-cluster-ctl.
const (
	exitOK             = 0
	exitLocalError     = 1 // invalid arguments, connection failure or another local error
	exitPeerError      = 2 // the peer returned an error
	exitUnknownCommand = 3
	exitIncomplete     = 4   // a backup was saved, or restored, with incomplete pins
	exitUnreachable    = 5   // it was saved so, and a peer that did not answer may have their blocks
	exitTimeout        = 62  // ETIME: --wait-timeout expired
	exitCanceled       = 125 // ECANCELED: interrupted
)

// usageError reports an invalid command line.
type usageError struct{ message string }

func (e *usageError) Error() string { return e.message }

func usagef(format string, args ...any) error {
	return &usageError{fmt.Sprintf(format, args...)}
}

type unknownCommandError struct{ message string }

func (e *unknownCommandError) Error() string { return e.message }

// waitTimeoutError reports that --wait-timeout expired.
type waitTimeoutError struct{ message string }

func (e *waitTimeoutError) Error() string { return e.message }

// isPeerError reports whether err is an error response from a peer. Unlike a connection error, such
// an error wraps no local cause.
func isPeerError(err error) bool {
	var e *api.Error
	return errors.As(err, &e) && e.Err == nil
}

// both joins two errors in one line. second may be nil.
func both(first, second error) error {
	if second == nil {
		return first
	}
	return fmt.Errorf("%w; %w", first, second)
}

func exitCode(ctx context.Context, err error) int {
	var unknown *unknownCommandError
	var timeout *waitTimeoutError
	var incomplete *incompleteBackupError
	switch {
	case err == nil:
		return exitOK
	case errors.As(err, &unknown):
		return exitUnknownCommand
	case errors.As(err, &timeout):
		return exitTimeout
	case errors.As(err, &incomplete):
		return incomplete.exitCode
	case ctx.Err() != nil:
		return exitCanceled
	case isPeerError(err):
		return exitPeerError
	}
	return exitLocalError
}

// errorJSON is the form of an error with --enc json.
type errorJSON struct {
	Code    int      `json:"code"` // HTTP status; 0 for a local error
	Message string   `json:"message"`
	Reason  api.Code `json:"reason"`
}

// report prints err to stderr in the selected encoding. In compat mode, errors from a peer go to
// stdout, as with ipfs-cluster-ctl.
func (p *program) report(err error) {
	if err == nil || err == errUnhealthy {
		return
	}
	out := errorJSON{Message: hidePassword(p.args, err.Error()), Reason: reasonOf(err)}
	if isPeerError(err) {
		out.Code = out.Reason.HTTPStatus()
	}
	to := p.Err
	if p.compat && out.Code != 0 {
		to = p.Out
	}
	switch {
	case p.JSON:
		// There is nowhere left to report a write error.
		_ = show.JSON(to, out)
	case out.Code != 0:
		fmt.Fprintf(to, "An error occurred:\n  Code: %d\n%s\n", out.Code, show.Wrap("  Message: "+show.Sentence(out.Message), p.ErrWidth()))
	default:
		// A message about arguments begins with the command's full name.
		p.Notef("cluster-ctl: %s", show.Sentences(strings.TrimPrefix(out.Message, "cluster-ctl ")))
	}
	if !p.JSON && !p.compat {
		p.adviseLogin(err)
	}
}

func reasonOf(err error) api.Code {
	var usage *usageError
	var unknown *unknownCommandError
	if errors.As(err, &usage) || errors.As(err, &unknown) {
		return api.CodeInvalid
	}
	var timeout *waitTimeoutError
	if errors.As(err, &timeout) || errors.As(err, new(*incompleteBackupError)) {
		return api.CodeUnavailable
	}
	return api.CodeOf(err)
}

// hidePassword removes the word after '--basic-auth USER' from a message that quotes it:
// that word is probably the password, typed after a space.
func hidePassword(args []string, message string) string {
	word := wordAfterUser(args)
	if word == "" || !strings.Contains(message, strconv.Quote(word)) {
		return message
	}
	return strings.ReplaceAll(message, strconv.Quote(word), "(hidden)") + "; --basic-auth takes USER:PASSWORD as one argument"
}

// wordAfterUser returns the argument after a --basic-auth that has no password.
func wordAfterUser(args []string) string {
	for i, arg := range args {
		flag, value, joined := strings.Cut(arg, "=")
		if flag != "--basic-auth" && flag != "-basic-auth" {
			continue
		}
		rest := args[i+1:]
		if !joined && len(rest) > 0 {
			value, rest = rest[0], rest[1:]
		}
		if _, password, _ := strings.Cut(value, ":"); password == "" && len(rest) > 0 {
			return rest[0]
		}
	}
	return ""
}
