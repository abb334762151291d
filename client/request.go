package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// maxErrorBytes limits how much of an error response is read.
const maxErrorBytes = 64 << 10

// call describes one API request.
type call struct {
	method string
	path   string // escaped, with a leading slash
	query  url.Values
	// optional names parameters that an older peer may ignore without harm.
	optional []string
	// removes marks a request whose retry returns not_found if the first attempt succeeded. All
	// requests except uploads and those with once can be retried: they are reads, are naturally
	// idempotent, or carry an Idempotency-Key.
	removes bool
	// once marks a request that must not be repeated if a peer may have executed it.
	once bool
	// recent marks a route that older peers lack. Support is checked first, so that their 404 is not
	// taken for a missing resource.
	recent      bool
	body        []byte  // a small body, which can be sent again
	upload      *upload // nil if there is no streamed body
	contentType string
	byteRange   string // value of the Range header, if any
}

// bodyConsumed reports whether the upload has been read from, which rules out a retry.
func (k call) bodyConsumed() bool { return k.upload != nil && k.upload.started.Load() }

// upload is a request body that can be read only once. It hides Close, so that it stays usable
// after a failed dial.
type upload struct {
	r       io.Reader
	started atomic.Bool // Read has been called
}

func (u *upload) Read(p []byte) (int, error) {
	u.started.Store(true)
	return u.r.Read(p)
}

// retryPolicy controls the retries after no_leader and unknown_outcome errors. An election takes a
// second or two.
type retryPolicy struct {
	attempts       int
	maxElapsed     time.Duration // no attempt starts after this much time; an attempt may itself wait for a leader
	initialBackoff time.Duration // doubles up to maxBackoff
	maxBackoff     time.Duration
}

var defaultRetry = retryPolicy{attempts: 8, maxElapsed: 10 * time.Second, initialBackoff: 50 * time.Millisecond, maxBackoff: time.Second}

// errTimeout is the cancellation cause when Config.Timeout expires.
var errTimeout = fmt.Errorf("no response within the timeout: %w", context.DeadlineExceeded)

// sender sends calls to the peer that responded last, and fails over to the others.
type sender struct {
	config  Config
	targets []target
	last    atomic.Int32 // index of the target that responded last
	retry   retryPolicy
}

// target is one peer's API.
type target struct {
	base         string // URL without a trailing slash
	http         *http.Client
	capabilities *capabilityCache
}

// do sends a call, with failover and retries. It returns only successful responses, whose body the
// caller must close.
func (s *sender) do(ctx context.Context, k call) (*http.Response, error) {
	if k.method == http.MethodGet {
		k.query = withReadPoint(k.query, s.config.Read)
	}
	key := ""
	if k.method != http.MethodGet && !k.removes && !k.once {
		key = rand.Text() // with an Idempotency-Key, net/http resends the request if a reused connection turns out to be closed
	}
	uncertain := false // a peer may have executed the request without responding
	delay := backoff.New(s.retry.initialBackoff, s.retry.maxBackoff)
	began := time.Now()
	for attempt := 1; ; attempt++ {
		resp, err := s.tryAll(ctx, k, key, &uncertain)
		if err == nil {
			return resp, nil
		}
		if uncertain && k.removes && api.CodeOf(err) == api.CodeNotFound {
			return &http.Response{Body: http.NoBody}, nil
		}
		if uncertain && k.method != http.MethodGet && k.upload == nil && refusesOnlyTheRetry(api.CodeOf(err)) {
			return nil, api.Errorf(api.CodeUnknownOutcome, "the request may or may not have taken effect, and its retry was refused: %w", err)
		}
		if k.bodyConsumed() || k.once && uncertain || attempt >= s.retry.attempts || time.Since(began) >= s.retry.maxElapsed ||
			!(errors.Is(err, api.ErrNoLeader) || errors.Is(err, api.ErrUnknownOutcome) || errors.Is(err, errBalanced)) {
			return nil, err
		}
		if !delay.Wait(ctx) {
			return nil, err
		}
	}
}

