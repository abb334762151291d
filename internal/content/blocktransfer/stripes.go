package blocktransfer

import (
	"cmp"
	"context"
	"slices"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// StripeReader delivers those of the blocks that are in erasure-coded stripes, until deliver returns false. It
// omits other blocks without an error.
type StripeReader = func(ctx context.Context, wanted []cid.Cid, deliver func(blocks.Block) bool) error

const (
	// stripesAfter is how long a search runs before the stripes are tried too.
	stripesAfter = 2 * groupTimeout
	// manySearches is the number of searches that suggests a read of stripes. It is checked again at each doubling.
	manySearches = 8
	// lostTimeout limits the search for a block that its stripe cannot supply.
	lostTimeout = 2 * time.Second
)

// request is one call of a session.
type request struct {
	missing []cid.Cid // empty once the caller has stopped
	yield   func(blocks.Block, error) bool

	triedStripes bool
	lost         error // why they have not supplied one of their blocks
	elsewhere    bool  // a search has found such a block, so a peer may have a whole copy
}

func (q *request) emit(b blocks.Block) bool {
	q.missing = slices.DeleteFunc(q.missing, b.Cid().Equals)
	more := q.yield(b, nil)
	if !more {
		q.missing = nil
	}
	return more
}

// fromStripes tries the stripes, once per request. The session stays with them for as long as they have its blocks.
func (r *session) fromStripes(ctx context.Context, q *request) {
	if r.stripes == nil || q.triedStripes {
		return
	}
	before := len(q.missing)
	if err := r.stripes(ctx, slices.Clone(q.missing), q.emit); ctx.Err() == nil {
		q.triedStripes, q.lost = true, err
		r.striped.Store(len(q.missing) < before || err != nil)
	}
}

// findNext emits the first missing block, and perhaps others. It tries the stripes if the search is slow or fails.
func (r *session) findNext(ctx context.Context, q *request, tried peer.ID) error {
	c, holders := q.missing[0], r.holdersFor(q.missing[0])
	if n := r.searches.Add(1); n >= manySearches && n&(n-1) == 0 {
		r.striped.Store(r.stripes != nil && (r.peers.Uncoded == nil || !r.peers.Uncoded(r.rootOfRead())))
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var found answer
	done := make(chan struct{})
	go func() {
		defer close(done)
		if found.block, found.from, found.err = r.peers.search(ctx, c, holders, tried); found.err == nil {
			cancel()
		}
	}()
	select {
	case <-done:
	case <-time.After(stripesAfter):
	}
	if ctx.Err() == nil {
		r.fromStripes(ctx, q)
	}
	if !slices.Contains(q.missing, c) {
		cancel()
		<-done
		return nil
	}
	if q.lost != nil && !q.elsewhere {
		defer time.AfterFunc(lostTimeout, cancel).Stop()
	}
	if <-done; found.err != nil {
		return cmp.Or(q.lost, r.explain(ctx, c, found.err))
	}
	r.remember(found.from)
	q.elsewhere = q.lost != nil
	q.emit(found.block)
	return nil
}

// explain adds the lost shards to the error of a search.
func (r *session) explain(ctx context.Context, c cid.Cid, err error) error {
	if r.peers.LostShards == nil || ctx.Err() != nil || api.CodeOf(err) != api.CodeUnavailable {
		return err
	}
	if lost := r.peers.LostShards(c, r.rootOfRead()); lost != "" {
		return api.Errorf(api.CodeUnavailable, "%w; unavailable shards: %s; bring their peers back, or add the content again", err, lost)
	}
	return err
}

func (r *session) rootOfRead() cid.Cid {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.root
}
