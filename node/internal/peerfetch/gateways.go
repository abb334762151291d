package peerfetch

import (
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/content/sourcegateway"
)

const (
	// requestsPerGateway limits the new requests to one gateway, and separately the single blocks in transit from it.
	requestsPerGateway = 32
	// requestsPerNamespace leaves room for others while one customer pins many CIDs that the gateway lacks.
	requestsPerNamespace = 24
	// gatewayBackoff is how long a gateway is asked last after another has delivered in its place, and how long a
	// fetch asks it only for single blocks after maxCARFailures in a row. It is also the interval of warnings.
	gatewayBackoff = time.Minute
	maxCARFailures = 3
)

// Gateways tracks the source gateways of a node across all fetches. It is safe for concurrent use. A nil
// Gateways has none.
type Gateways struct {
	client   *http.Client
	dialer   net.Dialer
	logger   *slog.Logger
	decoding sync.Mutex // decoding a large block takes many times its size
	all      []*gateway // in the operator's order
}

// gateway is one entry of the list.
type gateway struct {
	base   *url.URL // may contain credentials
	client *http.Client
	starts chan struct{} // semaphore; see awaitTurn
	bodies chan struct{} // semaphore for reading single blocks

	mu           sync.Mutex
	pause        *gatewayError // the response whose pause ends last, or nil
	demotedUntil time.Time
	shares       map[string]chan struct{} // see startsOf
	warned       time.Time
}

// NewGateways returns the listed gateways, or nil if there are none.
func NewGateways(list sourcegateway.List, logger *slog.Logger) *Gateways {
	if len(list) == 0 {
		return nil
	}
	g := &Gateways{logger: logger, dialer: net.Dialer{Timeout: connectTimeout}}
	transport := &http.Transport{
		Proxy: http.ProxyFromEnvironment, DisableCompression: true, MaxResponseHeaderBytes: 64 << 10,
		MaxIdleConnsPerHost: requestsPerGateway, MaxIdleConns: 4 * requestsPerGateway, IdleConnTimeout: time.Minute,
		DialContext: g.dial, ForceAttemptHTTP2: true,
		TLSHandshakeTimeout: connectTimeout, HTTP2: &http.HTTP2Config{SendPingTimeout: connectTimeout},
	}
	g.client = &http.Client{Transport: transport, CheckRedirect: checkRedirect}
	for _, text := range list {
		if base, err := sourcegateway.Parse(text); err == nil { // the settings have been validated
			g.all = append(g.all, &gateway{base: base, client: g.client, shares: map[string]chan struct{}{},
				starts: make(chan struct{}, requestsPerGateway), bodies: make(chan struct{}, requestsPerGateway)})
		}
	}
	return g
}

// Close closes the idle connections.
func (g *Gateways) Close() {
	if g != nil {
		g.client.CloseIdleConnections()
	}
}

// Any reports whether a gateway is listed.
func (g *Gateways) Any() bool { return len(g.listed()) > 0 }

func (g *Gateways) listed() []*gateway {
	if g == nil {
		return nil
	}
	return g.all
}

// ranked returns the gateways in the order in which to ask them.
func (g *Gateways) ranked() []*gateway {
	var first, last []*gateway
	for _, one := range g.listed() {
		if one.demoted() || one.paused() != nil {
			last = append(last, one)
		} else {
			first = append(first, one)
		}
	}
	return append(first, last...)
}

// warn logs a failure, unless the gateway has had a warning lately.
func (g *Gateways) warn(one *gateway, failure *gatewayError) {
	one.mu.Lock()
	due := time.Since(one.warned) >= gatewayBackoff
	if due {
		one.warned = time.Now()
	}
	one.mu.Unlock()
	if due {
		g.logger.Warn("a request to a source gateway failed", "gateway", slices.Index(g.listed(), one)+1,
			"host", one.base.Host, "problem", failure.text)
	}
}

// linksOf returns no links for a block that cannot be decoded. The traversal reports that.
func (g *Gateways) linksOf(b blocks.Block) []cid.Cid {
	g.decoding.Lock()
	defer g.decoding.Unlock()
	links, _ := dag.Links(b)
	return links
}

// paused returns the response whose pause is in force, or nil.
func (g *gateway) paused() *gatewayError {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.pause == nil || !time.Now().Before(g.pause.until) {
		return nil
	}
	return g.pause
}

func (g *gateway) pauseFor(response *gatewayError) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.pause == nil || response.until.After(g.pause.until) {
		g.pause = response
	}
}

func (g *gateway) demoted() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return time.Now().Before(g.demotedUntil)
}

func (g *gateway) setDemoted(demoted bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.demotedUntil = (time.Time{}); demoted {
		g.demotedUntil = time.Now().Add(gatewayBackoff)
	}
}

// startsOf returns the semaphore for the new requests of one namespace.
func (g *gateway) startsOf(namespace string) chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.shares[namespace] == nil {
		g.shares[namespace] = make(chan struct{}, requestsPerNamespace)
	}
	return g.shares[namespace]
}