// tryAll tries each peer once, starting with the last that responded, until one succeeds or returns
// a non-retryable error.
func (s *sender) tryAll(ctx context.Context, k call, key string, uncertain *bool) (*http.Response, error) {
	start := int(s.last.Load())
	var responseErr, transportErr error // last error response; last transport error
	for i := range s.targets {
		at := (start + i) % len(s.targets)
		resp, sent, err := s.tryTwice(ctx, s.targets[at], k, key)
		if err == nil {
			s.last.Store(int32(at))
			return resp, nil
		}
		var apiErr *api.Error
		if errors.As(err, &apiErr) {
			responseErr = apiErr
			*uncertain = *uncertain || apiErr.Code == api.CodeUnknownOutcome
			if !isRetryable(apiErr.Code) || k.bodyConsumed() || k.once && *uncertain {
				s.last.Store(int32(at))
				return nil, responseErr
			}
			continue
		}
		transportErr = api.Errorf(api.CodeUnavailable, "%s %s%s: %w", k.method, s.targets[at].base, k.path, explainTransportError(err))
		*uncertain = *uncertain || sent
		if ctx.Err() != nil || k.bodyConsumed() || k.once && *uncertain {
			break
		}
	}
	switch {
	case *uncertain && k.method != http.MethodGet && !errors.Is(responseErr, api.ErrUnknownOutcome):
		return nil, api.Errorf(api.CodeUnknownOutcome, "no peer confirmed the request; it may or may not have taken effect: %w",
			cmp.Or(transportErr, responseErr))
	case responseErr != nil:
		return nil, responseErr
	}
	return nil, transportErr
}

// isRetryable reports whether a request that failed with code can safely be sent to another peer.
func isRetryable(code api.Code) bool {
	return code == api.CodeUnavailable || code == api.CodeNoLeader || code == api.CodeUnknownOutcome
}

// refusesOnlyTheRetry reports whether an error says nothing about an earlier attempt. The other final errors describe
// the request's subject as it is now, and callers act on them.
func refusesOnlyTheRetry(code api.Code) bool {
	switch code {
	case api.CodeNotFound, api.CodeConflict, api.CodeUnconfirmed, api.CodeProtected:
		return false
	}
	return !isRetryable(code)
}

// explainTransportError strips the URL that net/http adds, and adds advice to TLS errors.
func explainTransportError(err error) error {
	var u *url.Error
	if errors.As(err, &u) {
		err = u.Err
	}
	var refused *net.OpError
	switch {
	case errors.Is(err, http.ErrSchemeMismatch):
		return fmt.Errorf("the peer does not use TLS on this address; use http (--force-http sends credentials without TLS): %w", err)
	case errors.As(err, &refused) && refused.Op == "remote error": // a TLS alert
		return fmt.Errorf("the peer rejected the TLS handshake; a client certificate must be currently valid, "+
			"have the extended key usage clientAuth, and be signed by a CA in the peer's http.client_ca: %w", err)
	}
	return err
}

// httpsRequiredBody is what Go's TLS server responds to a plain HTTP request.
const httpsRequiredBody = "Client sent an HTTP request to an HTTPS server."

// tryTwice is like try, but repeats a GET once if the connection closed before the response, as
// when the peer or a proxy has just closed it as idle. net/http does that only on reused
// connections. It repeats a write only if that was not sent; do retries the others.
func (s *sender) tryTwice(ctx context.Context, t target, k call, key string) (resp *http.Response, sent bool, err error) {
	var connected atomic.Bool
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }}
	resp, sent, err = s.try(httptrace.WithClientTrace(ctx, trace), t, k, key)
	var apiErr *api.Error
	if err == nil || ctx.Err() != nil || errors.Is(err, errTimeout) || errors.As(err, &apiErr) {
		return resp, sent, err
	}
	if sent && k.method == http.MethodGet || !sent && connected.Load() && !k.bodyConsumed() {
		return s.try(ctx, t, k, key)
	}
	return resp, sent, err
}

// try sends a call to one peer. An *api.Error is the peer's response; any other error means that
// there was none. sent reports whether the peer may have received the request.
func (s *sender) try(ctx context.Context, t target, k call, key string) (resp *http.Response, sent bool, err error) {
	k.query = withNamespace(k.query, s.config.Namespace)
	if err := s.checkSupported(ctx, t, k); err != nil {
		return nil, false, err
	}
	return s.send(ctx, t, k, key)
}

