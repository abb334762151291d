package client

import (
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

// maxErrorBytes bounds what is read of an error's body.
const maxErrorBytes = 64 << 10

// call is one use of the API.
type call struct {
	method string
	path   string // escaped, begins with a slash
	query  url.Values
	// optional names parameters that an older peer may ignore without harm.
	optional []string
	// removes: a repeat finds nothing to remove when the first attempt was carried out.
	// All requests but uploads may be repeated: they read, say how something shall be,
	// or carry an Idempotency-Key.
	removes     bool
	upload      *upload // nil: no body
	contentType string
}

// lost says whether a repeat is out of the question: what was uploaded cannot be read again.
func (k call) lost() bool { return k.upload != nil && k.upload.touched.Load() }

// upload is a body that can be read once. It hides Close, so that a dial that
// fails leaves it usable.
type upload struct {
	r       io.Reader
	touched atomic.Bool // somebody has begun to read it
}

func (u *upload) Read(p []byte) (int, error) {
	u.touched.Store(true)
	return u.r.Read(p)
}

// retryPolicy says how often a request is repeated that found no leader or has
// an unknown outcome. Elections take a second or two.
type retryPolicy struct {
	attempts int
	patience time.Duration // after which no further attempt begins: the peers wait for a leader, too
	first    time.Duration // between two attempts; doubles up to most
	most     time.Duration
}

var defaultRetry = retryPolicy{attempts: 8, patience: 10 * time.Second, first: 50 * time.Millisecond, most: time.Second}

// errTimeout is the cause of a context that Config.Timeout ended.
var errTimeout = fmt.Errorf("no answer within the timeout: %w", context.DeadlineExceeded)

// sender gets calls to the peers of a cluster: to the one that answered last, and
// to the others in turn while that cannot.
type sender struct {
	config  Config
	targets []target
	last    atomic.Int32 // index of the target that answered last
	retry   retryPolicy
}

// target is one peer's API.
type target struct {
	base         string // URL without a final slash
	http         *http.Client
	capabilities *capabilityCache
}

// do sends a call until a peer answers it for good. The caller closes the
// body of the response, whose status is a success.
func (s *sender) do(ctx context.Context, k call) (*http.Response, error) {
	if k.method == http.MethodGet {
		k.query = readQuery(k.query, s.config.Read)
	}
	key := ""
	if k.method != http.MethodGet && !k.removes {
		key = rand.Text() // net/http, too, repeats what has a key, and does not tell
	}
	uncertain := false // some peer may have carried out the request, and did not answer
	again := backoff.New(s.retry.first, s.retry.most)
	began := time.Now()
	for attempt := 1; ; attempt++ {
		resp, err := s.tryAll(ctx, k, key, &uncertain)
		if err == nil {
			return resp, nil
		}
		if uncertain && k.removes && api.CodeOf(err) == api.CodeNotFound {
			return &http.Response{Body: http.NoBody}, nil
		}
		if k.lost() || attempt >= s.retry.attempts || time.Since(began) >= s.retry.patience || !(errors.Is(err, api.ErrNoLeader) || errors.Is(err, api.ErrUnknownOutcome)) {
			return nil, err
		}
		if !again.Wait(ctx) {
			return nil, err
		}
	}
}

// tryAll asks the peers in turn, from the last that answered, until one does
// more than tell that it cannot.
func (s *sender) tryAll(ctx context.Context, k call, key string, uncertain *bool) (*http.Response, error) {
	start := int(s.last.Load())
	var refusal, silence error // what a peer answered; why one did not
	for i := range s.targets {
		at := (start + i) % len(s.targets)
		resp, sent, err := s.ask(ctx, s.targets[at], k, key)
		if err == nil {
			s.last.Store(int32(at))
			return resp, nil
		}
		var answered *api.Error
		if errors.As(err, &answered) {
			refusal = answered
			*uncertain = *uncertain || answered.Code == api.CodeUnknownOutcome
			if !elsewhere(answered.Code) || k.lost() {
				s.last.Store(int32(at))
				return nil, refusal
			}
			continue
		}
		silence = api.Errorf(api.CodeUnavailable, "%s %s%s: %w", k.method, s.targets[at].base, k.path, reason(err))
		*uncertain = *uncertain || sent
		if ctx.Err() != nil || k.lost() {
			break
		}
	}
	switch {
	case *uncertain && k.method != http.MethodGet && !errors.Is(refusal, api.ErrUnknownOutcome):
		return nil, api.Errorf(api.CodeUnknownOutcome, "no peer said what became of the request; it may or may not have been carried out: %w", cmp.Or(silence, refusal))
	case refusal != nil:
		return nil, refusal
	}
	return nil, silence
}

// elsewhere says whether another peer may do what this one cannot: after these
// answers a repeat is safe.
func elsewhere(code api.Code) bool {
	return code == api.CodeUnavailable || code == api.CodeNoLeader || code == api.CodeUnknownOutcome
}

// reason prefers the cause of an ended context, and drops the URL that
// net/http puts in front.
func reason(err error) error {
	var u *url.Error
	if errors.As(err, &u) {
		err = u.Err
	}
	var refused *net.OpError
	switch {
	case errors.Is(err, http.ErrSchemeMismatch):
		return fmt.Errorf("the peer has no TLS there; ask it with http (--force-http sends credentials without TLS): %w", err)
	case errors.As(err, &refused) && refused.Op == "remote error": // an alert of TLS
		return fmt.Errorf("the peer refused TLS; a certificate that is shown to it must be valid now, made for clients (extended key usage clientAuth), and signed by an authority of its http.client_ca: %w", err)
	}
	return err
}

// wantsTLS is how Go's server answers who speaks HTTP without TLS to it.
const wantsTLS = "Client sent an HTTP request to an HTTPS server."

// ask is try, and again if a read was sent on a connection that ended before the answer:
// the peer, or a proxy before it, may have closed it just then. net/http does so by itself
// on connections that had an answer before, and do repeats writes.
func (s *sender) ask(ctx context.Context, t target, k call, key string) (resp *http.Response, sent bool, err error) {
	resp, sent, err = s.try(ctx, t, k, key)
	var answered *api.Error
	if err == nil || !sent || k.method != http.MethodGet || ctx.Err() != nil || errors.Is(err, errTimeout) || errors.As(err, &answered) {
		return resp, sent, err
	}
	return s.try(ctx, t, k, key)
}

// try sends the call to one peer. An *api.Error is what the peer answered; any
// other error says that it did not. sent: the peer may have got the request.
func (s *sender) try(ctx context.Context, t target, k call, key string) (resp *http.Response, sent bool, err error) {
	if err := s.checkSupported(ctx, t, k); err != nil {
		return nil, false, err
	}
	return s.send(ctx, t, k, key)
}

// send is try without the check of the peer's capabilities.
func (s *sender) send(ctx context.Context, t target, k call, key string) (resp *http.Response, sent bool, err error) {
	var began atomic.Bool
	ctx, cancel := context.WithCancelCause(ctx)
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteHeaders: func() { began.Store(true) }})
	var body io.Reader
	if k.upload != nil {
		body = k.upload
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
	resp.Body = &answerBody{ReadCloser: resp.Body, cause: func() error { return context.Cause(ctx) }, cancel: cancel, timer: timer}
	if resp.StatusCode >= 300 {
		defer resp.Body.Close()
		return nil, true, readError(resp)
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

// readError makes an api error of a response that is not a success. A peer's
// own errors say their code; what a proxy in front says is read by its status.
func readError(resp *http.Response) error {
	data, _ := io.ReadAll(io.LimitReader(resp.Body, maxErrorBytes))
	var body struct {
		Message string   `json:"message"`
		Reason  api.Code `json:"reason"`
		Confirm string   `json:"confirm"`
	}
	if json.Unmarshal(data, &body) != nil || body.Message == "" {
		if resp.StatusCode == http.StatusBadRequest && strings.TrimSpace(string(data)) == wantsTLS {
			return api.Errorf(api.CodeInvalid, "the peer speaks TLS there; ask it with https (--https)")
		}
		body.Message = "the server answered " + strconv.Itoa(resp.StatusCode) + " " + http.StatusText(resp.StatusCode)
		if resp.StatusCode == http.StatusNotFound {
			body.Message += "; is the REST API of a peer there? It has port 9094, unless restapi.listen says otherwise"
		}
	}
	if body.Reason == "" {
		body.Reason = api.CodeOfHTTPStatus(resp.StatusCode)
	}
	return &api.Error{Code: body.Reason, Message: body.Message, Confirm: body.Confirm}
}

// answerBody is a response's body that ends its request when it is closed.
type answerBody struct {
	io.ReadCloser
	cause  func() error // why the request's context ended; nil: it did not
	cancel context.CancelCauseFunc
	timer  *time.Timer // of Config.Timeout; nil: none
}

// unlimited lifts the timeout: the answer is a stream, which may take long.
func (b *answerBody) unlimited() {
	if b.timer != nil {
		b.timer.Stop()
	}
}

func (b *answerBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		if cause := b.cause(); cause != nil {
			err = cause
		}
	}
	return n, err
}

func (b *answerBody) Close() error {
	b.unlimited()
	err := b.ReadCloser.Close()
	b.cancel(nil)
	return err
}
