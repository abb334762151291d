package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/content/peerread"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// memberRetryInterval is how long a fetch uses bitswap before it asks cluster members directly again.
const memberRetryInterval = time.Minute

// round fetches from cluster members first, then from a holder that is downloading the pin, and then from
// source gateways or over bitswap. It returns errNextRound if it should be called again.
func (f *fetch) round(ctx context.Context, first bool) error {
	f.awaitRoom(ctx)
	if err := f.fetchFromShards(ctx); err != nil || len(f.missing) == 0 {
		return err
	}
	if !f.leavesRootToSearch(first) {
		if err := f.fetchFromMembers(ctx); err != nil || len(f.missing) == 0 {
			return err
		}
	}
	if !f.atRoot() { // every holder fetches the root itself, so that pins of one block wait for nobody
		if err := f.copyFromDownloader(ctx); err != nil || len(f.missing) == 0 {
			return err
		}
	}
	f.needOrigins()
	f.demandHolders()
	if err := f.fetchFromGateways(ctx); err != nil || len(f.missing) == 0 {
		return err
	}
	if f.atRoot() || f.stalled { // otherwise the session asks for a lookup when the connected nodes send nothing
		f.providers.Look(f.missing[0])
	}
	sessionCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	again, end := f.whenToAskMembers(ctx)
	defer end()
	return f.session(ctx, peerread.NewBitswapSession(sessionCtx, f.open.bitswap), nil, again)
}

// awaitRoom waits for room in the fetch buffer if the last session had none.
func (f *fetch) awaitRoom(ctx context.Context) {
	if f.overflowed {
		f.overflowed = false
		f.node.fetchBuffer.awaitRoom(ctx)
	}
}

// fetchFromMembers fetches blocks directly from cluster members and leaves those they lack in f.missing.
func (f *fetch) fetchFromMembers(ctx context.Context) error {
	source := f.node.members.Source(f.receiver, idsOf(f.holders), f.node.peers.memberIDs(), f.stalled)
	if f.supplier != "" {
		source, f.supplier = f.node.members.Only(f.supplier), ""
	}
	if source == nil {
		return nil
	}
	return f.memberSession(ctx, source, nil)
}

// memberSession is a session with members. It leaves the blocks that they lack in f.missing.
func (f *fetch) memberSession(ctx context.Context, source fetcher, stop <-chan struct{}) error {
	err := f.session(ctx, source, make(chan []cid.Cid), stop)
	f.missing, f.unavailable = append(f.missing, f.unavailable...), nil
	if errors.Is(err, errStalled) {
		return nil
	}
	return err
}

// session requests the missing blocks and their descendants from source. Blocks that did not arrive
// are put back in f.missing. Unless it fails, it returns:
//
//   - nil when nothing is pending, or when rest has reported over fetchWindow unavailable blocks;
//   - errStalled when no block arrived for StallTimeout;
//   - errNextRound when again fires, when a search has found a member or a gateway with the blocks, when
//     there was no room for a block, or when the fetch must call awaitPermit.
func (f *fetch) session(parent context.Context, source fetcher, rest chan []cid.Cid, again <-chan struct{}) error {
	ctx, cancel := context.WithCancel(parent)
	queue := arrivalBuffer
	if rest == nil {
		queue = fetchWindow
	}
	arrivals := make(chan blocks.Block, queue)
	f.buffered = f.node.fetchBuffer.open()
	defer f.buffered.close()
	requests := newRequestGroup(source, arrivals, rest, f.buffered)
	defer requests.running.Wait()
	search := memberSearch{fetch: f, enabled: rest == nil && again != nil}
	defer search.running.Wait()
	search.gateways = gatewaySearch{fetch: f, enabled: rest == nil && f.gateways.Any()}
	defer search.gateways.stop()
	defer cancel()
	defer f.requeue()
	f.reorder = newReorderBuffer(min(maxReorderDelay, f.node.config.StallTimeout/8))
	err := f.transfer(ctx, requests, arrivals, rest, &search, again)
	if f.reorder.held > 0 && (err == nil || err == errNextRound || err == errStalled) {
		return cmp.Or(f.store(ctx, nil, true), err)
	}
	return err
}