// send is like try, without the capability check.
func (s *sender) send(ctx context.Context, t target, k call, key string) (resp *http.Response, sent bool, err error) {
	var began atomic.Bool
	ctx, cancel := context.WithCancelCause(ctx)
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteHeaders: func() { began.Store(true) }})
	var body io.Reader
	if k.upload != nil {
		body = k.upload
	} else if k.body != nil {
		body = bytes.NewReader(k.body)
	}
	target := t.base + k.path
	if len(k.query) > 0 {
		target += "?" + k.query.Encode()
	}
	req, err := http.NewRequestWithContext(ctx, k.method, target, body)
	if err != nil {
		cancel(nil)
		return nil, false, err
	}
	s.setHeaders(req, k, key)
	var timer *time.Timer
	if s.config.Timeout > 0 && k.upload == nil {
		timer = time.AfterFunc(s.config.Timeout, func() { cancel(errTimeout) })
	}
	resp, err = t.http.Do(req)
	if err != nil {
		if cause := context.Cause(ctx); errors.Is(cause, errTimeout) {
			err = cause
		}
		cancel(nil)
		return nil, began.Load(), err
	}
	resp.Body = &responseBody{ReadCloser: resp.Body, cause: func() error { return context.Cause(ctx) }, cancel: cancel, timer: timer}
	if resp.StatusCode >= 300 {
		defer resp.Body.Close()
		return nil, true, readBalancedError(k.method, resp)
	}
	return resp, true, nil
}

func (s *sender) setHeaders(req *http.Request, k call, key string) {
	req.Header.Set("Accept", "application/json")
	req.Header.Set(endHeader, "true")
	if k.upload != nil {
		req.Header.Set("Content-Type", k.contentType)
		req.Header.Set("Expect", "100-continue")
	}
	if k.body != nil {
		req.Header.Set("Content-Type", "application/octet-stream")
	}
	if k.byteRange != "" {
		req.Header.Set("Range", k.byteRange)
	}
	if key != "" {
		req.Header.Set("Idempotency-Key", key)
	}
	switch {
	case s.config.Token != "":
		req.Header.Set("Authorization", "Bearer "+s.config.Token)
	case s.config.User != "":
		req.SetBasicAuth(s.config.User, s.config.Password)
	}
}

// readError converts an error response to an *api.Error. If the body has no code, as from a proxy,
// the code is derived from the status.
func readError(resp *http.Response) error {
	data, _ := io.ReadAll(io.LimitReader(resp.Body, maxErrorBytes))
	var body errorBody
	if json.Unmarshal(data, &body) != nil || body.Message == "" {
		if resp.StatusCode == http.StatusBadRequest && strings.TrimSpace(string(data)) == httpsRequiredBody {
			return api.Errorf(api.CodeInvalid, "the peer requires TLS on this address; use https (--https)")
		}
		body.Message = "the server responded with " + strconv.Itoa(resp.StatusCode) + " " + http.StatusText(resp.StatusCode)
		if resp.StatusCode == http.StatusRequestEntityTooLarge {
			body.Message += "; raise the reverse proxy's limit (client_max_body_size in nginx), or use a resumable upload"
		}
		if resp.StatusCode == http.StatusNotFound {
			body.Message += "; check that this is a peer's REST API (port 9094, unless restapi.listen sets another)"
		}
	}
	body.Reason = cmp.Or(body.Reason, api.CodeOfHTTPStatus(resp.StatusCode))
	return body.apiError()
}

// errorBody is the JSON of an error in a response, a bulk result or an end mark.
type errorBody struct {
	Message string   `json:"message"`
	Reason  api.Code `json:"reason"`
	Confirm string   `json:"confirm"`
}

func (b errorBody) apiError() *api.Error {
	return &api.Error{Code: b.Reason, Message: b.Message, Confirm: b.Confirm}
}

// responseBody cancels its request's context when it is closed.
type responseBody struct {
	io.ReadCloser
	cause  func() error // cancellation cause of the request's context
	cancel context.CancelCauseFunc
	timer  *time.Timer // for Config.Timeout; may be nil
}

// stopTimeout disables the timeout, as streams require.
func (b *responseBody) stopTimeout() {
	if b.timer != nil {
		b.timer.Stop()
	}
}

func (b *responseBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		if cause := b.cause(); cause != nil {
			err = cause
		}
	}
	return n, err
}

func (b *responseBody) Close() error {
	b.stopTimeout()
	err := b.ReadCloser.Close()
	b.cancel(nil)
	return err
}
