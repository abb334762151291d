package source

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/parse/retryafter"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// maxAttempts is the most times that one request is sent. With backoff, they take about three minutes.
	maxAttempts = 11
	minBackoff  = 250 * time.Millisecond
	maxBackoff  = time.Minute
	// maxRetryAfter is the longest Retry-After that is waited for.
	maxRetryAfter = time.Hour
)

// statusError is a response other than 200.
type statusError struct {
	error
	code       int
	retryAfter time.Duration
}

// connectionError is a request that got no complete response.
type connectionError struct{ error }

func (e connectionError) Unwrap() error { return e.error }

// statusOf returns the HTTP status of an error, or 0.
func statusOf(err error) int {
	status, _ := errors.AsType[statusError](err)
	return status.code
}

// overloaded reports whether the server responded that it cannot serve the request now.
func overloaded(err error) bool {
	code := statusOf(err)
	return code == http.StatusTooManyRequests || code == http.StatusRequestTimeout || code >= 500 && code != http.StatusNotImplemented
}

// transient reports whether a retry may succeed.
func transient(err error) bool {
	_, broken := errors.AsType[connectionError](err)
	return broken || overloaded(err)
}

// rejected reports whether the server refused the parameters of a request.
func rejected(err error) bool {
	code := statusOf(err)
	return code == http.StatusBadRequest || code == http.StatusUnprocessableEntity || code == http.StatusRequestEntityTooLarge
}

// requestedPause returns the Retry-After of a response, or 0.
func requestedPause(header http.Header) time.Duration {
	pause, _ := retryafter.Parse(header, time.Now())
	return pause
}

// retry calls attempt until it succeeds, with exponential backoff and no sooner than
// Retry-After allows. It gives up at an error that is not retryable.
func (s server) retry(ctx context.Context, retryable func(error) bool, attempt func() error) error {
	for n, delay := 1, minBackoff; ; n, delay = n+1, min(2*delay, maxBackoff) {
		err := attempt()
		if err == nil || ctx.Err() != nil || !retryable(err) {
			return err
		}
		status, _ := errors.AsType[statusError](err)
		switch {
		case status.retryAfter > maxRetryAfter:
			return fmt.Errorf("%w; the server asks to retry only after %s", err, status.retryAfter)
		case n == maxAttempts:
			return fmt.Errorf("%w (tried %d times)", err, n)
		}
		wait := max(delay, status.retryAfter)
		s.notify(fmt.Sprintf("%v; retrying in %s", err, wait))
		if !backoff.Sleep(ctx, wait) {
			return ctx.Err()
		}
	}
}

// idleBody is a response body whose reads fail with a connectionError when the connection
// breaks or the server stops sending.
type idleBody struct{ io.ReadCloser }

func (b idleBody) Read(p []byte) (int, error) {
	timer := time.AfterFunc(idleTimeout, func() { _ = b.Close() }) // closing the body unblocks the pending Read
	n, err := b.ReadCloser.Read(p)
	switch {
	case !timer.Stop():
		return n, connectionError{fmt.Errorf("the server sent nothing for %s", idleTimeout)}
	case err != nil && err != io.EOF:
		return n, connectionError{err}
	}
	return n, err
}
