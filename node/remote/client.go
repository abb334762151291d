package remote

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/kubo/client/rpc"

	"github.com/holdfast-ipfs/holdfast/api"
)

// dialTimeout limits connecting to the node.
const dialTimeout = 10 * time.Second

// client calls the node's RPC API. It sets no overall request timeout, because a pin may take days.
type client struct {
	name         string   // describes the node by its URL, for error messages
	base         *url.URL // base URL of requests
	transport    *authTransport
	rpc          *rpc.HttpApi
	quickTimeout time.Duration // timeout of commands that should return at once
}

// healthTimeout limits each request of a health check, so that a hung node is detected about as
// fast as a stopped one.
const healthTimeout = 5 * time.Second

func newClient(c Config) (*client, error) {
	at, err := parseURL(c.URL)
	if err != nil {
		return nil, err
	}
	dialer := &net.Dialer{Timeout: dialTimeout}
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: dialer.DialContext, TLSHandshakeTimeout: dialTimeout,
		MaxIdleConnsPerHost: 64, IdleConnTimeout: time.Minute}
	if at.Scheme == "unix" {
		socket := at.Path
		transport.Proxy, transport.DialContext = nil, func(ctx context.Context, _, _ string) (net.Conn, error) {
			return dialer.DialContext(ctx, "unix", socket)
		}
		at = &url.URL{Scheme: "http", Host: "unix"}
	}
	auth := &authTransport{next: transport, name: c.String(), authorization: authorization(c.Authorization)}
	out := &client{name: c.String(), base: at, transport: auth, quickTimeout: 30 * time.Second}
	out.rpc, err = rpc.NewURLApiWithClient(strings.TrimSuffix(at.String(), "/"), &http.Client{Transport: statusTransport{out.transport}})
	return out, err
}

// authorization returns the Authorization header for a secret. It accepts the forms of Kubo's
// API.Authorizations (bearer:TOKEN, basic:user:password, basic:BASE64), user:password, and a token.
func authorization(secret string) string {
	kind, rest, hasColon := strings.Cut(secret, ":")
	switch {
	case secret == "":
		return ""
	case !hasColon:
		return "Bearer " + secret
	case kind == "bearer":
		return "Bearer " + rest
	case kind == "basic" && strings.Contains(rest, ":"):
		secret = rest
	case kind == "basic":
		// Anything but an encoded user:password is the password of a user named "basic".
		if decoded, err := base64.StdEncoding.DecodeString(rest); err == nil && strings.Contains(string(decoded), ":") {
			return "Basic " + rest
		}
	}
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(secret))
}

// authTransport sends requests to the node with the peer's credentials, replacing any others.
type authTransport struct {
	next          *http.Transport
	name          string
	authorization string
	cluster       atomic.Bool // the node is another cluster's IPFS API proxy
}

func (t *authTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Del("Authorization")
	if t.authorization != "" {
		r.Header.Set("Authorization", t.authorization)
	}
	resp, err := t.next.RoundTrip(r)
	if err != nil {
		if r.Context().Err() != nil {
			return nil, err
		}
		return nil, api.Errorf(api.CodeUnavailable, "%s %w: %s", t.name, api.ErrNodeAway, err)
	}
	if strings.Contains(resp.Header.Get("Server"), "ipfsproxy") {
		t.cluster.Store(true)
	}
	return resp, nil
}

// statusTransport turns HTTP rejections into errors. It passes on statuses 400 and 500, with which
// Kubo reports failed commands.
type statusTransport struct{ *authTransport }

func (t statusTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := t.authTransport.RoundTrip(r)
	if err != nil || resp.StatusCode == http.StatusOK || resp.StatusCode == http.StatusInternalServerError ||
		resp.StatusCode == http.StatusBadRequest {
		return resp, err
	}
	message := errorMessage(resp.Body)
	_ = resp.Body.Close() // already read
	command := strings.TrimPrefix(r.URL.Path, "/api/v0/")
	switch resp.StatusCode {
	case http.StatusUnauthorized:
		return nil, api.Errorf(api.CodeUnauthorized, "%s %w: it rejected the credentials; set ipfs.node_auth", t.name, api.ErrNodeAway)
	case http.StatusForbidden:
		return nil, api.Errorf(api.CodeForbidden, "%s denied '%s': %s", t.name, command, message)
	case http.StatusNotFound:
		return nil, api.Errorf(api.CodeUnsupported, "%s has no command '%s': check that the address is Kubo's RPC API (port 5001) "+
			"or a cluster's IPFS API proxy (port 9095)", t.name, command)
	}
	return nil, api.Errorf(api.CodeUnavailable, "%s %w: '%s' returned %s: %s", t.name, api.ErrNodeAway, command, resp.Status, message)
}

