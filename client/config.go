package client

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// DefaultAddr is the default address of a peer's REST API.
const DefaultAddr = "/ip4/127.0.0.1/tcp/9094"

// Config holds a client's addresses and credentials. The zero value connects to the peer on this host.
type Config struct {
	// Addrs lists peers of one cluster as multiaddrs (/ip4/…/tcp/9094, /dns4/…/tcp/443/https,
	// /unix/…) or URLs. They are tried in order, starting with the last one that responded. The
	// default is DefaultAddr. An address such as /ip4/…/tcp/9098/p2p/ID connects to a peer's
	// restapi.libp2p_listen and needs no TLS.
	Addrs []string
	// Secret is the peers' 32-byte restapi.libp2p_secret, if they have one.
	Secret []byte
	// User and Password are sent with HTTP basic authentication. Token is sent as a bearer token and
	// takes precedence. White space around it is ignored.
	User, Password string
	Token          string
	// Namespace is the namespace that requests act in. Only administrators need it, since a token acts
	// in its own. api.AllNamespaces allows reading the pins of all. Peers that would ignore it are not
	// sent the request.
	Namespace string
	// HTTPS enables TLS for addresses that specify neither http nor https.
	HTTPS bool
	// ForceHTTP allows sending User, Password or Token to another host without TLS. Otherwise New fails.
	ForceHTTP bool
	// TLS configures https connections. If it is nil, the system's root CAs are used.
	TLS *tls.Config
	// Timeout limits each attempt: until the response is complete, or for a stream until it begins. It
	// does not apply to uploads. 0 means no limit.
	Timeout time.Duration
	// Read is the consistency level of reads. Peers that cannot provide it are skipped.
	Read api.ReadPoint
	// HTTPClient, if set, replaces the default HTTP client, including its TLS configuration. It is not
	// used for /unix and /p2p addresses.
	HTTPClient *http.Client
}

// Client is a client of a cluster's REST API. It is safe for concurrent use.
type Client struct {
	*sender
	Members
	Copies
}

func newClient(s *sender) *Client { return &Client{s, Members{s}, Copies{s}} }

// New validates config and returns a client. It does not connect.
func New(config Config) (*Client, error) {
	if len(config.Addrs) == 0 {
		config.Addrs = []string{DefaultAddr}
	}
	var err error
	if config.Token, err = syntax.Token(config.Token); err != nil {
		return nil, api.Errorf(api.CodeInvalid, "%w", err)
	}
	s := &sender{config: config, retry: defaultRetry}
	shared := config.HTTPClient
	if shared == nil {
		shared = &http.Client{Transport: newTransport(config.TLS, dialTCP), CheckRedirect: noRedirects}
	}
	if len(config.Secret) != 0 && len(config.Secret) != 32 {
		return nil, api.Errorf(api.CodeInvalid, "the libp2p secret must be 32 bytes, not %d", len(config.Secret))
	}
	if config.Namespace != "" && config.Namespace != api.AllNamespaces {
		if err := api.ValidateNamespace(config.Namespace); err != nil {
			return nil, err
		}
	}
	for _, addr := range config.Addrs {
		at, err := parseAddr(strings.TrimSpace(addr), config.HTTPS)
		if err != nil {
			return nil, err
		}
		if host, clear := at.inTheClear(); clear && !config.ForceHTTP && (config.User != "" || config.Token != "") {
			return nil, api.Errorf(api.CodeInvalid, "credentials would be sent unencrypted to %q; use https, "+
				"or accept that with --force-http (Config.ForceHTTP in Go)", host)
		}
		t := target{base: at.base, http: shared, capabilities: new(capabilityCache)}
		switch {
		case at.socket != "":
			t.http = directClient(config, func(ctx context.Context, _, _ string) (net.Conn, error) {
				var d net.Dialer
				return d.DialContext(ctx, "unix", at.socket)
			})
		case at.peer != "":
			t.http = directClient(config, libp2pDialer(dialTCP, at.peer, config.Secret))
		}
		s.targets = append(s.targets, t)
	}
	return newClient(s), nil
}

// directClient returns an HTTP client that always uses dial and never a proxy.
func directClient(config Config, dial dialer) *http.Client {
	transport := newTransport(config.TLS, dial)
	transport.Proxy = nil
	return &http.Client{CheckRedirect: noRedirects, Transport: transport}
}

// Reading returns a client for the same peers whose reads use the consistency level at.
func (c *Client) Reading(at api.ReadPoint) *Client {
	config := c.config
	config.Read = at
	return c.derive(config)
}

// In returns a client for the same peers that acts in another namespace. See Config.Namespace.
func (c *Client) In(namespace string) *Client {
	config := c.config
	config.Namespace = namespace
	return c.derive(config)
}

// derive returns a client that shares the connections of c.
func (c *Client) derive(config Config) *Client {
	s := &sender{config: config, targets: c.targets, retry: c.retry}
	s.last.Store(c.last.Load())
	return newClient(s)
}

func dialTCP(ctx context.Context, network, addr string) (net.Conn, error) {
	d := net.Dialer{Timeout: 5 * time.Second, KeepAlive: 30 * time.Second}
	return d.DialContext(ctx, network, addr)
}

func newTransport(config *tls.Config, dial dialer) *http.Transport {
	return &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		DialContext:         deferWriteErrors(dial),
		TLSClientConfig:     config,
		TLSHandshakeTimeout: 10 * time.Second,
		MaxIdleConnsPerHost: 64,
		IdleConnTimeout:     90 * time.Second,
		// Large enough for one io.Copy chunk of an upload, which would otherwise take three system calls.
		WriteBufferSize: 64 << 10,
		// How long an upload waits for an early rejection before it starts.
		ExpectContinueTimeout: time.Second,
	}
}

// noRedirects disables redirects, which could leak credentials. The API redirects only paths that
// this client never uses.
func noRedirects(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
