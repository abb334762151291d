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

// dialTime is how long a connection with the node may take to be made.
const dialTime = 10 * time.Second

// client speaks with the node. No request has a time of its own: a pin may take days.
type client struct {
	name    string   // of the node, in messages
	base    *url.URL // to which requests go
	road    *road
	rpc     *rpc.HttpApi
	patient time.Duration // for answers that take no time
}

// lookTime is how long the node may take to say who and how it is. One that hangs is found
// out about as soon as one that is gone.
const lookTime = 5 * time.Second

func newClient(c Config) (*client, error) {
	at, err := parseURL(c.URL)
	if err != nil {
		return nil, err
	}
	dialer := &net.Dialer{Timeout: dialTime}
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: dialer.DialContext, TLSHandshakeTimeout: dialTime,
		MaxIdleConnsPerHost: 64, IdleConnTimeout: time.Minute}
	if at.Scheme == "unix" {
		socket := at.Path
		transport.Proxy, transport.DialContext = nil, func(ctx context.Context, _, _ string) (net.Conn, error) {
			return dialer.DialContext(ctx, "unix", socket)
		}
		at = &url.URL{Scheme: "http", Host: "unix"}
	}
	out := &client{name: c.String(), base: at, road: &road{next: transport, name: c.String(), authorization: authorization(c.Authorization)}, patient: 30 * time.Second}
	out.rpc, err = rpc.NewURLApiWithClient(strings.TrimSuffix(at.String(), "/"), &http.Client{Transport: strict{out.road}})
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

// road takes requests to the node, with the peer's credentials and no others.
type road struct {
	next          *http.Transport
	name          string
	authorization string
	cluster       atomic.Bool // a cluster answers in the node's place
}

func (t *road) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Del("Authorization")
	if t.authorization != "" {
		r.Header.Set("Authorization", t.authorization)
	}
	answer, err := t.next.RoundTrip(r)
	if err != nil {
		if r.Context().Err() != nil {
			return nil, err
		}
		return nil, api.Errorf(api.CodeUnavailable, "%s %w: %s", t.name, api.ErrNodeAway, err)
	}
	if strings.Contains(answer.Header.Get("Server"), "ipfsproxy") {
		t.cluster.Store(true)
	}
	return answer, nil
}

// strict tells refusals from failures of commands, which Kubo answers with 500.
type strict struct{ *road }

func (t strict) RoundTrip(r *http.Request) (*http.Response, error) {
	answer, err := t.road.RoundTrip(r)
	if err != nil || answer.StatusCode == http.StatusOK || answer.StatusCode == http.StatusInternalServerError || answer.StatusCode == http.StatusBadRequest {
		return answer, err
	}
	said := reason(answer.Body)
	_ = answer.Body.Close() // the answer was read
	command := strings.TrimPrefix(r.URL.Path, t.prefix())
	switch answer.StatusCode {
	case http.StatusUnauthorized:
		return nil, api.Errorf(api.CodeUnauthorized, "%s %w: it wants other credentials; set ipfs.node_auth", t.name, api.ErrNodeAway)
	case http.StatusForbidden:
		return nil, api.Errorf(api.CodeForbidden, "%s refuses '%s': %s", t.name, command, said)
	case http.StatusNotFound:
		return nil, api.Errorf(api.CodeUnsupported, "%s has no command '%s': is this the RPC API of a Kubo (port 5001), or the IPFS API proxy of a cluster (port 9095)?", t.name, command)
	}
	return nil, api.Errorf(api.CodeUnavailable, "%s %w: it answers '%s' with %s: %s", t.name, api.ErrNodeAway, command, answer.Status, said)
}

func (*road) prefix() string { return "/api/v0/" }

// reason reads why a request was refused, in the form of Kubo's errors or as text.
func reason(body io.Reader) string {
	text, err := io.ReadAll(io.LimitReader(body, 4<<10))
	if err != nil {
		return err.Error()
	}
	var said struct{ Message string }
	if json.Unmarshal(text, &said) == nil && said.Message != "" {
		return said.Message
	}
	return strings.TrimSpace(string(text))
}

// options of a command, by name.
type options map[string]any

func (c *client) request(command string, args []string, with options) rpc.RequestBuilder {
	request := c.rpc.Request(command, args...)
	for name, value := range with {
		request.Option(name, value)
	}
	return request
}

