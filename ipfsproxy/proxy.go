package ipfsproxy

import (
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
	"github.com/holdfast-ipfs/holdfast/internal/httpx/bodydrain"
	httproute "github.com/holdfast-ipfs/holdfast/internal/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/httpx/spool"
	"github.com/holdfast-ipfs/holdfast/internal/kuborpc"
)

// Pinset is what the proxy asks of the cluster's pins.
type Pinset interface {
	Pin(ctx context.Context, request api.PinRequest) (api.PinResult, error)
	Unpin(ctx context.Context, request api.UnpinRequest) (api.PinResult, error)
	// Resolve finds the CID that a path leads to now.
	Resolve(ctx context.Context, path api.Path) (api.Cid, error)
	Allocation(ctx context.Context, c api.Cid) (api.Pin, error)
	// Status asks the peers how far they are with a pin.
	Status(ctx context.Context, c api.Cid, local bool) (api.GlobalPinInfo, error)
	Allocations(ctx context.Context, filter api.PinFilter) iter.Seq2[api.Pin, error]
	// StatusAll asks them how far they are with many pins.
	StatusAll(ctx context.Context, q api.StatusQuery) iter.Seq2[api.GlobalPinInfo, error]
}

// Reads is how the proxy sees to it that this peer has caught up.
type Reads interface {
	// ReadAt returns once reads show what is asked for.
	ReadAt(ctx context.Context, at api.ReadPoint) (uint64, error)
}

// Repos is what the proxy asks of the peers' repositories.
type Repos interface {
	RepoStat(ctx context.Context) (api.RepoStat, error) // summed over the peers
	// RepoSizes is that without the number of blocks, as the peers last told. It costs
	// nothing.
	RepoSizes(ctx context.Context) api.RepoStat
	RepoGC(ctx context.Context, local bool) iter.Seq2[api.RepoGCStep, error]
}

// Lineage finds what pins keep besides their roots.
type Lineage interface {
	// Above tells for each CID the recursive pin that keeps it; undefined: none does.
	Above(ctx context.Context, sought []api.Cid) ([]api.Cid, error)
	// Below streams all of it, without what is pinned itself.
	Below(ctx context.Context) iter.Seq2[api.Cid, error]
}

// Replacements let go of pins that others replace.
type Replacements interface {
	// Begin marks old as what next replaces, and returns it so.
	Begin(ctx context.Context, old api.Pin, next api.Cid) api.Pin
	// Cancel takes the mark off: old stays.
	Cancel(ctx context.Context, old api.Pin)
	// Finish lets go of old, as Begin returned it, once next is as safe. What takes
	// longer than patience is done later, over restarts, too. It returns why old is
	// pinned still; "": it is not.
	Finish(ctx context.Context, old api.Pin, next api.Cid, patience time.Duration) string
}

// Service is what the proxy asks of the cluster.
type Service interface {
	Pinset
	Lineage
	Reads
	Repos
}

// Adder turns an upload into a pinned DAG. It calls emit from one goroutine at
// a time; an error of emit ends the add.
type Adder interface {
	Add(ctx context.Context, upload *multipart.Reader, params api.AddParams, emit func(api.AddedOutput) error) error
}

// Deps are what a proxy works with.
type Deps struct {
	Service Service
	Adder   Adder
	// Replacements are for 'pin update'.
	Replacements Replacements
	Node         http.Handler // the RPC API of this peer's IPFS node, under /api/v0
	WebUI        http.Handler // what is not under /api/v0; nil: nothing
	// HoldOff holds garbage collection off on this peer until release is called;
	// nil: nothing is collected.
	HoldOff func(ctx context.Context) (release func(), err error)
	// RegisterMFS returns once the cluster has accepted a pin of the node's MFS tree as it is
	// now; nil: MFS is not pinned.
	RegisterMFS func(ctx context.Context) error
	// Spools keep answers that cannot go to their clients yet. nil: some of them,
	// in memory.
	Spools *spool.Store
	Logger *slog.Logger // nil: silent
}

// Config of a proxy.
type Config struct {
	Self peer.ID // this peer: preferred for what clients put into its node
	// QuickPins answers pin commands when the pins are written, though Kubo waits
	// for the blocks.
	QuickPins bool
}

// proxy answers what concerns pins and hands the rest to the node.
type proxy struct {
	deps    Deps
	self    peer.ID
	quick   bool
	mu      sync.Mutex
	verdict map[visitor]verdict
	imports *importSettings // of the node; nil: not read yet
}

