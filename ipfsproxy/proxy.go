package ipfsproxy

import (
	"cmp"
	"context"
	"iter"
	"log/slog"
	"mime/multipart"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/kuborpc"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/bodydrain"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/ignored"
	httprecorder "github.com/holdfast-ipfs/holdfast/internal/http/httpx/recorder"
	httproute "github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/uploadform"
	"github.com/holdfast-ipfs/holdfast/internal/share"
	"github.com/holdfast-ipfs/holdfast/internal/spool"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writeowner"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// Pinset reads and changes the cluster's pins.
type Pinset interface {
	Pin(ctx context.Context, request api.PinRequest) (api.PinResult, error)
	Unpin(ctx context.Context, request api.UnpinRequest) (api.PinResult, error)
	// Resolve returns the CID that a path currently refers to.
	Resolve(ctx context.Context, path api.Path) (api.Cid, error)
	Allocation(ctx context.Context, c api.Cid) (api.Pin, error)
	// Status returns the status of a pin on each peer.
	Status(ctx context.Context, c api.Cid, local bool) (api.GlobalPinInfo, error)
	Allocations(ctx context.Context, filter api.PinFilter) iter.Seq2[api.Pin, error]
	// StatusAll streams the status of the pins that match q.
	StatusAll(ctx context.Context, q api.StatusQuery) iter.Seq2[api.GlobalPinInfo, error]
}

// Reads provides consistent reads.
type Reads interface {
	// ReadAt waits until local reads have the consistency at, and returns the log index reached.
	ReadAt(ctx context.Context, at api.ReadPoint) (uint64, error)
}

// Repos gives access to the peers' repositories.
type Repos interface {
	RepoStat(ctx context.Context) (api.RepoStat, error) // summed over the peers
	// RepoSizes is like RepoStat without the block count. It uses the sizes that the peers last
	// reported and makes no calls.
	RepoSizes(ctx context.Context) api.RepoStat
	RepoGC(ctx context.Context, local bool) iter.Seq2[api.RepoGCStep, error]
}

// Lineage finds indirectly pinned blocks.
type Lineage interface {
	// Above returns, for each CID, a recursive pin that contains it, or an undefined CID if none does.
	Above(ctx context.Context, sought []api.Cid) ([]api.Cid, error)
	// Below streams all indirectly pinned blocks, except those that are pins themselves.
	Below(ctx context.Context) iter.Seq2[api.Cid, error]
}

// Replacements removes pins that 'pin update' has replaced.
type Replacements interface {
	// Begin marks old as being replaced by next, and returns the marked pin.
	Begin(ctx context.Context, old api.Pin, next api.Cid) api.Pin
	// Cancel removes the mark, so old stays pinned.
	Cancel(ctx context.Context, old api.Pin)
	// Finish unpins old, as returned by Begin, once next has as many copies. If that takes longer than
	// timeout, it continues in the background, across restarts. It returns the reason why old is still
	// pinned, or "" if it was unpinned.
	Finish(ctx context.Context, old api.Pin, next api.Cid, timeout time.Duration) string
}

// Service is the part of the cluster that the proxy uses.
type Service interface {
	Pinset
	Lineage
	Reads
	Repos
}

// Adder turns an upload into a pinned DAG. It never calls emit concurrently, and stops if emit
// returns an error.
type Adder interface {
	Add(ctx context.Context, upload *multipart.Reader, params api.AddParams, emit func(api.AddedOutput) error) error
}

// Deps are the proxy's dependencies.
type Deps struct {
	Service Service
	Adder   Adder
	// Replacements removes the old pin after 'pin update', unless the pins are stored as api.Claim.
	Replacements Replacements
	Node         http.Handler // the RPC API of this peer's IPFS node, under /api/v0
	WebUI        http.Handler // serves paths outside /api/v0; nil means 404
	// HoldOff keeps GC from removing the blocks that Node stores, until release is called. It may be nil if GC never runs.
	HoldOff func(ctx context.Context) (release func(), err error)
	// RegisterMFS returns once the cluster has accepted a pin of the node's current MFS tree. If it is
	// nil, MFS is not pinned.
	RegisterMFS func(ctx context.Context) error
	// Names serves the key and name commands with the cluster's keys. If it is nil, they all go to Node.
	Names Names
	// Namespace looks up a namespace, for its quota. If it is nil, the proxy applies no quotas.
	Namespace func(name string) (api.Namespace, bool)
	// Unpinned limits the blocks that are stored without a pin. It may be nil.
	Unpinned *share.Unpinned
	// Spools buffers responses that cannot be sent yet. If it is nil, a bounded in-memory store is used.
	Spools *spool.Store
	Logger *slog.Logger // nil discards logs
	// Wall returns the time from which expiry is counted. If it is nil, the system clock is used.
	Wall func() time.Time
}

// Config configures the proxy.
type Config struct {
	Self peer.ID // this peer, preferred when allocating blocks put into its node
	// QuickPins makes pin commands return once the pins are committed. By default they wait for the
	// blocks, as Kubo does.
	QuickPins bool
}

// proxy handles pin-related commands and forwards the rest to the node.
type proxy struct {
	deps       Deps
	self       peer.ID
	quickPins  bool
	mu         sync.Mutex
	admissions map[clientKey]admission
	imports    *importSettings // cached node settings; nil until read
}

// New returns the handler for the RPC API. Only POST requests run commands: the node refuses GET,
// which any web page could send. The handler checks the token scopes of the client, which it gets
// from the request context with api.CallerOf.
func New(deps Deps, config Config) http.Handler {
	if deps.Logger == nil {
		deps.Logger = slog.New(slog.DiscardHandler)
	}
	if deps.Wall == nil {
		deps.Wall = time.Now
	}
	if deps.WebUI == nil {
		deps.WebUI = http.NotFoundHandler()
	}
	if deps.Spools == nil {
		deps.Spools = spool.InMemory()
	}
	deps.Node = mfsMiddleware{node: deps.Node, register: deps.RegisterMFS}
	if deps.HoldOff == nil {
		deps.HoldOff = func(context.Context) (func(), error) { return func() {}, nil }
	}
	deps.Node = limitBlocks(deps.Node, deps.Unpinned)
	return bodydrain.Handler(&proxy{deps: deps, self: config.Self, quickPins: config.QuickPins, admissions: make(map[clientKey]admission)})
}

// route describes a command that the cluster handles.
type route struct {
	options []option
	args    []string // names of the required arguments
	stdin   bool     // arguments may also come in the body, one per line
	file    string   // name of the required file argument
	listing bool     // only reads pins, so it can show those of all namespaces
	element string   // XML element name of an output
	// unchecked are further options, whose values are not type-checked: the node or the handler reads them, or
	// they cannot change the result.
	unchecked []string
	unused    conditions
	pins      bool // it reads the cluster's pin options
	variadic  bool // it reads any number of arguments
	run       func(p *proxy, ctx context.Context, c *call, a *response) error
}

// routes implements the commands that kuborpc assigns to the cluster, some only with certain options.
var routes = map[string]route{
	"pin/add": {options: pinAddOptions, args: []string{"ipfs-path"}, stdin: true, variadic: true, element: pinAddElement,
		pins: true, unchecked: []string{"type"}, unused: unusedOfPinAdd, run: (*proxy).pinAdd},
	"pin/rm":     {options: pinRmOptions, args: []string{"ipfs-path"}, stdin: true, variadic: true, element: "PinOutput", run: (*proxy).pinRm},
	"pin/ls":     {options: pinLsOptions, unchecked: []string{"paths"}, variadic: true, listing: true, element: "PinLsOutputWrapper", run: (*proxy).pinLs},
	"pin/update": {options: pinUpdateOptions, args: []string{"from-path", "to-path"}, element: "PinOutput", run: (*proxy).pinUpdate},
	"pin/verify": {options: pinVerifyOptions, listing: true, element: "PinVerifyRes", run: (*proxy).pinVerify},
	"add":        {options: addOptions, unchecked: []string{"mode", "layout"}, unused: unusedOfAdd, pins: true, file: "path", element: "AddEvent", run: (*proxy).add},
	"repo/stat":  {options: repoStatOptions, element: "Stat", run: (*proxy).repoStat},
	"stats/repo": {options: repoStatOptions, element: "Stat", run: (*proxy).repoStat},
	"repo/gc":    {options: repoGCOptions, element: "GcResult", run: (*proxy).repoGC},
	"block/put":  {options: putOptions, unchecked: blockPutOptions, file: "data", element: "BlockStat", run: (*proxy).put},
	"dag/put":    {options: putOptions, unchecked: dagPutOptions, file: "object data", element: "OutputObject", run: (*proxy).put},
	"dag/import": {options: importOptions, pins: true, file: "path", element: "CarImportOutput", run: (*proxy).dagImport},
}

// ServeHTTP runs a command in the cluster, forwards it in normalized form to the node, or refuses it.
func (p *proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	r = withoutCredentials(r.WithContext(caller.OrSelf(r.Context())))
	if !strings.HasPrefix(r.URL.Path, kuborpc.Root+"/") {
		p.serveWebUI(w, r)
		return
	}
	call, ok := kuborpc.Resolve(r)
	call.Options.Del(httproute.NamespaceParam) // authorize reads it from r; the node must not see it
	found, routed := routes[call.Name]
	if ok {
		httproute.Report(w, kuborpc.Root+"/"+call.Name)
	}
	usesKeyring := p.usesKeyring(api.CallerOf(r.Context()), call)
	if usesKeyring {
		call.Scopes = []api.Scope{api.ScopeName}
	}
	if ok && r.Method == http.MethodPost {
		var err *api.Error
		if r, err = authorize(r, call, found); err != nil {
			deny(w, err)
			return
		}
	}
	r = stripSameOrigin(r)
	out := newResponseWriter(w, r, p.deps.Spools)
	defer out.close()
	switch tooLarge := cmp.Or(limitBody(r, call), p.limitToQuota(out, r, call)); {
	case r.Method != http.MethodPost:
		p.deps.Node.ServeHTTP(out, kuborpc.Harmless(r))
	case ok && call.By != kuborpc.Refused && tooLarge != nil:
		if _, admitted := p.admit(out, r); admitted {
			deny(out, api.AsError(tooLarge))
		}
	case usesKeyring:
		p.serveKeyCommand(out, r, call)
	case ok && call.By == kuborpc.Node:
		p.serveNodeCommand(out, r, call)
	case ok && call.By == kuborpc.Cluster && routed:
		p.serveCommand(out, call.Request(r), call.Name, found)
	default:
		out.refuse(call, ok)
	}
	out.end()
}

// serveNodeCommand forwards a command to the node.
func (p *proxy) serveNodeCommand(w *responseWriter, r *http.Request, call kuborpc.Call) {
	if withoutNodeKeys(r, call) {
		deny(w, errNoNodeKeys)
		return
	}
	if kuborpc.Downloads(call.Name) {
		httprecorder.NoteDownload(r.Context())
	}
	w.expect(call, p.deps.Spools)
	r = r.WithContext(writeowner.Join(r.Context(), writeowner.NoLease)) // no upload may keep the blocks of a put without a pin
	uploadform.Watch(r)                                                 // for its limit on symbolic links, which Kubo reads into memory
	p.deps.Node.ServeHTTP(w, call.Request(r))
}

// serveCommand runs a command that the cluster handles.
func (p *proxy) serveCommand(w *responseWriter, r *http.Request, command string, found route) {
	extraHeader, admitted := p.admit(w, r)
	if !admitted {
		return
	}
	c, err := parse(r, found)
	if err != nil {
		// Kubo reports parse errors in plain text.
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	copyHeader(w.Header(), extraHeader)
	encoding, err := c.encoding()
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	if err := c.checkIgnored(w.Header(), found); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	ctx, cancel := c.withTimeout(r.Context())
	defer cancel()
	a := &response{w: w, spools: p.deps.Spools, encoding: encoding, element: found.element, text: encoding == encodingText,
		stream: c.flag("stream", false) || c.flag("progress", false) || c.flag("stream-errors", false)}
	defer a.close()
	if err = ctx.Err(); err == nil {
		err = found.run(p, ctx, c, a)
	}
	if err != nil {
		p.deps.Logger.Debug("proxy command failed", "command", command, "error", err)
		a.fail(c.explainTimeout(ctx, err))
		return
	}
	if c.readsOneFile {
		a.warn(ignored.Parts(c.upload))
	}
	a.finish()
}
