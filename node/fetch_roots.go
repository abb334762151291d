package node

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ipfs/boxo/exchange"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/content/peerread"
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

	sampleMissed atomic.Bool // the last sample of holders had none of its roots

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
	recent  bool              // see receiverAge
	lacking func()            // called if the members do not supply the block
	done    chan<- rootResult // buffered

	// Set by the batch.
	receiver      peer.ID
	askedReceiver bool
}

type rootResult struct {
	block    blocks.Block // nil if no peer sent it promptly or the write failed
	receiver peer.ID      // the member through which it was pinned, or ""
}

func newRootBatcher() *rootBatcher {
	return &rootBatcher{wants: make(chan rootWant), slots: make(chan struct{}, maxRootBatches)}
}

// get fetches and stores a root block. It sets want.done.
func (r *rootBatcher) get(ctx context.Context, want rootWant) rootResult {
	done := make(chan rootResult, 1)
	want.done = done
	select {
	case r.wants <- want:
	case <-ctx.Done():
		return rootResult{}
	}
	select {
	case result := <-done:
		return result
	case <-ctx.Done():
		return rootResult{}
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
				w.done <- rootResult{receiver: w.receiver}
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
	timeout := time.NewTimer(n.rootPatience())
	defer timeout.Stop()
	for len(wants) > 0 {
		select {
		case b := <-arrivals:
			if err := r.store(ctx, n, o, buffered, wants, drainArrivals(b, arrivals)); err != nil {
				leave(true)
				return
			}
			timeout.Reset(n.rootPatience())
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

// fetchFromMembers requests the roots from their receivers, and then from their holders. Roots that
// do not arrive promptly stay in wants.
func (r *rootBatcher) fetchFromMembers(ctx context.Context, n *Node, o *openNode, wants rootWants) error {
	wants.findReceivers(ctx, n)
	if err := r.request(ctx, n, o, wants, wants.byReceiver(n)); err != nil {
		return err
	}
	first, rest := wants.byHolders(n), map[string]*rootRequest{}
	if n.peers.hasDistant() {
		first, rest = sampleRequests(first, r.sampleMissed.Load())
	}
	missing := len(wants)
	if err := r.request(ctx, n, o, wants, first); err != nil {
		return err
	}
	if len(rest) > 0 {
		r.sampleMissed.Store(len(wants) == missing)
	}
	if len(wants) < missing { // otherwise the content is probably not in the cluster, and memberSearch costs less
		if err := r.request(ctx, n, o, wants, rest); err != nil {
			return err
		}
	}
	for _, ws := range wants {
		for _, w := range ws {
			w.lacking()
		}
	}
	return nil
}

// request makes requests to members in parallel, and stores the roots that arrive within rootTimeout.
func (r *rootBatcher) request(parent context.Context, n *Node, o *openNode, wants rootWants, groups map[string]*rootRequest) error {
	if len(groups) == 0 {
		return nil
	}
	ctx, cancel := context.WithCancel(parent)
	arrivals, rest, buffered := make(chan blocks.Block, arrivalBuffer), make(chan []cid.Cid), n.fetchBuffer.open()
	defer buffered.close()
	requested := 0
	for _, group := range groups {
		if group.source == nil {
			continue
		}
		requests := newRequestGroup(group.source, arrivals, rest, buffered)
		defer requests.running.Wait()
		if err := requests.request(ctx, group.cids); err != nil {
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
		w.done <- rootResult{block, w.receiver}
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
		r.shared = &sharedSession{Fetcher: peerread.NewBitswapSession(sessionCtx, o.bitswap), end: end}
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
