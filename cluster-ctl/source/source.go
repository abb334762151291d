package source

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// idleTimeout is how long a server may take to start or continue a response. A busy Kubo is slow to
// list its pins.
const idleTimeout = 5 * time.Minute

// maxResponse is the size in bytes of the largest JSON response that is read.
const maxResponse = 256 << 20

// Pin is a pin of a source. Err is set if it cannot be imported.
type Pin struct {
	Cid     api.Cid
	Text    string // the CID as the source wrote it
	Options api.PinOptions
	Err     error
}

// Source is a Kubo node or a pinning service with pins to import.
type Source struct {
	// Name describes the source in messages.
	Name string
	// Node is the ID of the IPFS node that has the pins, or empty if there may be several.
	Node string
	// Pins yields all pins; a CID may occur more than once. An error ends the sequence and means that
	// it was incomplete.
	Pins iter.Seq2[Pin, error]
}

// Options configure how a source is read.
type Options struct {
	// Token is the access token of a pinning service, or one from Kubo's API.Authorizations.
	Token string
	// ForceHTTP allows sending the token, or a password in the address, to another host without TLS.
	ForceHTTP bool
	// Notify receives notes for the user, such as a wait before a retry. It may be nil.
	Notify func(text string)
}

// Open detects whether address is a Kubo RPC API or a pinning service. The address is a URL, which
// may contain a user and password, or a multiaddr such as /ip4/127.0.0.1/tcp/5001. For token, see
// Options.Token.
func Open(ctx context.Context, address, token string) (Source, error) {
	return OpenWith(ctx, address, Options{Token: token})
}

// OpenWith detects whether address is a Kubo RPC API or a pinning service, like Open, and returns
// it as a source of pins. Requests that are rate-limited or fail transiently are retried.
func OpenWith(ctx context.Context, address string, options Options) (Source, error) {
	base, err := parseAddress(address)
	if err != nil {
		return Source{}, err
	}
	if options.Token, err = syntax.Token(options.Token); err != nil {
		return Source{}, api.Errorf(api.CodeInvalid, "%w", err)
	}
	if (options.Token != "" || base.User != nil) && syntax.InTheClear(base) && !options.ForceHTTP {
		return Source{}, api.Errorf(api.CodeInvalid, "credentials would be sent unencrypted to %q; use https, or accept that with --force-http", base.Hostname())
	}
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.ResponseHeaderTimeout = idleTimeout
	s := server{base: base, token: options.Token, http: &http.Client{Transport: transport}, notify: options.Notify}
	if s.notify == nil {
		s.notify = func(string) {}
	}
	var found Source
	var notKubo, notService error
	// Retry only if the server says it is overloaded, so that a wrong address fails immediately.
	err = s.retry(ctx, overloaded, func() error {
		if found, notKubo = openKubo(ctx, s); notKubo == nil {
			return nil
		}
		found, notService = openService(ctx, service{s})
		if statusOf(notService) == http.StatusNotFound && statusOf(notKubo) == http.StatusTooManyRequests {
			return notKubo
		}
		return notService
	})
	switch {
	case err == nil:
		return found.withoutNotes(), nil
	case overloaded(err), ctx.Err() != nil:
		return Source{}, fmt.Errorf("%s: %w", base.Redacted(), err)
	}
	return Source{}, fmt.Errorf("%s is neither a Kubo RPC API (%w) nor a pinning service (%w)", base.Redacted(), notKubo, notService)
}

// withoutNotes skips the bookkeeping pins that a Holdfast peer keeps in its IPFS node. Importing
// the one that names the node's owner would mark this cluster's nodes as owned by that peer.
func (s Source) withoutNotes() Source {
	all := s.Pins
	s.Pins = func(yield func(Pin, error) bool) {
		for pin, err := range all {
			if api.IsNote(pin.Options.Name) {
				continue
			}
			if !yield(pin, err) {
				return
			}
		}
	}
	return s
}

