package gateway

import (
	"context"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ipfs/boxo/blockservice"
	boxo "github.com/ipfs/boxo/gateway"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/routing"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/content/peerread"
	"github.com/holdfast-ipfs/holdfast/internal/content/readahead"
	"github.com/holdfast-ipfs/holdfast/internal/denylist"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/recorder"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/tunnel"
)

// Config configures a gateway.
type Config struct {
	Blocks blockservice.BlockService // the node's store and exchange
	// Network, if set, fetches missing blocks through Blocks. Otherwise they come from the Reading
	// passed to Serve.
	Network bool
	Names   namesys.NameSystem
	Records routing.ValueStore // IPNS records
	// Domains serve each CID and IPNS name on its own subdomain, and so from its own browser origin, as
	// localhost always does. A certificate for *.ipns.DOMAIN covers one label, so www.some-site.example
	// becomes www-some--site-example.
	Domains []string
	Denied  *denylist.Lists // may be nil

	Trustless bool         // serve only blocks, CARs and IPNS records
	Routing   http.Handler // serves /routing/v1; may be nil
}

// New returns a handler for path, subdomain and DNSLink requests. It must be called through Serve.
func New(c Config) (http.Handler, error) {
	filter := filter{c.Denied}
	source := c.Blocks
	if !c.Network {
		source = peerread.MembersOnly(c.Blocks.Blockstore(), noteMissing)
	}
	content := blockservice.New(filteredStore{source.Blockstore(), filter}, source.Exchange())
	options := []boxo.BackendOption{boxo.WithNameSystem(siteNames{c.Names, filter}), boxo.WithValueStore(c.Records),
		boxo.WithResolver(newResolver(content, filter))}
	reader, err := boxo.NewBlocksBackend(content, options...)
	if err != nil {
		return nil, err
	}
	paced, err := boxo.NewBlocksBackend(readahead.PacedService{BlockService: content, Source: content}, options...)
	if err != nil {
		return nil, err
	}
	backend := filteredBackend{reader, paced, filter, &noDNSLinkCache{until: map[string]time.Time{}}}
	config := boxo.Config{
		DeserializedResponses: true,
		DeprecatedXIpfsPath:   true, // clients and IPFS Companion read the X-Ipfs-Path header
		PublicGateways:        map[string]*boxo.PublicGateway{},
		RetrievalTimeout:      boxo.DefaultRetrievalTimeout,
		MaxRequestDuration:    boxo.DefaultMaxRequestDuration,
		MaxConcurrentRequests: boxo.DefaultMaxConcurrentRequests,
	}
	for _, domain := range append([]string{"localhost"}, c.Domains...) {
		config.PublicGateways[domain] = &boxo.PublicGateway{Paths: []string{"/ipfs", "/ipns"},
			UseSubdomains: true, InlineDNSLink: true, DeserializedResponses: true}
	}
	c.applyTrustless(&config)
	paths, handler := http.NewServeMux(), backend.checkRequestPath(boxo.NewHandler(config, backend))
	paths.Handle("/ipfs/", handler)
	paths.Handle("/ipns/", handler)
	c.mountRouting(config, paths)
	hosts := relativeListings(boxo.NewHostnameHandler(config, backend, paths))
	// Browsers use the gateway as their HTTP proxy, to reach subdomains without DNS.
	return tunnel.ToSelf(c.withDomainCheck(boxo.NewHeaders(nil).WithDeprecatedXIpfsPath().ApplyCors().Wrap(hosts))), nil
}

// request is the per-request state, carried in the context.
type request struct {
	lost     func() error // like missingErr, for a read that uses bitswap
	browser  bool         // it accepts HTML
	cancel   context.CancelCauseFunc
	denial   atomic.Pointer[denylist.Denial]
	archive  atomic.Pointer[denylist.Archive] // set if the response contains a whole tree
	car      atomic.Bool                      // the response is a CAR, unless it fails
	path     string                           // the content path in the URL, which may begin with a name
	via      []string                         // other paths that lead to the same content; see site.Version
	pathHost string                           // see pathGatewayHost

	mu         sync.Mutex
	missingErr error            // why a block was unavailable, or nil
	seen       map[cid.Cid]bool // blocks read so far; nil once the response has begun
	reread     int              // bytes read more than once
}

type requestKey struct{}

// Serve handles one request with h, a handler from New. Blocks that the node does not have come
// from read, which may be nil. If a successful response cannot be completed, Serve aborts the
// connection, because boxo would end it as if it were complete.
func Serve(h http.Handler, read Reading, w http.ResponseWriter, r *http.Request) {
	ctx, fail := context.WithCancelCause(r.Context())
	defer fail(nil)
	if read != nil {
		ctx = peerread.WithoutStoring(ctx, read)
	}
	response, req := &recorder.Writer{ResponseWriter: w}, &request{cancel: fail, seen: map[cid.Cid]bool{}}
	req.lost = func() error { return peerread.Lost(r.Context()) }
	req.pathHost = pathGatewayHost(r)
	req.browser = strings.Contains(r.Header.Get("Accept"), "text/html")
	ctx, _ = dag.MeterReads(ctx, dag.KeepsPath)
	dag.SetGrowth(ctx, dag.Growth{Entries: dag.KeptEntries, EntryPrefix: len(r.URL.Path)}) // a listing links to each entry
	h.ServeHTTP(&errorWriter{ResponseWriter: response, req: req}, r.WithContext(context.WithValue(ctx, requestKey{}, req)))
	if (ctx.Err() != nil || req.missing() != nil) && !isComplete(r, response) {
		if req.denial.Load() != nil && response.Status != 0 {
			_ = http.NewResponseController(w).Flush() // without a header, a load balancer would take this peer for failed
		}
		panic(http.ErrAbortHandler)
	}
}

// isComplete reports whether the response was certainly sent in full, so that the connection need
// not be aborted.
func isComplete(r *http.Request, response *recorder.Writer) bool {
	return response.Status >= http.StatusMultipleChoices || response.Status != 0 && r.Method == http.MethodHead ||
		response.Header().Get("Content-Length") == strconv.FormatInt(response.Bytes, 10)
}
