package gateway

import (
	"context"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ipfs/boxo/blockservice"
	boxo "github.com/ipfs/boxo/gateway"
	"github.com/ipfs/boxo/namesys"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/routing"

	"github.com/holdfast-ipfs/holdfast/internal/denylist"
	"github.com/holdfast-ipfs/holdfast/internal/httpx/recorder"
)

// Config is what a gateway serves, and under which names.
type Config struct {
	Blocks blockservice.BlockService // the node's: its store, and the network behind it
	// Network serves also what has to be looked for in the node's network. Otherwise
	// a block is the node's own, or comes from the Reading of the request.
	Network bool
	Names   namesys.NameSystem
	Records routing.ValueStore // of IPNS
	// Domains give each CID and each IPNS name a subdomain, and so an origin of its
	// own in browsers, as localhost always does. A certificate for *.ipns.DOMAIN covers
	// one label, so www.some-site.example is www-some--site-example there.
	Domains []string
	Denied  *denylist.Lists // what is not served; nil: nothing
}

// New returns a handler for /ipfs and /ipns, for subdomains, and for hosts whose DNS
// entries name their content (DNSLink).
func New(c Config) (http.Handler, error) {
	filter := filter{c.Denied}
	content := blockservice.New(filtered{unwritten{c.Blocks.Blockstore()}, filter}, elsewhere{})
	if c.Network {
		content = blockservice.New(filtered{c.Blocks.Blockstore(), filter}, c.Blocks.Exchange())
	}
	reader, err := boxo.NewBlocksBackend(content, boxo.WithNameSystem(c.Names), boxo.WithValueStore(c.Records))
	if err != nil {
		return nil, err
	}
	backend := filteredBackend{reader, filter, &plainHosts{until: map[string]time.Time{}}}
	config := boxo.Config{
		DeserializedResponses: true,
		DeprecatedXIpfsPath:   true, // clients and IPFS Companion read it
		PublicGateways:        map[string]*boxo.PublicGateway{},
		RetrievalTimeout:      boxo.DefaultRetrievalTimeout,
		MaxRequestDuration:    boxo.DefaultMaxRequestDuration,
		MaxConcurrentRequests: boxo.DefaultMaxConcurrentRequests,
	}
	for _, domain := range append([]string{"localhost"}, c.Domains...) {
		config.PublicGateways[domain] = &boxo.PublicGateway{Paths: []string{"/ipfs", "/ipns"}, UseSubdomains: true, InlineDNSLink: true, DeserializedResponses: true}
	}
	paths, handler := http.NewServeMux(), backend.before(boxo.NewHandler(config, backend))
	paths.Handle("/ipfs/", handler)
	paths.Handle("/ipns/", handler)
	return asProxy(boxo.NewHeaders(nil).WithDeprecatedXIpfsPath().ApplyCors().Wrap(boxo.NewHostnameHandler(config, backend, paths))), nil
}

// asProxy lets browsers that have the gateway as their HTTP proxy reach any subdomain
// without DNS. The tunnel that they ask for ends here: they go on with requests for it.
func asProxy(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodConnect {
			next.ServeHTTP(w, r)
		}
	})
}

// request is what belongs to one request, and travels in its context.
type request struct {
	read   Reading // nil: nowhere
	fail   context.CancelCauseFunc
	denial atomic.Pointer[denylist.Denial]

	mu     sync.Mutex
	lack   error // why a block could not be had; nil: none was missed
	memory map[cid.Cid]blocks.Block
	kept   int              // bytes in memory
	path   map[cid.Cid]bool // blocks that were read before the answer began; nil: it has
	reread int              // bytes of them that were read once more
}

type requestKey struct{}

// Serve answers one request. Blocks that the node does not have come from read; nil:
// from nowhere. An answer that began well and could not be completed is broken off,
// for boxo ends it as if all of it had been sent.
func Serve(h http.Handler, read Reading, w http.ResponseWriter, r *http.Request) {
	ctx, fail := context.WithCancelCause(r.Context())
	defer fail(nil)
	answer, asked := &recorder.Answer{ResponseWriter: w}, &request{read: read, fail: fail, path: map[cid.Cid]bool{}}
	h.ServeHTTP(&refusable{ResponseWriter: answer, asked: asked}, r.WithContext(context.WithValue(ctx, requestKey{}, asked)))
	if (ctx.Err() != nil || asked.missed() != nil) && !whole(r, answer) {
		panic(http.ErrAbortHandler)
	}
}

// whole says whether an answer surely has its end: what was missed on the way was not
// needed for it then.
func whole(r *http.Request, answer *recorder.Answer) bool {
	return answer.Status >= http.StatusMultipleChoices || answer.Status != 0 && r.Method == http.MethodHead ||
		answer.Header().Get("Content-Length") == strconv.FormatInt(answer.Bytes, 10)
}
