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
)

// silence is how long a server may take to begin or continue an answer. A Kubo that is busy lists
// its pins late.
const silence = 5 * time.Minute

// maxResponse is the size of the largest JSON response that is read.
const maxResponse = 256 << 20

// Pin is one that a source has. Err says why it can be no pin of a cluster.
type Pin struct {
	Cid     api.Cid
	Text    string // of a CID that cannot be read
	Options api.PinOptions
	Err     error
}

// Source is where pins come from.
type Source struct {
	// Name says what it is, for people.
	Name string
	// Node is the ID of the IPFS node that has the pins; empty: there may be several.
	Node string
	// Pins yields all of them; one CID may come more than once. An error ends it: what
	// came before is not all.
	Pins iter.Seq2[Pin, error]
}

// Options say how a source is read.
type Options struct {
	// Token is that of a pinning service, or of Kubo's API.Authorizations.
	Token string
	// IncludeFailed also lists the pins that a pinning service calls failed.
	IncludeFailed bool
	// Notify receives notes for the user, such as a wait before a retry. It may be nil.
	Notify func(text string)
}

// Open finds out what answers at an address, a URL or a multiaddr such as Kubo's
// /ip4/127.0.0.1/tcp/5001. The token is that of a pinning service, or of Kubo's
// API.Authorizations; a URL may have user and password instead.
func Open(ctx context.Context, address, token string) (Source, error) {
	return OpenWith(ctx, address, Options{Token: token})
}

// OpenWith is Open with options. Requests that are rate-limited or fail for a while are retried.
func OpenWith(ctx context.Context, address string, options Options) (Source, error) {
	base, err := parse(address)
	if err != nil {
		return Source{}, err
	}
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.ResponseHeaderTimeout = silence
	s := server{base: base, token: options.Token, http: &http.Client{Transport: transport}, notify: options.Notify}
	if s.notify == nil {
		s.notify = func(string) {}
	}
	var found Source
	var notKubo, notService error
	// A wrong address fails at once: only a server that says it is overloaded is asked again.
	err = s.retry(ctx, overloaded, func() error {
		if found, notKubo = openKubo(ctx, s); notKubo == nil {
			return nil
		}
		found, notService = openService(ctx, service{s, options.IncludeFailed})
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
	return Source{}, fmt.Errorf("%s is neither the RPC API of a Kubo (%w) nor a pinning service (%w)", base.Redacted(), notKubo, notService)
}

// withoutNotes leaves out what a peer has noted there for itself. With a pin that says whose a
// node is, another cluster would say that of its own nodes.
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

// parse makes a URL of an address, without what is below it in either API.
func parse(address string) (*url.URL, error) {
	if strings.HasPrefix(address, "/") {
		addr, err := multiaddr.NewMultiaddr(address)
		if err != nil {
			return nil, fmt.Errorf("%q is neither a URL nor a multiaddr: %w", address, err)
		}
		network, host, err := manet.DialArgs(addr)
		if err != nil || !strings.HasPrefix(network, "tcp") {
			return nil, fmt.Errorf("%s: give an address with tcp, such as /ip4/127.0.0.1/tcp/5001", address)
		}
		address = "http://" + host
	}
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	base, err := url.Parse(address)
	// The address is not quoted: it may contain a password, in which a slash ends what is taken for the host.
	if err != nil || base.Host == "" || base.Scheme != "http" && base.Scheme != "https" ||
		strings.Contains(base.Host, ":") && strings.Contains(base.Path+base.RawQuery+base.Fragment, "@") {
		return nil, errors.New("--from is no address; it is a URL such as http://127.0.0.1:5001 or https://api.pinning.example/psa, with special characters of a password percent-encoded")
	}
	base.Path = strings.TrimSuffix(strings.TrimSuffix(strings.TrimRight(base.Path, "/"), "/api/v0"), "/pins")
	base.RawQuery, base.Fragment = "", ""
	return base, nil
}

// server is an HTTP API that has pins.
type server struct {
	base   *url.URL
	token  string
	http   *http.Client
	notify func(text string)
}

// ask sends a request. The caller closes the body of the answer, which is a success.
func (s server) ask(ctx context.Context, method, path string, query url.Values) (*http.Response, error) {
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
		return nil, connectionError{failed.Err} // without the URL
	}
	if err != nil {
		return nil, err
	}
	response.Body = idleBody{response.Body}
	if response.StatusCode == http.StatusOK {
		return response, nil
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(response.Body, 4096)) // the status is the error
	return nil, statusError{refusal(response.Status, text), response.StatusCode, parseRetryAfter(response.Header)}
}

// refusal is the error of an answer: Kubo and pinning services say why in their own ways.
func refusal(status string, text []byte) error {
	var body struct {
		Message string
		Error   struct{ Reason, Details string }
	}
	if json.Unmarshal(text, &body) == nil {
		if why := strings.TrimSpace(body.Message + " " + body.Error.Reason + " " + body.Error.Details); why != "" {
			return fmt.Errorf("it answered %s: %s", status, why)
		}
	}
	return fmt.Errorf("it answered %s", status)
}

// get reads one JSON value.
func get[T any](ctx context.Context, s server, method, path string, query url.Values) (T, error) {
	var out T
	response, err := s.ask(ctx, method, path, query)
	if err != nil {
		return out, err
	}
	defer response.Body.Close()
	body := &io.LimitedReader{R: response.Body, N: maxResponse}
	if err := json.NewDecoder(body).Decode(&out); body.N == 0 {
		return out, fmt.Errorf("its answer is larger than %d MiB", maxResponse>>20)
	} else if err != nil { // such as a proxy's error page, or a body that was cut off
		return out, connectionError{fmt.Errorf("its answer is no JSON: %w", err)}
	}
	return out, nil
}

// read makes a pin of what a source says, as far as it can be one.
func read(text, name string) Pin {
	c, err := api.ParseCid(text)
	pin := Pin{Cid: c, Text: text, Err: err}
	pin.Options.Name = name
	return pin
}
