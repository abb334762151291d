package node

import (
	"context"
	"sync"
	"time"

	"github.com/ipfs/boxo/exchange"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

const (
	maxRootBatch   = 512                     // maximum roots per batch
	maxRootBatches = 4                       // concurrent batches
	rootBatchDelay = 2 * time.Millisecond    // time to fill a batch; a tenth of bitswap's response time
	busyBatchSize  = 16                      // a batch of this size means that the node is busy
	busyBatchDelay = 20 * time.Millisecond   // time to fill a batch when busy; one more batch costs as much as dozens of roots
	busyPeriod     = 50 * time.Millisecond   // how long the node counts as busy after a batch of busyBatchSize
	rootTimeout    = 1500 * time.Millisecond // if no block arrives for this long, the remaining fetches request their roots themselves
)

// rootBatcher fetches the root blocks of concurrent fetches together, with one request and one
// write per batch. An unavailable root does not delay the others; it is handed back to its fetch.
type rootBatcher struct {
	wants chan rootWant
	slots chan struct{}

	// busy and lastBatch describe the previous batch. Only run's goroutine uses them.
	busy      bool
	lastBatch time.Time // when it was dispatched

	mu     sync.Mutex
	shared *sharedSession
}

// sharedSession is a bitswap session shared by batches.
type sharedSession struct {
	exchange.Fetcher
	end     context.CancelFunc
	users   int
	retired bool // end the session when its last user leaves
}

// rootWants is a batch of requests, keyed by multihash.
type rootWants map[string][]rootWant

type rootWant struct {
	cid     cid.Cid
	holders []peer.AddrInfo
	done    chan<- blocks.Block // buffered; receives the stored block, or nil
}

func newRootBatcher() *rootBatcher {
	return &rootBatcher{wants: make(chan rootWant), slots: make(chan struct{}, maxRootBatches)}
}

// get fetches and stores a root block. It returns false if no peer sent the block promptly or the
// write failed.
func (r *rootBatcher) get(ctx context.Context, c cid.Cid, holders []peer.AddrInfo) (blocks.Block, bool) {
	done := make(chan blocks.Block, 1)
	select {
	case r.wants <- rootWant{cid: c, holders: holders, done: done}:
	case <-ctx.Done():
		return nil, false
	}
	select {
	case b := <-done:
		return b, b != nil
	case <-ctx.Done():
		return nil, false
	}
}

// run batches the requests from get and fetches them until ctx ends, then waits for running batches.
func (r *rootBatcher) run(ctx context.Context, n *Node, o *openNode) {
	var batches sync.WaitGroup
	defer batches.Wait()
	for {
		select {
		case r.slots <- struct{}{}:
		case <-ctx.Done():
			return
		}
		wants, ok := r.nextBatch(ctx)
		if !ok {
			return
		}
		r.busy, r.lastBatch = len(wants) >= busyBatchSize, time.Now()
		batches.Go(func() {
			defer func() { <-r.slots }()
			r.fetch(ctx, n, o, wants)
		})
	}
}

// nextBatch waits for a request and returns it with those that follow shortly.
func (r *rootBatcher) nextBatch(ctx context.Context) (rootWants, bool) {
	wants := rootWants{}
	select {
	case w := <-r.wants:
		wants[dag.Key(w.cid)] = []rootWant{w}
	case <-ctx.Done():
		return nil, false
	}
	timeout := rootBatchDelay
	if r.busy && time.Since(r.lastBatch) < busyPeriod {
		timeout = busyBatchDelay
	}
	deadline := time.After(timeout)
	for len(wants) < maxRootBatch {
		select {
		case w := <-r.wants:
			wants[dag.Key(w.cid)] = append(wants[dag.Key(w.cid)], w)
		case <-deadline:
			return wants, true
		}
	}
	return wants, true
}

// fetch fetches one batch of roots, first directly from cluster members and then over bitswap.
func (r *rootBatcher) fetch(parent context.Context, n *Node, o *openNode, wants rootWants) {
	defer func() {
		for _, ws := range wants { // the roots that did not arrive
			for _, w := range ws {
				w.done <- nil
			}
		}
	}()
	if n.members != nil {
		if err := r.fetchFromMembers(parent, n, o, wants); err != nil || len(wants) == 0 {
			return
		}
	}
	session, leave := r.join(parent, o)
	ctx, cancel := context.WithCancel(parent)
	arrivals, buffered := make(chan blocks.Block, len(wants)), n.fetchBuffer.open()
	defer buffered.close()
	requests := newRequestGroup(session, arrivals, nil, buffered)
	defer requests.running.Wait()
	defer cancel()
	cids := make([]cid.Cid, 0, len(wants))
	for _, ws := range wants {
		cids = append(cids, ws[0].cid)
	}
	if requests.request(ctx, cids) != nil {
		leave(false)
		return
	}
	timeout := time.NewTimer(rootTimeout)
	defer timeout.Stop()
	for len(wants) > 0 {
		select {
		case b := <-arrivals:
			if err := r.store(ctx, n, o, buffered, wants, drainArrivals(b, arrivals)); err != nil {
				leave(true)
				return
			}
			timeout.Reset(rootTimeout)
		case <-timeout.C:
			leave(false)
			return
		case <-ctx.Done():
			leave(false)
			return
		}
	}
	leave(true)
}

// fetchFromMembers requests the roots from members, with one request per set of holders. Roots that
// do not arrive promptly stay in wants.
func (r *rootBatcher) fetchFromMembers(parent context.Context, n *Node, o *openNode, wants rootWants) error {
	groups := map[string][]rootWant{} // keyed by the IDs of their holders
	for _, ws := range wants {
		var key string
		for _, holder := range ws[0].holders {
			key += string(holder.ID)
		}
		groups[key] = append(groups[key], ws[0])
	}
	ctx, cancel := context.WithCancel(parent)
	arrivals, rest, buffered := make(chan blocks.Block, arrivalBuffer), make(chan []cid.Cid), n.fetchBuffer.open()
	defer buffered.close()
	requested := 0
	for _, group := range groups {
		source := n.members.Source(idsOf(group[0].holders), n.peers.memberIDs())
		if source == nil {
			continue
		}
		requests := newRequestGroup(source, arrivals, rest, buffered)
		defer requests.running.Wait()
		cids := make([]cid.Cid, len(group))
		for i, w := range group {
			cids[i] = w.cid
		}
		if err := requests.request(ctx, cids); err != nil {
			break
		}
		requested++
	}
	defer cancel()
	deadline := time.After(rootTimeout)
	for len(wants) > 0 && (requested > 0 || len(arrivals) > 0) {
		select {
		case b := <-arrivals:
			if err := r.store(ctx, n, o, buffered, wants, drainArrivals(b, arrivals)); err != nil {
				return err
			}
		case <-rest:
			requested--
		case <-deadline:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// store writes blocks and delivers them to the waiting fetches. After an error each fetch retries
// alone and reports the error itself.
func (r *rootBatcher) store(ctx context.Context, n *Node, o *openNode, buffered *bufferGauge, wants rootWants, batch []blocks.Block) error {
	err := o.write(ctx, batch)
	buffered.add(-totalSize(batch))
	if err != nil {
		n.logger.Warn("cannot store fetched blocks", "error", err)
		return err
	}
	n.counters.addFetched(batch)
	for _, b := range batch {
		r.deliver(wants, b)
	}
	return nil
}

func (r *rootBatcher) deliver(wants rootWants, b blocks.Block) {
	for _, w := range wants[dag.Key(b.Cid())] {
		block, err := blocks.NewBlockWithCid(b.RawData(), w.cid)
		if err != nil {
			block = nil
		}
		w.done <- block
	}
	delete(wants, dag.Key(b.Cid()))
}

// join returns the shared session, which is reused because it has learned which peers have content.
// Calling leave with false retires the session.
func (r *rootBatcher) join(ctx context.Context, o *openNode) (_ exchange.Fetcher, leave func(ok bool)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.shared == nil {
		sessionCtx, end := context.WithCancel(ctx)
		r.shared = &sharedSession{Fetcher: o.core.Bitswap.NewSession(sessionCtx), end: end}
	}
	s := r.shared
	s.users++
	return s, func(ok bool) {
		r.mu.Lock()
		defer r.mu.Unlock()
		s.users--
		if !ok {
			s.retired = true
			if r.shared == s {
				r.shared = nil
			}
		}
		if s.retired && s.users == 0 {
			s.end()
		}
	}
}
