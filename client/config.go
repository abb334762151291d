package client

import (
	"context"
	"crypto/tls"
	"maps"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// DefaultAddr is where a peer listens when nobody said otherwise.
const DefaultAddr = "/ip4/127.0.0.1/tcp/9094"

// Config says which cluster to talk to, and as whom. Its zero value talks to
// the peer on this machine.
type Config struct {
	// Addrs are multiaddrs (/ip4/…/tcp/9094, /dns4/…/tcp/443/https, /unix/…) or
	// URLs (http://…, https://…) of peers of one cluster. They are tried in
	// order, beginning with the last that answered. None: DefaultAddr.
	// /ip4/…/tcp/9098/p2p/ID is a peer's restapi.libp2p_listen, and needs no TLS.
	Addrs []string
	// Secret is that of restapi.libp2p_secret, 32 bytes; nil: the peers have none.
	Secret []byte
	// User and Password go out as HTTP basic authentication, or Token as a
	// bearer token, which wins.
	User, Password string
	Token          string
	// HTTPS makes addresses that do not say http or https use TLS.
	HTTPS bool
	// TLS is for https; nil: the system's roots.
	TLS *tls.Config
	// Timeout bounds the wait for an answer, and for all of it unless it is a
	// stream; 0: no limit. An upload has none.
	Timeout time.Duration
	// Read says what reads must show; the peers that cannot are passed over.
	Read api.ReadPoint
	// HTTPClient replaces the transport (TLS is then its business); addresses
	// with /unix or /p2p need the client's own. nil: one of our own.
	HTTPClient *http.Client
}

// Client talks to a cluster. It is safe for concurrent use.
type Client struct {
	*sender
	Members
	Copies
}

func newClient(s *sender) *Client { return &Client{s, Members{s}, Copies{s}} }

// New checks the addresses and makes a client. It contacts nobody.
func New(config Config) (*Client, error) {
	if len(config.Addrs) == 0 {
		config.Addrs = []string{DefaultAddr}
	}
	s := &sender{config: config, retry: defaultRetry}
	shared := config.HTTPClient
	if shared == nil {
		shared = &http.Client{Transport: newTransport(config.TLS, dialTCP), CheckRedirect: keepMethod}
	}
	if len(config.Secret) != 0 && len(config.Secret) != 32 {
		return nil, api.Errorf(api.CodeInvalid, "a secret for libp2p has 32 bytes, and not %d", len(config.Secret))
	}
	for _, addr := range config.Addrs {
		at, err := parseAddr(strings.TrimSpace(addr), config.HTTPS)
		if err != nil {
			return nil, err
		}
		t := target{base: at.base, http: shared, capabilities: new(capabilityCache)}
		switch {
		case at.socket != "":
			t.http = ownWay(config, func(ctx context.Context, _, _ string) (net.Conn, error) {
				var d net.Dialer
				return d.DialContext(ctx, "unix", at.socket)
			})
		case at.peer != "":
			t.http = ownWay(config, throughLibp2p(dialTCP, at.peer, config.Secret))
		}
		s.targets = append(s.targets, t)
	}
	return newClient(s), nil
}

// ownWay makes the HTTP client of an address that no other way leads to, such as a
// proxy.
func ownWay(config Config, dial dialer) *http.Client {
	transport := newTransport(config.TLS, dial)
	transport.Proxy = nil
	return &http.Client{CheckRedirect: keepMethod, Transport: transport}
}

// Reading returns a client of the same peers whose reads show what at says.
func (c *Client) Reading(at api.ReadPoint) *Client {
	s := &sender{config: c.config, targets: c.targets, retry: c.retry}
	s.config.Read = at
	s.last.Store(c.last.Load())
	return newClient(s)
}

// readQuery writes a read point as the parameters that the API reads.
func readQuery(q url.Values, at api.ReadPoint) url.Values {
	if at == (api.ReadPoint{}) {
		return q
	}
	q = maps.Clone(q)
	if q == nil {
		q = url.Values{}
	}
	setBool(q, "consistent", at.Consistent)
	if at.Index > 0 {
		q.Set("wait-index", strconv.FormatUint(at.Index, 10))
	}
	return q
}

func dialTCP(ctx context.Context, network, addr string) (net.Conn, error) {
	d := net.Dialer{Timeout: 5 * time.Second, KeepAlive: 30 * time.Second}
	return d.DialContext(ctx, network, addr)
}

func newTransport(config *tls.Config, dial dialer) *http.Transport {
	return &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		DialContext:         hearing(dial),
		TLSClientConfig:     config,
		TLSHandshakeTimeout: 10 * time.Second,
		MaxIdleConnsPerHost: 64,
		IdleConnTimeout:     90 * time.Second,
		// Room for what io.Copy takes at once of an upload: less is three system calls.
		WriteBufferSize: 64 << 10,
		// An upload waits this long for a peer to refuse it before it begins.
		ExpectContinueTimeout: time.Second,
	}
}

// keepMethod never follows a redirect: the API redirects only paths that this
// client does not use, and credentials must not travel.
func keepMethod(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