// transfer is the loop of session.
func (f *fetch) transfer(ctx context.Context, requests *requestGroup, arrivals <-chan blocks.Block, rest <-chan []cid.Cid,
	search *memberSearch, again <-chan struct{}) error {
	stall := time.NewTimer(f.node.config.StallTimeout)
	defer stall.Stop()
	for {
		if f.permit != nil && !f.atRoot() && len(f.missing) > 0 {
			return errNextRound
		}
		if len(f.missing) > 0 && (len(f.pending) == 0 || search.result == nil && f.requestable() >= max(f.buffered.window(f.blockSize, 0)/8, 1)) {
			if err := f.request(ctx, requests); err != nil {
				return err
			}
			stall.Reset(f.node.config.StallTimeout) // the rate limit may have delayed the request
			search.postpone()
		}
		if len(f.pending) == 0 || len(f.unavailable) > fetchWindow {
			return nil
		}
		select {
		case b := <-arrivals:
			if err := f.store(ctx, drainArrivals(b, arrivals), f.node.fetchBuffer.full()); err != nil {
				return err
			}
			stall.Reset(f.node.config.StallTimeout)
			search.postpone()
		case <-f.reorder.due():
			if err := f.store(ctx, nil, true); err != nil {
				return err
			}
		case size := <-requests.overflow:
			return f.endOverflow(ctx, arrivals, size)
		case <-search.due:
			search.start(ctx)
		case found := <-search.result:
			if err := f.useFinding(ctx, found); err != nil {
				return err
			}
		case <-search.gateways.due:
			search.gateways.start(ctx)
		case f.onGateway = <-search.gateways.found:
			return errNextRound
		case <-f.providers.Working():
			f.progress(f.totals()) // waiting for a lookup is no stall
		case unsent := <-rest:
			f.markUnavailable(unsent)
		case <-stall.C:
			return errStalled
		case <-again:
			return cmp.Or(ctx.Err(), errNextRound)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// requestable returns how many of the missing blocks fit in the session's window.
func (f *fetch) requestable() int {
	return min(len(f.missing), max(f.buffered.window(f.blockSize, f.reorder.bytes)-f.inTransit(), 0))
}

// inTransit returns how many of the pending blocks have not arrived.
func (f *fetch) inTransit() int { return len(f.pending) - f.reorder.held }

// endOverflow stores what has arrived before a block of the given size found no room.
func (f *fetch) endOverflow(ctx context.Context, arrivals <-chan blocks.Block, size int) error {
	for len(arrivals) > 0 {
		if err := f.store(ctx, drainArrivals(<-arrivals, arrivals), true); err != nil {
			return err
		}
	}
	f.blockSize, f.overflowed = max(f.blockSize, size), true
	return errNextRound
}

func (f *fetch) waitRateLimit(ctx context.Context, blocks int) error {
	had, size := f.totals()
	return f.tokens.Wait(ctx, blocks, func() { f.progress(had, size) })
}

// markUnavailable moves blocks that the members did not send from pending to unavailable.
func (f *fetch) markUnavailable(rest []cid.Cid) {
	for _, c := range rest {
		if _, requested := f.pending[dag.Key(c)]; requested {
			delete(f.pending, dag.Key(c))
			f.reorder.settle(c)
			f.unavailable = append(f.unavailable, c)
		}
	}
}

func (f *fetch) requeue() {
	f.reorder = reorderBuffer{}
	for k, c := range f.pending {
		f.missing = append(f.missing, c)
		delete(f.pending, k)
	}
}

// drainArrivals returns first and the blocks already queued in arrivals, up to one write batch.
func drainArrivals(first blocks.Block, arrivals <-chan blocks.Block) []blocks.Block {
	batch, size := []blocks.Block{first}, len(first.RawData())
	for len(batch) < writeBatchBlocks && size < writeBatchBytes {
		select {
		case b := <-arrivals:
			batch, size = append(batch, b), size+len(b.RawData())
		default:
			return batch
		}
	}
	return batch
}

// batchLen returns how many of the blocks make up the next write.
func batchLen(ready []blocks.Block) (n int) {
	for size := 0; n < len(ready) && size < writeBatchBytes; n++ {
		size += len(ready[n].RawData())
	}
	return n
}

// store writes received blocks and continues the traversal from them. Without flush, some may stay in f.reorder.
func (f *fetch) store(ctx context.Context, arrived []blocks.Block, flush bool) error {
	f.denied = f.denied && len(arrived) == 0
	for ready := f.reorder.add(arrived, flush); len(ready) > 0; {
		n := batchLen(ready)
		if err := f.writeAndVisit(ctx, ready[:n]); err != nil {
			return err
		}
		ready = ready[n:]
		f.progress(f.totals())
	}
	if f.prefetching {
		return nil
	}
	return f.advance(ctx)
}

func (f *fetch) writeAndVisit(ctx context.Context, batch []blocks.Block) error {
	outside := slices.ContainsFunc(batch, f.fromOutside)
	size, wanted := totalSize(batch), batch[:0]
	for _, b := range batch {
		c, ok := f.pending[dag.Key(b.Cid())]
		if !ok {
			continue
		}
		delete(f.pending, dag.Key(c))
		// Decode the block with the codec of the requested CID.
		b, err := blocks.NewBlockWithCid(b.RawData(), c)
		if err != nil {
			return fmt.Errorf("attach CID %s to the fetched block: %w", c, err)
		}
		wanted = append(wanted, b)
		f.tokens.Received(len(b.RawData()))
		if size := len(b.RawData()); size > f.blockSize || dag.IsLeaf(b) || c.Type() != cid.DagProtobuf {
			f.blockSize = max(size, f.blockSize-f.blockSize/32) // the inner blocks of a file do not lower it
		}
	}
	err := f.open.write(ctx, wanted)
	defer f.buffered.add(-size) // the blocks may wait for a decoder
	if err != nil {
		// Put the blocks back in f.missing: they are no longer pending, so requeue would not restore them.
		for _, b := range wanted {
			f.missing = append(f.missing, b.Cid())
		}
		return err
	}
	f.node.counters.addFetched(wanted)
	f.providers.Received()
	f.download.Stored(wanted, outside)
	if f.prefetching {
		f.countPrefetched(wanted)
		return nil
	}
	for _, b := range wanted {
		if err := f.walk.Visit(b); err != nil {
			return err
		}
		if err := f.countRepeats(ctx, b.Cid()); err != nil {
			return err
		}
	}
	return nil
}

// noteRepeat records another link to a pending block. A raw leaf that the walk returns again counts
// again, as it does when it is already local.
func (f *fetch) noteRepeat(c cid.Cid) {
	if c.Type() == cid.Raw {
		f.repeats[dag.Key(c)]++
	}
}

// countRepeats adds the links recorded by noteRepeat to the progress once the block is stored.
func (f *fetch) countRepeats(ctx context.Context, c cid.Cid) error {
	times := f.repeats[dag.Key(c)]
	if times == 0 {
		return nil
	}
	delete(f.repeats, dag.Key(c))
	size, err := f.open.store.GetSize(ctx, blockrepo.Key(c))
	if err != nil {
		return fmt.Errorf("look up block %s: %w", c, err)
	}
	leaf := cid.NewCidV1(cid.Raw, c.Hash())
	for range times {
		f.walk.Leaf(leaf, size)
	}
	return nil
}

// requestQuota returns how many more blocks may be requested, or too_large if the pin has reached
// its size limit. Local blocks count too, so that retries download nothing more. A pin that is
// already complete, such as one just added, never gets here.
func (f *fetch) requestQuota(ctx context.Context) (int, error) {
	if err := f.checkCapacity(ctx); err != nil {
		return 0, err
	}
	if f.sizeLimit == 0 {
		return fetchWindow, nil
	}
	_, size := f.totals()
	if size >= f.sizeLimit {
		if f.sizeLimit == f.maxSize {
			return 0, f.errMaxSize()
		}
		return 0, api.Errorf(api.CodeTooLarge, "pin exceeds this peer's size limit of %s (pins.max_size)", api.Bytes(f.sizeLimit)).Exceeding(api.LimitOfPeer)
	}
	return max(int(min((f.sizeLimit-size)/usualBlockSize, fetchWindow))+1-len(f.pending), 0), nil
}

// checkMaxSize returns too_large if the pin exceeds its own MaxSize. It applies to local blocks
// too, so that all peers reach the same result.
func (f *fetch) checkMaxSize() error {
	if _, size := f.walk.Progress(); f.maxSize > 0 && size > f.maxSize {
		return f.errMaxSize()
	}
	return nil
}

func (f *fetch) errMaxSize() error {
	return api.Errorf(api.CodeTooLarge, "pin exceeds its max-size of %s", api.Bytes(f.maxSize)).Exceeding(api.LimitOfPin)
}

// request requests as many missing blocks as the rate and size limits allow. A block that is
// already pending under another CID stays missing until it arrives.
func (f *fetch) request(ctx context.Context, requests *requestGroup) error {
	quota, err := f.requestQuota(ctx)
	if err != nil {
		return err
	}
	n := min(f.tokens.BatchSize(len(f.missing), len(f.pending)), quota, f.requestable())
	if err := f.waitRateLimit(ctx, n); err != nil {
		return err
	}
	var cids, later []cid.Cid
	for i, c := range f.missing {
		one, requested := f.pending[dag.Key(c)]
		if requested && one.Equals(c) { // the traversal reached it by a second path
			f.noteRepeat(c)
			continue
		}
		if requested || i >= n {
			later = append(later, c)
			continue
		}
		f.pending[dag.Key(c)] = c
		f.reorder.expect(c)
		cids = append(cids, c)
	}
	f.missing = later
	if len(cids) == 0 {
		return nil
	}
	return requests.request(ctx, cids)
}

// fetcher is the subset of boxo's exchange.Fetcher that a fetch uses.
type fetcher interface {
	GetBlocks(context.Context, []cid.Cid) (<-chan blocks.Block, error)
}

// requestGroup merges the blocks of one session's concurrent requests into one channel.
type requestGroup struct {
	session  fetcher
	out      chan<- blocks.Block
	rest     chan<- []cid.Cid
	buffered *bufferGauge   // incremented on receipt; the consumer decrements it after writing
	overflow chan int       // gets the size of a block that found no room, which has ended its request
	running  sync.WaitGroup // cancel the requests' contexts before waiting
}

// newRequestGroup returns a group that sends blocks to out. If rest is not nil, each request sends
// the CIDs it did not get to rest, after its blocks.
func newRequestGroup(session fetcher, out chan<- blocks.Block, rest chan<- []cid.Cid, buffered *bufferGauge) *requestGroup {
	return &requestGroup{session: session, out: out, rest: rest, buffered: buffered, overflow: make(chan int, 1)}
}

// request starts a request that runs until it is complete or ctx ends. It takes ownership of cids.
func (f *requestGroup) request(ctx context.Context, cids []cid.Cid) error {
	ctx, cancel := context.WithCancel(ctx)
	in, err := f.session.GetBlocks(ctx, cids)
	if err != nil {
		cancel()
		return fmt.Errorf("request %d blocks: %w", len(cids), err)
	}
	f.running.Go(func() {
		defer cancel()
		received := make(map[string]bool, len(cids))
		for b := range in {
			if !f.buffered.admit(len(b.RawData())) {
				select {
				case f.overflow <- len(b.RawData()):
				default:
				}
				return
			}
			select {
			case f.out <- b:
				received[dag.Key(b.Cid())] = true
			case <-ctx.Done():
				return
			}
		}
		if f.rest == nil {
			return
		}
		select {
		case f.rest <- slices.DeleteFunc(cids, func(c cid.Cid) bool { return received[dag.Key(c)] }):
		case <-ctx.Done():
		}
	})
	return nil
}