// errorMessage reads an error response, in Kubo's JSON format or as plain text.
func errorMessage(body io.Reader) string {
	text, err := io.ReadAll(io.LimitReader(body, 4<<10))
	if err != nil {
		return err.Error()
	}
	var message struct{ Message string }
	if json.Unmarshal(text, &message) == nil && message.Message != "" {
		return message.Message
	}
	return strings.TrimSpace(string(text))
}

type options map[string]any

func (c *client) request(command string, args []string, opts options) rpc.RequestBuilder {
	request := c.rpc.Request(command, args...)
	for name, value := range opts {
		request.Option(name, value)
	}
	return request
}

// quickCall is call with a timeout, for commands that should return at once.
func (c *client) quickCall(ctx context.Context, command string, args []string, opts options, into any) error {
	ctx, cancel := context.WithTimeoutCause(ctx, c.quickTimeout, api.Errorf(api.CodeUnavailable,
		"%s did not respond to '%s' within %s", c.name, command, c.quickTimeout).Because(api.ReasonTimeout))
	defer cancel()
	return c.call(ctx, command, args, opts, into)
}

// call runs a command that has one output, without a time limit. into may be nil. A response
// without that output is an error.
func (c *client) call(ctx context.Context, command string, args []string, opts options, into any) error {
	if into == nil {
		into = new(json.RawMessage)
	}
	err := c.request(command, args, opts).Exec(ctx, into)
	if errors.Is(err, io.EOF) && !errors.As(err, new(*api.Error)) {
		err = io.ErrUnexpectedEOF
	}
	return c.classify(ctx, command, err)
}

// stream runs a command and calls take for each output as it arrives, stopping at the first error.
//
// A nil error does not show that the stream is complete: Kubo reports a late error in an HTTP
// trailer, which many reverse proxies drop. The caller must check the command's final record.
func stream[T any](ctx context.Context, c *client, command string, args []string, opts options, take func(T) error) error {
	return streamRequest(ctx, c.request(command, args, opts), c, command, take)
}

// streamRequest is like stream for a prepared request.
func streamRequest[T any](ctx context.Context, request rpc.RequestBuilder, c *client, command string, take func(T) error) error {
	resp, err := request.Send(ctx)
	if err == nil && resp.Error != nil {
		err = resp.Error
	}
	if err != nil {
		return c.classify(ctx, command, err)
	}
	defer func() { _ = resp.Cancel() }() // the rest of the body is not needed
	for outputs := json.NewDecoder(resp.Output); ; {
		var line json.RawMessage
		if err := outputs.Decode(&line); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return c.classify(ctx, command, err)
		}
		// An external node that is itself a cluster reports an error as an output and then closes the connection.
		var failure struct{ Message, Type string }
		if json.Unmarshal(line, &failure) == nil && failure.Type == "error" && failure.Message != "" {
			return c.classify(ctx, command, errors.New(failure.Message))
		}
		var output T
		if err := json.Unmarshal(line, &output); err != nil {
			return api.Errorf(api.CodeUnavailable, "%s sent an invalid response to '%s': %w", c.name, command, err).Because(api.ReasonInternal)
		}
		if err := take(output); err != nil {
			return err
		}
	}
}

// errorCodes maps substrings of Kubo's errors, which have no codes, to codes.
var errorCodes = []struct {
	text string
	code api.Code
}{
	{"no space left on device", api.CodeNoSpace},
	{"disk quota exceeded", api.CodeNoSpace},
	{"free space", api.CodeNoSpace}, // sent by a node that is itself a cluster
	{"ipld: could not find", api.CodeNotFound},
	{"not pinned", api.CodeNotFound},
	{"not found", api.CodeNotFound},
	{"no link named", api.CodeNotFound},
	{"no decoder registered", api.CodeInvalid},
	{"cannot be decoded", api.CodeInvalid}, // sent by a node that is itself a cluster
	{"unexpected content type", api.CodeInvalid},
	{"protobuf", api.CodeInvalid},
}

// classify gives the error of a Kubo command an api.Code, chosen by its type or its text.
func (c *client) classify(ctx context.Context, command string, err error) error {
	if err == nil {
		return nil
	}
	if ctx.Err() != nil {
		return withCause(ctx, err)
	}
	var known *api.Error
	if errors.As(err, &known) {
		return known
	}
	var broken *url.Error
	if errors.As(err, &broken) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, net.ErrClosed) {
		return api.Errorf(api.CodeUnavailable, "%s %w: its response to '%s' ended early: %s", c.name, api.ErrNodeAway, command, err)
	}
	text := strings.TrimSpace(err.Error())
	if strings.Contains(text, blockstore.ErrHashMismatch.Error()) {
		return api.Errorf(api.CodeUnavailable, "%s: '%s': %s", c.name, command, text).Because(api.ReasonBadBlock)
	}
	for _, m := range errorCodes {
		if strings.Contains(text, m.text) {
			return api.Errorf(m.code, "%s: '%s': %s", c.name, command, text)
		}
	}
	return api.Errorf(api.CodeUnavailable, "%s: '%s': %s", c.name, command, text).Because(api.ReasonInternal)
}
