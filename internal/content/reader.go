package content

import (
	"context"
	"errors"
	"iter"
	"strings"
	"sync"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/content/peerread"
	"github.com/holdfast-ipfs/holdfast/internal/content/readahead"
	"github.com/holdfast-ipfs/holdfast/internal/denylist"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// Node is this peer's IPFS node; see contract.Resolver. Paths below /ipns work if it is also a NameResolver.
type Node interface {
	LocalBlock(ctx context.Context, c cid.Cid) ([]byte, error)
	Block(ctx context.Context, c cid.Cid) ([]byte, error)
}

// NameResolver resolves IPNS and DNSLink names.
type NameResolver interface {
	// ResolveName returns the /ipfs path that a name points to, without reading any block.
	ResolveName(ctx context.Context, name string) (api.Path, error)
}

// Deps are the dependencies of a Reader.
type Deps struct {
	Node Node
	// Peers starts a session that reads blocks from the other peers.
	Peers func() contract.Reading
	Cache *peerread.Cache // for the blocks from Peers; may be nil
	// Permit returns how much of the DAG at root the caller in ctx may read, or an error if nothing.
	Permit func(ctx context.Context, root api.Cid) (api.PinMode, error)
	Denied *denylist.Lists // may be nil
	// Network lets Node fetch the blocks that no peer has.
	Network bool
	// MaxConcurrent limits the requests in progress, each of which buffers blocks. The tokens of one
	// namespace can use half of them.
	MaxConcurrent int
}

// remote returns a reader of the blocks that the node lacks.
func (d *Deps) remote(newSession func() contract.Reading) *peerread.Reader {
	options := peerread.Options{NewSession: newSession, Timeout: blockTimeout}
	if d.Network {
		options.Network = d.Node.Block
	}
	return peerread.New(options)
}

// Reader reads content for the caller in each context. It is safe for concurrent use.
type Reader struct {
	deps       Deps
	readAhead  readahead.Budget
	prefetcher *Reader // may be nil

	mu          sync.Mutex
	active      int
	byNamespace map[string]int // active requests of callers that are not administrators
}

// New returns a Reader.
func New(deps Deps) *Reader {
	return &Reader{deps: deps, prefetcher: newPrefetcher(deps), byNamespace: map[string]int{}}
}

// admit counts a request against the concurrency limits until release is called.
func (r *Reader) admit(caller api.Caller) (release func(), err error) {
	namespace, share := caller.In(), 1
	if caller.May(api.ScopeAdmin) {
		share = 0
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.active >= r.deps.MaxConcurrent || share > 0 && r.byNamespace[namespace] >= max(1, r.deps.MaxConcurrent/2) {
		return nil, api.Errorf(api.CodeRateLimited, "too many downloads are in progress on this peer; retry later, or use another peer")
	}
	r.active++
	r.byNamespace[namespace] += share
	return sync.OnceFunc(func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.active--
		if r.byNamespace[namespace] -= share; r.byNamespace[namespace] == 0 {
			delete(r.byNamespace, namespace)
		}
	}), nil
}

// request is the content at one path, with the means to read what is below it.
type request struct {
	*store
	object
	// paths holds the requested path and, for a name, the path that it resolves to. The denylists apply
	// to both.
	paths   []string
	release func()
}

const (
	// maxPathBytes limits a path, also inside a tar archive. It is PATH_MAX of Linux.
	maxPathBytes = 4096
	nameTimeout  = 30 * time.Second
)

// open finds the content at a path from api.ParseContentPath. The caller must call release.
func (r *Reader) open(ctx context.Context, path api.Path) (*request, error) {
	if len(path) > maxPathBytes {
		return nil, api.Errorf(api.CodeInvalid, "the path has %d bytes; the limit is %d", len(path), maxPathBytes)
	}
	by, err := caller.Require(ctx)
	if err != nil {
		return nil, err
	}
	leave, err := r.admit(by)
	if err != nil {
		return nil, err
	}
	lifetime, cancel := context.WithCancel(readahead.WithLocal(ctx))
	lifetime = r.deps.Cache.Begin(lifetime)
	metered, free := dag.MeterReads(lifetime, dag.KeepsFiles)
	count := func(b blocks.Block) error { return dag.CountRead(metered, b) }
	release := func() { cancel(); free(); leave() }
	remote := r.deps.remote(func() contract.Reading {
		return r.readAhead.Wrap(lifetime, peerread.CacheOf(lifetime).Wrap(r.deps.Peers()))
	})
	req := &request{store: &store{deps: &r.deps, remote: remote, count: count}, paths: []string{string(path)}, release: release}
	req.noteLocal = func(b blocks.Block) { readahead.NoteLocal(lifetime, b) }
	req.pace = func(b blocks.Block) (blocks.Block, error) { return readahead.Pace(metered, b) }
	req.mayReadAhead = func(b blocks.Block) (bool, error) { return readahead.Allowed(metered, b) }
	if err := req.resolve(ctx); err != nil {
		release()
		return nil, err
	}
	req.Name = path.Base()
	return req, nil
}

// resolve checks the caller's access, and follows the path from its root.
func (r *request) resolve(ctx context.Context) error {
	if err := r.resolveName(ctx); err != nil {
		return err
	}
	if err := r.checkPaths(""); err != nil {
		return err
	}
	segments := strings.Split(strings.TrimPrefix(r.paths[len(r.paths)-1], "/ipfs/"), "/")
	root, err := api.DecodeCid(segments[0])
	if err != nil {
		return err
	}
	mode, err := r.deps.Permit(ctx, root)
	if err != nil {
		return err
	}
	if mode.MaxDepth() >= 0 {
		r.only = root.Cid
	} else {
		r.remote.Expect(r.paths[len(r.paths)-1])
	}
	r.object, err = r.load(ctx, root.Cid, root.String())
	for _, name := range segments[1:] {
		if err != nil {
			break
		}
		r.object, err = r.child(ctx, r.object, name)
	}
	return err
}

// resolveName adds the /ipfs form of an /ipns path to r.paths.
func (r *request) resolveName(ctx context.Context) error {
	rest, isName := strings.CutPrefix(r.paths[0], "/ipns/")
	if !isName {
		return nil
	}
	if err := r.checkPaths(""); err != nil {
		return err
	}
	names, ok := r.deps.Node.(NameResolver)
	if !ok {
		return api.Errorf(api.CodeUnsupported, "this peer's IPFS node cannot resolve names; use a CID")
	}
	name, below, _ := strings.Cut(rest, "/")
	bounded, cancel := context.WithTimeout(ctx, nameTimeout)
	defer cancel()
	target, err := names.ResolveName(bounded, name)
	if err != nil && errors.Is(bounded.Err(), context.DeadlineExceeded) {
		return api.Errorf(api.CodeNotFound, "found no record of the name %q within %s", name, nameTimeout)
	}
	if err != nil {
		return err
	}
	target, err = api.ParseContentPath(string(target) + "/" + below)
	r.paths = append(r.paths, string(target))
	return err
}

// checkPaths applies the denylists to the request's paths with a suffix such as "/a/b".
func (r *request) checkPaths(suffix string) error {
	for _, path := range r.paths {
		if denial := r.deps.Denied.Path(path + suffix); denial != nil {
			return api.Errorf(api.CodeGone, "%w", denial)
		}
	}
	return nil
}

// Stat describes the content at path.
func (r *Reader) Stat(ctx context.Context, path api.Path) (api.Entry, error) {
	req, err := r.open(ctx, path)
	if err != nil {
		return api.Entry{}, err
	}
	defer req.release()
	return req.Entry, nil
}

// List yields one page of the entries of a directory, or the entry of any other content.
func (r *Reader) List(ctx context.Context, path api.Path, page api.Page) iter.Seq2[api.Entry, error] {
	return func(yield func(api.Entry, error) bool) {
		req, err := r.open(ctx, path)
		if err != nil {
			yield(api.Entry{}, err)
			return
		}
		defer req.release()
		if req.Type == api.EntryDirectory {
			req.entries(ctx, req.object, page)(yield)
		} else if page.Offset == 0 {
			yield(req.Entry, nil)
		}
	}
}
