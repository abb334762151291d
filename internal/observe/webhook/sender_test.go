package webhook

import (
	"context"
	"encoding/json"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/holdfast-ipfs/holdfast/api"
)

// The tests in this file connect only to their own servers on the loopback address.

func newTestSender(t *testing.T, filter Filter) *Sender {
	sender := NewSender(filter, "1.2.3", slog.New(slog.DiscardHandler))
	t.Cleanup(func() { _ = sender.Close() })
	return sender
}

func loopbackSender(t *testing.T) *Sender {
	return newTestSender(t, allowing("127.0.0.1/32", "::1/128"))
}

// serve starts a server and returns a webhook for it.
func serve(t *testing.T, handler http.HandlerFunc) (*httptest.Server, api.StoredWebhook) {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	id, secret := NewCredentials()
	return server, api.StoredWebhook{Webhook: api.Webhook{ID: id, Namespace: "acme", URL: server.URL + "/hooks?key=1"}, Key: secret}
}

func TestSignatureIsValid(t *testing.T) {
	type request struct {
		*http.Request
		body []byte
	}
	requests := make(chan request, 1)
	_, hook := serve(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		requests <- request{r, body}
		w.WriteHeader(http.StatusNoContent)
	})
	attempt, err := loopbackSender(t).Test(t.Context(), hook)
	if err != nil || !attempt.Delivered || attempt.Status != http.StatusNoContent || api.ValidateWebhookID(hook.ID) != nil {
		t.Fatalf("%+v, %v", attempt, err)
	}
	got := <-requests
	_, otherKey := NewCredentials()
	for key, valid := range map[string]bool{hook.Key: true, otherKey: false} {
		verifier, err := standardwebhooks.NewWebhook(key)
		if err != nil {
			t.Fatal(err)
		}
		if err := verifier.Verify(got.body, got.Header); (err == nil) != valid {
			t.Errorf("with the right key: %t; %v", valid, err)
		}
	}
	var message api.WebhookMessage
	if err := json.Unmarshal(got.body, &message); err != nil || message.Type != api.EventWebhookTest || message.Data.Namespace != "acme" {
		t.Errorf("body %s: %v", got.body, err)
	}
	if got.Method != http.MethodPost || got.RequestURI != "/hooks?key=1" || got.Header.Get("Webhook-Id") != attempt.ID ||
		got.UserAgent() != "holdfast/1.2.3" || got.Header.Get("Content-Type") != "application/json" || got.Header["Idempotency-Key"] != nil {
		t.Errorf("%s %s %v", got.Method, got.RequestURI, got.Header)
	}
}

// The filter sees the resolved address, and the owner cannot tell a refused name from an unknown one.
func TestLoopbackIsRefusedWhenDialling(t *testing.T) {
	var requests atomic.Int32
	_, hook := serve(t, func(http.ResponseWriter, *http.Request) { requests.Add(1) })
	unknown := describeError(&net.OpError{Op: "dial", Err: &net.DNSError{Name: "db.internal", Server: "10.0.0.2:53", IsTimeout: true}})
	sender := newTestSender(t, Filter{})
	for _, url := range []string{hook.URL, strings.Replace(hook.URL, "127.0.0.1", "localhost", 1)} {
		hook.URL = url
		if result := sender.Send(t.Context(), hook, "id", nil); result.Problem != unknown || strings.ContainsAny(unknown, "0123456789") {
			t.Errorf("%s: %+v", url, result)
		}
	}
	if requests.Load() != 0 || sender.transport.Proxy != nil {
		t.Errorf("the server got %d requests, or the sender would use a proxy", requests.Load())
	}
}

func TestResponses(t *testing.T) {
	var redirected atomic.Bool
	for name, c := range map[string]struct {
		handler    http.HandlerFunc
		status     int
		problem    string
		retryAfter time.Duration
	}{
		"redirect": {func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/moved" {
				redirected.Store(true)
			}
			http.Redirect(w, r, "/moved", http.StatusTemporaryRedirect)
		}, 307, "redirects are not followed", 0},
		"busy": {func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", "7")
			http.Error(w, "private", http.StatusTooManyRequests)
		}, 429, "429 Too Many Requests", 7 * time.Second},
		"endless body": {func(w http.ResponseWriter, _ *http.Request) {
			for err := error(nil); err == nil; {
				_, err = w.Write(make([]byte, 4096))
			}
		}, 200, "", 0},
		"huge header": {func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Private", strings.Repeat("private", maxResponseBytes))
		}, 0, "not valid HTTP", 0},
		"not HTTP": {func(w http.ResponseWriter, _ *http.Request) {
			if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
				_, _ = io.WriteString(conn, "private banner\r\n")
				_ = conn.Close()
			}
		}, 0, "not valid HTTP", 0},
	} {
		_, hook := serve(t, c.handler)
		got := loopbackSender(t).Send(t.Context(), hook, "id", []byte("{}"))
		if got.Status != c.status || got.RetryAfter != c.retryAfter || (got.Problem == "") != (c.problem == "") ||
			!strings.Contains(got.Problem, c.problem) || strings.Contains(got.Problem, "private") {
			t.Errorf("%s: %+v", name, got)
		}
	}
	if redirected.Load() {
		t.Error("a redirect was followed")
	}
}

func TestConnectionProblems(t *testing.T) {
	sender := loopbackSender(t)
	expect := func(hook api.StoredWebhook, problem string) {
		t.Helper()
		if got := sender.Send(t.Context(), hook, "id", nil); !strings.Contains(got.Problem, problem) || strings.Contains(got.Problem, "127") {
			t.Errorf("got %+v, want %q", got, problem)
		}
	}
	server, hook := serve(t, func(http.ResponseWriter, *http.Request) {})
	hook.URL = strings.Replace(server.URL, "http", "https", 1)
	expect(hook, "does not use TLS")

	selfSigned := httptest.NewUnstartedServer(http.NotFoundHandler())
	selfSigned.Config.ErrorLog = log.New(io.Discard, "", 0)
	selfSigned.StartTLS()
	hook.URL = selfSigned.URL
	expect(hook, "TLS certificate")
	selfSigned.Close()
	expect(hook, "refused")

	for _, err := range []error{context.DeadlineExceeded, &net.OpError{Op: "dial", Err: os.ErrDeadlineExceeded}} {
		if got := describeError(err); !strings.Contains(got, "in time") {
			t.Errorf("%v: %s", err, got)
		}
	}
}

func TestOneTestAtATime(t *testing.T) {
	arrived, release, done := make(chan struct{}), make(chan struct{}), make(chan error)
	_, hook := serve(t, func(http.ResponseWriter, *http.Request) { close(arrived); <-release })
	sender := loopbackSender(t)
	go func() { _, err := sender.Test(t.Context(), hook); done <- err }()
	<-arrived
	_, second := sender.Test(t.Context(), hook)
	close(release)
	if first := <-done; first != nil || api.CodeOf(second) != api.CodeRateLimited {
		t.Errorf("first: %v; second: %v", first, second)
	}
}

func TestParseRetryAfter(t *testing.T) {
	now := time.Date(2030, 1, 31, 12, 0, 0, 0, time.UTC)
	for text, want := range map[string]time.Duration{"": 0, "soon": 0, "-5": 0, "90": 90 * time.Second, "4000000000": maxRetryAfter,
		"Thu, 31 Jan 2030 12:01:00 GMT": time.Minute, "Thu, 31 Jan 2030 11:00:00 GMT": 0} {
		if got := requestedPause(http.Header{"Retry-After": {text}}, now); got != want {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}