// New returns the handler of the whole API. Only POST requests are answered
// here: the node refuses GET, which any web page could send.
func New(deps Deps, config Config) http.Handler {
	if deps.Logger == nil {
		deps.Logger = slog.New(slog.DiscardHandler)
	}
	if deps.WebUI == nil {
		deps.WebUI = http.NotFoundHandler()
	}
	if deps.Spools == nil {
		deps.Spools = spool.InMemory()
	}
	deps.Node = mfsCommands{node: deps.Node, register: deps.RegisterMFS}
	if deps.HoldOff == nil {
		deps.HoldOff = func(context.Context) (func(), error) { return func() {}, nil }
	}
	deps.Node = limitBlocks(deps.Node)
	return bodydrain.Handler(&proxy{deps: deps, self: config.Self, quick: config.QuickPins, verdict: make(map[visitor]verdict)})
}

// route is one command that the cluster answers.
type route struct {
	options []option
	args    []string // names of the required arguments
	stdin   bool     // arguments may come in the body too, one per line
	file    string   // name of the required file argument
	element string   // the XML name of an output
	run     func(p *proxy, ctx context.Context, c *call, a *answer) error
}

// routes are the commands that are the cluster's by kuborpc's table, some of
// them in some forms only.
var routes = map[string]route{
	"pin/add":    {options: pinAddOptions, args: []string{"ipfs-path"}, stdin: true, element: pinAddElement, run: (*proxy).pinAdd},
	"pin/rm":     {options: pinRmOptions, args: []string{"ipfs-path"}, stdin: true, element: "PinOutput", run: (*proxy).pinRm},
	"pin/ls":     {options: pinLsOptions, element: "PinLsOutputWrapper", run: (*proxy).pinLs},
	"pin/update": {options: pinUpdateOptions, args: []string{"from-path", "to-path"}, element: "PinOutput", run: (*proxy).pinUpdate},
	"pin/verify": {options: pinVerifyOptions, element: "PinVerifyRes", run: (*proxy).pinVerify},
	"add":        {options: addOptions, file: "path", element: "AddEvent", run: (*proxy).add},
	"repo/stat":  {options: repoStatOptions, element: "Stat", run: (*proxy).repoStat},
	"stats/repo": {options: repoStatOptions, element: "Stat", run: (*proxy).repoStat},
	"repo/gc":    {options: repoGCOptions, element: "GcResult", run: (*proxy).repoGC},
	"block/put":  {options: putOptions, file: "data", element: "BlockStat", run: (*proxy).put},
	"dag/put":    {options: putOptions, file: "object data", element: "OutputObject", run: (*proxy).put},
	"dag/import": {options: importOptions, file: "path", element: "CarImportOutput", run: (*proxy).dagImport},
}

// ServeHTTP answers one request, or hands its canonical form to the node.
func (p *proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !strings.HasPrefix(r.URL.Path, kuborpc.Root+"/") {
		p.deps.WebUI.ServeHTTP(w, r)
		return
	}
	r = ownPage(r)
	out := newOutlet(w, r, p.deps.Spools)
	defer out.close()
	call, ok := kuborpc.Resolve(r)
	found, routed := routes[call.Name]
	if ok {
		httproute.Serves(w, kuborpc.Root+"/"+call.Name)
	}
	switch tooLarge := limitBody(r, call); {
	case r.Method != http.MethodPost:
		p.deps.Node.ServeHTTP(out, kuborpc.Harmless(r))
	case ok && call.By != kuborpc.Refused && tooLarge != nil:
		if _, admitted := p.admit(out, r); admitted {
			writeFailure(out, http.StatusRequestEntityTooLarge, tooLarge.Error())
		}
	case ok && call.By == kuborpc.Node:
		out.expect(call, p.deps.Spools)
		p.deps.Node.ServeHTTP(out, call.Request(r))
	case ok && call.By == kuborpc.Cluster && routed:
		p.answer(out, call.Request(r), call.Name, found)
	default:
		out.refuse(call, ok)
	}
	out.end()
}

// answer runs a command of the cluster's.
func (p *proxy) answer(w *outlet, r *http.Request, command string, found route) {
	later, admitted := p.admit(w, r)
	if !admitted {
		return
	}
	c, err := parse(r, found)
	if err != nil {
		// Kubo answers in plain text until it knows which command it runs.
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	copyHeader(w.Header(), later)
	encoding, err := c.encoding()
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	ctx, cancel := c.deadline(r.Context())
	defer cancel()
	a := &answer{w: w, spools: p.deps.Spools, encoding: encoding, element: found.element, text: encoding == asText,
		stream: c.on("stream", false) || c.on("progress", false) || c.on("stream-errors", false)}
	defer a.close()
	if err = ctx.Err(); err == nil {
		err = found.run(p, ctx, c, a)
	}
	if err != nil {
		p.deps.Logger.Debug("a proxied command failed", "command", command, "error", err)
		a.fail(c.explainTimeout(ctx, err))
		return
	}
	a.finish()
}
