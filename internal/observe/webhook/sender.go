package webhook

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/retryafter"
)

// Limits of one request.
const (
	requestTimeout   = 15 * time.Second
	connectTimeout   = 10 * time.Second
	maxResponseBytes = 16 << 10 // of the headers, and of the part of the body that is read and discarded
	maxRetryAfter    = 10 * time.Minute
)

// Result is the outcome of one request.
type Result struct {
	Status int // HTTP status; 0 if there was no response
	// Problem says why the message was not delivered, and is empty if it was. The webhook's owner sees it,
	// so it contains no address and no text from the response.
	Problem    string
	Cause      error         // the error behind Problem, for the operator's log; may be nil
	RetryAfter time.Duration // the pause that the endpoint asked for
}

// Sender signs and posts messages. It is safe for concurrent use.
type Sender struct {
	// Wall dates the signatures. It may be replaced before the first request.
	Wall func() time.Time

	filter    Filter
	transport *http.Transport
	userAgent string
	logger    *slog.Logger
	testing   sync.Map // IDs of the webhooks with a test in progress
}

// NewSender returns a Sender that connects only to the addresses that filter permits. It uses no proxy,
// because the filter would then see only the proxy's address.
func NewSender(filter Filter, version string, logger *slog.Logger) *Sender {
	dialer := &net.Dialer{Timeout: connectTimeout, Control: filter.control}
	return &Sender{Wall: time.Now, filter: filter, userAgent: "holdfast/" + version, logger: logger, transport: &http.Transport{
		DialContext:            dialer.DialContext,
		TLSHandshakeTimeout:    connectTimeout,
		MaxResponseHeaderBytes: maxResponseBytes,
		DisableCompression:     true,
		MaxIdleConns:           sharedConcurrency,
		MaxIdleConnsPerHost:    maxConcurrency,
		IdleConnTimeout:        30 * time.Second,
	}}
}

// Close closes the idle connections.
func (s *Sender) Close() error {
	s.transport.CloseIdleConnections()
	return nil
}

// CheckURL calls CheckURL of the sender's Filter.
func (s *Sender) CheckURL(text string) error { return s.filter.CheckURL(text) }

// Send posts one message to a webhook. It follows no redirects.
func (s *Sender) Send(ctx context.Context, to api.StoredWebhook, id string, body []byte) Result {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	request, err := s.signedRequest(ctx, to, id, body)
	if err != nil {
		return Result{Problem: "the webhook's URL or secret is not valid; create it again"} // err would quote the URL
	}
	response, err := s.transport.RoundTrip(request)
	if err != nil {
		return Result{Problem: describeError(err), Cause: err}
	}
	defer response.Body.Close()
	_, _ = io.CopyN(io.Discard, response.Body, maxResponseBytes) // only so that the connection can be reused
	result := Result{Status: response.StatusCode, Problem: describeStatus(response.StatusCode)}
	if result.Status == http.StatusTooManyRequests || result.Status == http.StatusServiceUnavailable {
		result.RetryAfter = requestedPause(response.Header, s.Wall())
	}
	return result
}

func (s *Sender) signedRequest(ctx context.Context, to api.StoredWebhook, id string, body []byte) (*http.Request, error) {
	signer, err := standardwebhooks.NewWebhook(to.Key)
	if err != nil {
		return nil, err
	}
	now := s.Wall()
	signature, err := signer.Sign(id, now, body)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, to.URL, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("User-Agent", s.userAgent)
	request.Header.Set(standardwebhooks.HeaderWebhookID, id)
	request.Header.Set(standardwebhooks.HeaderWebhookTimestamp, strconv.FormatInt(now.Unix(), 10))
	request.Header.Set(standardwebhooks.HeaderWebhookSignature, signature)
	// This is not sent. It lets net/http resend the request if a reused connection turns out to be closed.
	request.Header["Idempotency-Key"] = nil
	return request, nil
}

// Test sends a webhook.test message, once. Errors: rate_limited, while another test of the webhook runs.
func (s *Sender) Test(ctx context.Context, to api.StoredWebhook) (api.WebhookAttempt, error) {
	if _, busy := s.testing.LoadOrStore(to.ID, true); busy {
		return api.WebhookAttempt{}, api.Errorf(api.CodeRateLimited, "another test of this webhook is running; retry when it has ended")
	}
	defer s.testing.Delete(to.ID)
	began := time.Now()
	event := testEvent(to.Webhook, began)
	body, err := messageBody(&event)
	if err != nil {
		return api.WebhookAttempt{}, err
	}
	id := "msg_test_" + strings.ToLower(rand.Text())
	result := s.Send(ctx, to, id, body)
	if result.Cause != nil {
		s.logger.Info("a test of a webhook failed", "webhook", to.ID, "namespace", to.Namespace, "err", result.Cause)
	}
	return api.WebhookAttempt{ID: id, Delivered: result.Problem == "", Status: result.Status, Error: result.Problem,
		Milliseconds: time.Since(began).Milliseconds()}, nil
}

// describeError returns the Result.Problem for a request without a response.
func describeError(err error) string {
	var dns *net.DNSError
	var certificate *tls.CertificateVerificationError
	var record tls.RecordHeaderError
	var network net.Error
	switch {
	case errors.Is(err, errNotPermitted), errors.As(err, &dns):
		// One text for both, so that nobody can find out which names exist in the operator's network.
		return "the host name does not resolve, or its address is not public and not in the setting webhooks.allow"
	case errors.As(err, &certificate):
		return "the endpoint's TLS certificate is expired, not valid for the host name, or not signed by a trusted authority"
	case errors.As(err, &record):
		return "the endpoint does not use TLS; check the URL's scheme and port"
	case errors.Is(err, syscall.ECONNREFUSED):
		return "the connection was refused"
	case errors.As(err, &network) && network.Timeout():
		return "the endpoint did not respond in time"
	}
	return "the connection failed, or the response was not valid HTTP"
}

// describeStatus returns the Result.Problem for a response.
func describeStatus(status int) string {
	if status/100 == 2 {
		return ""
	}
	text := strings.TrimSpace(fmt.Sprintf("the endpoint responded with %d %s", status, http.StatusText(status)))
	if status/100 == 3 {
		text += "; redirects are not followed, so use the final URL"
	}
	return text
}

// requestedPause returns the Retry-After of a response, from 0 to maxRetryAfter.
func requestedPause(header http.Header, now time.Time) time.Duration {
	pause, _ := retryafter.Parse(header, now)
	return min(pause, maxRetryAfter)
}