// ask runs a command that takes no time, and reads its one output.
func (c *client) ask(ctx context.Context, command string, args []string, with options, into any) error {
	ctx, cancel := context.WithTimeoutCause(ctx, c.patient, api.Errorf(api.CodeUnavailable, "%s has not answered '%s' within %s", c.name, command, c.patient).Because(api.ReasonTimeout))
	defer cancel()
	return c.call(ctx, command, args, with, into)
}

// call runs a command that has one output, without a time limit. into may be nil. A response
// without that output is an error.
func (c *client) call(ctx context.Context, command string, args []string, with options, into any) error {
	if into == nil {
		into = new(json.RawMessage)
	}
	err := c.request(command, args, with).Exec(ctx, into)
	if errors.Is(err, io.EOF) && !errors.As(err, new(*api.Error)) {
		err = io.ErrUnexpectedEOF
	}
	return c.coded(ctx, command, err)
}

// each runs a command and hands over its outputs as they come. An error of take ends it.
//
// A nil error does not show that the stream is complete: Kubo reports a late error in an HTTP
// trailer, which many reverse proxies drop. The caller must check the command's final record.
func each[T any](ctx context.Context, c *client, command string, args []string, with options, take func(T) error) error {
	return send(ctx, c.request(command, args, with), c, command, take)
}

// send is each for a request that is made already.
func send[T any](ctx context.Context, request rpc.RequestBuilder, c *client, command string, take func(T) error) error {
	answer, err := request.Send(ctx)
	if err == nil && answer.Error != nil {
		err = answer.Error
	}
	if err != nil {
		return c.coded(ctx, command, err)
	}
	defer func() { _ = answer.Cancel() }() // it was read, or is not wanted
	for outputs := json.NewDecoder(answer.Output); ; {
		var line json.RawMessage
		if err := outputs.Decode(&line); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return c.coded(ctx, command, err)
		}
		// A cluster tells of an error among the outputs, and cuts the connection.
		var failure struct{ Message, Type string }
		if json.Unmarshal(line, &failure) == nil && failure.Type == "error" && failure.Message != "" {
			return c.coded(ctx, command, errors.New(failure.Message))
		}
		var output T
		if err := json.Unmarshal(line, &output); err != nil {
			return api.Errorf(api.CodeUnavailable, "%s answers '%s' with what is none of its outputs: %w", c.name, command, err).Because(api.ReasonInternal)
		}
		if err := take(output); err != nil {
			return err
		}
	}
}

// meanings are what Kubo's errors say, which have no codes.
var meanings = []struct {
	text string
	code api.Code
}{
	{"no space left on device", api.CodeNoSpace},
	{"disk quota exceeded", api.CodeNoSpace},
	{"free space", api.CodeNoSpace}, // of a cluster
	{"ipld: could not find", api.CodeNotFound},
	{"not pinned", api.CodeNotFound},
	{"not found", api.CodeNotFound},
	{"no link named", api.CodeNotFound},
	{"no decoder registered", api.CodeInvalid},
	{"cannot be decoded", api.CodeInvalid}, // of a cluster
	{"unexpected content type", api.CodeInvalid},
	{"protobuf", api.CodeInvalid},
}

// coded gives an error of a command its code.
func (c *client) coded(ctx context.Context, command string, err error) error {
	if err == nil {
		return nil
	}
	if ctx.Err() != nil {
		return ended(ctx, err)
	}
	var known *api.Error
	if errors.As(err, &known) {
		return known
	}
	var broken *url.Error
	if errors.As(err, &broken) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, net.ErrClosed) {
		return api.Errorf(api.CodeUnavailable, "%s %w: its answer to '%s' ended early: %s", c.name, api.ErrNodeAway, command, err)
	}
	text := strings.TrimSpace(err.Error())
	if strings.Contains(text, blockstore.ErrHashMismatch.Error()) {
		return api.Errorf(api.CodeUnavailable, "%s: '%s': %s", c.name, command, text).Because(api.ReasonBadBlock)
	}
	for _, m := range meanings {
		if strings.Contains(text, m.text) {
			return api.Errorf(m.code, "%s: '%s': %s", c.name, command, text)
		}
	}
	return api.Errorf(api.CodeUnavailable, "%s: '%s': %s", c.name, command, text).Because(api.ReasonInternal)
}