// parseAddress converts an address to a base URL, without the path suffix of either API.
func parseAddress(address string) (*url.URL, error) {
	if strings.HasPrefix(address, "/") {
		addr, err := multiaddr.NewMultiaddr(address)
		if err != nil {
			return nil, fmt.Errorf("%q is neither a URL nor a multiaddr: %w", address, err)
		}
		network, host, err := manet.DialArgs(addr)
		if err != nil || !strings.HasPrefix(network, "tcp") {
			return nil, fmt.Errorf("%s: expected a TCP address such as /ip4/127.0.0.1/tcp/5001", address)
		}
		address = "http://" + host
	}
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	base, err := url.Parse(address)
	// The error does not include the address, which may contain a password that the URL parser did not
	// recognize.
	if err != nil || base.Host == "" || base.Scheme != "http" && base.Scheme != "https" ||
		strings.Contains(base.Host, ":") && strings.Contains(base.Path+base.RawQuery+base.Fragment, "@") {
		return nil, errors.New("invalid --from address; use a URL such as http://127.0.0.1:5001 or https://api.pinning.example/psa, " +
			"and percent-encode special characters in a password")
	}
	base.Path = strings.TrimSuffix(strings.TrimSuffix(strings.TrimRight(base.Path, "/"), "/api/v0"), "/pins")
	base.RawQuery, base.Fragment = "", ""
	return base, nil
}

// server is the HTTP endpoint of the Kubo node or pinning service that pins are imported from.
type server struct {
	base   *url.URL
	token  string
	http   *http.Client
	notify func(text string)
}

// do sends a request and returns the response if its status is 200. The caller must close the body.
func (s server) do(ctx context.Context, method, path string, query url.Values) (*http.Response, error) {
	target := *s.base
	target.Path, target.RawQuery, target.User = target.Path+path, query.Encode(), nil
	request, err := http.NewRequestWithContext(ctx, method, target.String(), nil)
	if err != nil {
		return nil, err
	}
	if password, ok := s.base.User.Password(); ok {
		request.SetBasicAuth(s.base.User.Username(), password)
	}
	if s.token != "" {
		request.Header.Set("Authorization", "Bearer "+s.token)
	}
	request.Header.Set("Accept", "application/json")
	response, err := s.http.Do(request)
	var failed *url.Error
	if errors.As(err, &failed) {
		return nil, connectionError{failed.Err} // unwrap the url.Error, to keep the URL out of the message
	}
	if err != nil {
		return nil, err
	}
	response.Body = idleBody{response.Body}
	if response.StatusCode == http.StatusOK {
		return response, nil
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(response.Body, 4096)) // best effort: the status is the error
	return nil, statusError{responseError(response.Status, text), response.StatusCode, requestedPause(response.Header)}
}

// responseError builds the error for a failed response, with the message from Kubo's or a pinning
// service's error body.
func responseError(status string, text []byte) error {
	var body struct {
		Message string
		Error   struct{ Reason, Details string }
	}
	if json.Unmarshal(text, &body) == nil {
		if why := strings.TrimSpace(body.Message + " " + body.Error.Reason + " " + body.Error.Details); why != "" {
			return fmt.Errorf("the server returned %s: %s", status, why)
		}
	}
	return fmt.Errorf("the server returned %s", status)
}

// get sends a request and decodes the JSON response.
func get[T any](ctx context.Context, s server, method, path string, query url.Values) (T, error) {
	var out T
	response, err := s.do(ctx, method, path, query)
	if err != nil {
		return out, err
	}
	defer response.Body.Close()
	body := &io.LimitedReader{R: response.Body, N: maxResponse}
	if err := json.NewDecoder(body).Decode(&out); body.N == 0 {
		return out, fmt.Errorf("the response is larger than %d MiB", maxResponse>>20)
	} else if err != nil { // such as a proxy's error page, or a body that was cut off
		return out, connectionError{fmt.Errorf("the response is not JSON: %w", err)}
	}
	return out, nil
}

// newPin builds a pin from a source's CID and name. An invalid CID sets Err.
func newPin(text, name string) Pin {
	c, err := api.ParseCid(text)
	pin := Pin{Cid: c, Text: text, Err: err}
	pin.Options.Name = name
	return pin
}
