package peerread

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/trail"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// maxCachedBytes limits the blocks that one read keeps in memory. The cache is for the blocks along
// a path, which boxo reads again for every segment, and which a Cache may refuse or evict.
const maxCachedBytes = 4 << 20

// Options configure a Reader.
type Options struct {
	// NewSession starts a read of related blocks from the other members.
	NewSession func() contract.Reading
	// Timeout, if not 0, is how long the members may take to supply the next block.
	Timeout time.Duration
	// Network, if set, fetches a block for Read after the members have failed to supply it. It must time out.
	Network func(context.Context, cid.Cid) ([]byte, error)
}

// Reader reads the blocks of one request. It is safe for concurrent use.
type Reader struct {
	options Options
	trail   trail.Trail

	mu          sync.Mutex
	session     contract.Reading // nil until it is needed
	cache       map[cid.Cid]blocks.Block
	cachedBytes int
}

// New returns a Reader for one request.
func New(options Options) *Reader { return &Reader{options: options} }

// Expect names the path that the request is about to resolve, so that a member can send its blocks together.
func (r *Reader) Expect(path string) { r.trail.Expect(path) }

// Result is a block, or why the members did not supply it.
type Result struct {
	Block blocks.Block
	Err   error // has code not_found only if every member lacks the block
}

// Read returns a result for each CID. A block that nobody has does not fail the others.
func (r *Reader) Read(ctx context.Context, ids []cid.Cid) map[cid.Cid]*Result {
	results := make(map[cid.Cid]*Result, len(ids))
	for len(ids) > 0 {
		missing, err := r.ask(ctx, ids, func(b blocks.Block) { results[b.Cid()] = &Result{Block: b} })
		if ids = nil; api.CodeOf(err) == api.CodeNotFound { // a session fails at its first missing block
			missing, ids = missing[:1], missing[1:]
		}
		for _, id := range missing {
			results[id] = &Result{Err: err}
		}
	}
	var fetches sync.WaitGroup
	for id, result := range results {
		if result.Err == nil || r.options.Network == nil {
			continue
		}
		fetches.Go(func() {
			if data, err := r.options.Network(ctx, id); err == nil { // otherwise the members' error stands
				result.Block, result.Err = blocks.NewBlockWithCid(data, id)
			}
		})
	}
	fetches.Wait()
	return results
}

var errSilent = errors.New("the members sent no block in time")

// ask delivers each block that the members supply once. It returns the others, with an error if there
// are any. After a timeout it tries once more in a new session, which searches the members instead of
// asking the one that has stopped sending.
func (r *Reader) ask(ctx context.Context, ids []cid.Cid, deliver func(blocks.Block)) (missing []cid.Cid, err error) {
	seen := cid.NewSet()
	missing = slices.DeleteFunc(slices.Clone(ids), func(id cid.Cid) bool { return !seen.Visit(id) })
	if len(missing) == 0 {
		return nil, nil
	}
	for _, restart := range []bool{false, true} {
		missing, err = r.attempt(ctx, r.sessionFor(restart), missing, deliver)
		switch {
		case len(missing) == 0:
			return nil, nil
		case err == nil:
			return missing, api.Errorf(api.CodeNotFound, "no peer of the cluster has block %s", missing[0])
		case !errors.Is(err, errSilent):
			return missing, err
		}
	}
	return missing, api.Errorf(api.CodeUnavailable, "no peer sent block %s within %s; check them with 'cluster-ctl health check'",
		missing[0], r.options.Timeout)
}

// attempt makes one call to the members, and removes the blocks that it delivers from missing.
func (r *Reader) attempt(ctx context.Context, session contract.Reading, missing []cid.Cid, deliver func(blocks.Block)) ([]cid.Cid, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var silence *time.Timer
	if r.options.Timeout > 0 {
		silence = time.AfterFunc(r.options.Timeout, func() { cancel(errSilent) })
		defer silence.Stop()
	}
	for b, err := range r.trail.Read(ctx, session, slices.Clone(missing)) {
		if err != nil && errors.Is(context.Cause(ctx), errSilent) {
			return missing, errSilent
		} else if err != nil {
			return missing, err
		}
		if ctx.Err() != nil { // a denylist may have ended the request
			break
		}
		if i := slices.Index(missing, b.Cid()); i >= 0 {
			missing = slices.Delete(missing, i, i+1)
			deliver(b)
		}
		if silence != nil {
			silence.Reset(r.options.Timeout)
		}
	}
	return missing, context.Cause(ctx)
}

func (r *Reader) sessionFor(restart bool) contract.Reading {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.session == nil || restart {
		r.session = r.options.NewSession()
	}
	return r.session
}

func (r *Reader) cached(id cid.Cid) blocks.Block {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.cache[id]
}

func (r *Reader) remember(b blocks.Block) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.cachedBytes+len(b.RawData()) > maxCachedBytes {
		return
	}
	if r.cache == nil {
		r.cache = map[cid.Cid]blocks.Block{}
	}
	r.cache[b.Cid()], r.cachedBytes = b, r.cachedBytes+len(b.RawData())
}
