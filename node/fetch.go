package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/dag"
	"github.com/holdfast-ipfs/holdfast/node/internal/ratelimit"
)

const (
	// fetchWindow is the maximum number of outstanding block requests per fetch. Peers send only about
	// a megabyte ahead, so a window of large blocks is never in memory at once.
	fetchWindow = 512
	// writeBatchBlocks and writeBatchBytes limit one write to the store.
	writeBatchBlocks = 256
	writeBatchBytes  = 8 << 20
	// arrivalBuffer is how many received blocks can queue up during a write.
	arrivalBuffer = 32
)

// Fetch downloads the blocks of a pin, down to its depth, into the local store. holders are the
// nodes likely to have it, but all connected peers are queried. The blocks are protected from GC
// until Pin is called, or for an hour.
//
// progress, if not nil, is called from any goroutine with the number of blocks and bytes that are
// local so far. It is also called, with unchanged values, while FetchRate delays the fetch.
//
// more, if not nil, is called once before the fetch requests anything beyond the root block or
// reads many local blocks. It may block, and its error ends the fetch.
//
// A session that receives no block for StallTimeout is restarted. After StallLimit stalls in a row
// the error code is unavailable. Other codes are no_space, invalid (a block cannot be decoded) and
// too_large (see Config.PinMost and the pin's MaxSize).
func (n *Node) Fetch(ctx context.Context, pin api.Pin, holders []peer.AddrInfo, progress func(blocks, bytes uint64), more func(context.Context) error) error {
	return fetchPin(ctx, n, pin, nil, holders, progress, more)
}

// FetchUpdate is Fetch for a recursive pin derived from pin.PinUpdate, which the caller knows to be
// complete on this node with the size was. Subtrees that the two pins share are skipped. progress
// reports only the visited blocks at first, and the pin's total at the end.
func (n *Node) FetchUpdate(ctx context.Context, pin api.Pin, was api.Amount, holders []peer.AddrInfo, progress func(blocks, bytes uint64), more func(context.Context) error) error {
	requested := false
	once := func(ctx context.Context) error {
		if requested || more == nil {
			return nil
		}
		requested = true
		return more(ctx)
	}
	err := fetchPin(ctx, n, pin, &was, holders, progress, once)
	if errors.Is(err, dag.ErrFormer) {
		n.logger.Info("cannot reuse the previous pin of an update; checking all blocks", "cid", pin.Cid, "from", pin.PinUpdate, "why", err)
		return fetchPin(ctx, n, pin, nil, holders, progress, once)
	}
	return err
}

// fetchPin implements FetchUpdate, or Fetch if was is nil.
func fetchPin(ctx context.Context, n *Node, pin api.Pin, was *api.Amount, holders []peer.AddrInfo, progress func(blocks, bytes uint64), more func(context.Context) error) error {
	c := pin.Cid.Cid
	w, err := dag.NewWalk(c, pin.Mode.MaxDepth())
	if err != nil {
		return err
	}
	o, ctx, done, err := n.begin(ctx, "fetch "+c.String())
	if err != nil {
		return err
	}
	defer done()
	unprotect, err := n.protect(ctx, gcRootCid(c, pin.Mode != api.ModeDirect))
	if err != nil {
		return withCause(ctx, err)
	}
	if progress == nil {
		progress = func(uint64, uint64) {}
	}
	sizeLimit, own, err := o.sizeLimits(ctx, n.config.PinMost, &pin)
	if err != nil {
		unprotect(false)
		return withCause(ctx, err)
	}
	f := &fetch{node: n, open: o, walk: w, root: c, sizeLimit: sizeLimit, maxSize: own, holders: holders, progress: progress, permit: more, tokens: n.limiter.NewReservation(isBackground(pin)), buffered: n.counters.newBufferGauge()}
	defer f.tokens.Close()
	if was != nil && sizeLimit == 0 { // a size limit needs the full traversal
		release, err := f.useBase(ctx, pin.PinUpdate.Cid, *was)
		if err != nil {
			unprotect(false)
			return withCause(ctx, err)
		}
		defer release()
	}
	if err = f.run(ctx); err == nil {
		err = f.checkMaxSize()
	}
	if err == nil {
		err = f.waitRateLimit(ctx, 0)
	}
	if err == nil && f.base != nil {
		err = f.base.reportTotal(ctx, f)
	}
	unprotect(err == nil)
	if err != nil {
		return fmt.Errorf("fetch %s: %w", c, withCause(ctx, err))
	}
	return nil
}

// isBackground reports whether a pin is fetched in the rate limiter's background lane: it has low
// priority, or it has normal priority and is over a day old, which implies repair or rebalancing.
func isBackground(pin api.Pin) bool {
	return pin.Priority == api.PriorityLow || pin.Priority != api.PriorityHigh && time.Since(pin.Timestamp) > 24*time.Hour
}

// sizeLimits returns the size at which fetching pin stops, given the peer's limit, and the pin's
// own MaxSize. Zero means no limit. A pin that is already pinned here has no limits, so that it can
// always be repaired.
func (o *openNode) sizeLimits(ctx context.Context, limit uint64, pin *api.Pin) (sizeLimit, own uint64, err error) {
	if sizeLimit = pin.Most(limit); sizeLimit == 0 {
		return 0, 0, nil
	}
	if kept, err := o.hasRecord(ctx, pin.Cid.Cid, pin.Mode); err != nil || kept {
		return 0, 0, err
	}
	return sizeLimit, uint64(pin.MaxSize), nil
}

// fetch is the state of one Fetch call.
type fetch struct {
	node      *Node
	open      *openNode
	walk      *dag.Walk
	root      cid.Cid
	sizeLimit uint64 // limit on the pin's bytes if any block must be downloaded; 0: none
	maxSize   uint64 // the pin's MaxSize, which applies even if all blocks are local; 0: none
	holders   []peer.AddrInfo
	progress  func(blocks, bytes uint64)
	permit    func(context.Context) error // see Fetch; nil once it has been called
	tokens    *ratelimit.Reservation
	buffered  *bufferGauge
	base      *basePin // nil: traverse the entire DAG
	stalled   bool     // a bitswap session has stalled

	missing     []cid.Cid          // not requested yet
	unavailable []cid.Cid          // not available from the members that were tried
	pending     map[string]cid.Cid // requested, by multihash
	repeats     map[string]int     // additional links to pending raw leaves, by multihash
}

// basePin is the pin that an updated pin was derived from.
type basePin struct {
	dag          *dag.Former
	size         api.Amount
	corruptFound uint64 // count of corrupt blocks found when the fetch began
}

// useBase makes the fetch skip subtrees shared with the pin from, provided that it is pinned and no
// local block is corrupt. Until release is called, that pin's blocks are protected from GC even if
// it is unpinned, because the new pin's links to them may not have arrived yet.
func (f *fetch) useBase(ctx context.Context, from cid.Cid, was api.Amount) (release func(), err error) {
	unprotect, err := f.node.protect(ctx, from)
	if err != nil {
		return nil, err
	}
	release = func() { unprotect(false) }
	_, corruptFound, damaged := f.open.corrupt.Counts()
	pinned, err := f.node.Pinned(ctx, from)
	if err == nil && pinned {
		pinned, err = f.open.hasRecord(ctx, from, api.ModeRecursive)
	}
	if err != nil {
		release()
		return nil, err
	}
	if pinned && damaged == 0 {
		f.base = &basePin{size: was, corruptFound: corruptFound, dag: dag.NewFormer(from, func(c cid.Cid) (blocks.Block, error) { return f.open.read(ctx, c) })}
		f.walk.Beside(f.base.dag)
	}
	return release, nil
}

// maxRemovedBlocks, plus four per new block, limits how many blocks dropped by an update are
// visited to compute the new size. It is about a second of work; beyond it a full traversal is
// likely to be cheaper.
const maxRemovedBlocks = 1 << 16

// reportTotal reports the size of an updated pin: the base pin's size, plus the new blocks, minus
// the dropped ones. It returns dag.ErrFormer if a full traversal is needed.
func (o *basePin) reportTotal(ctx context.Context, f *fetch) error {
	gone, err := o.dag.Gone()
	if err != nil || gone == nil { // nothing was skipped
		return err
	}
	blocks, bytes := f.walk.Progress()
	for n := uint64(0); ; n++ {
		if n > maxRemovedBlocks+4*blocks {
			return fmt.Errorf("%w: the update drops more than %d blocks", dag.ErrFormer, n)
		}
		if n%256 == 255 {
			if err := f.checkpoint(ctx); err != nil {
				return err
			}
		}
		c, more := gone.Next()
		if !more {
			break
		}
		if there, err := f.open.visitLocal(ctx, gone, c); err != nil {
			return err
		} else if !there {
			return fmt.Errorf("%w: block %s is missing", dag.ErrFormer, c)
		}
	}
	if _, corruptFound, _ := f.open.corrupt.Counts(); corruptFound != o.corruptFound {
		return fmt.Errorf("%w: a corrupt block was found during the fetch", dag.ErrFormer)
	}
	lessBlocks, lessBytes := gone.Progress()
	f.progress(blocks+o.size.Blocks-min(lessBlocks, o.size.Blocks), bytes+o.size.Bytes-min(lessBytes, o.size.Bytes))
	return nil
}

func (f *fetch) run(ctx context.Context) error {
	defer func() { f.progress(f.walk.Progress()) }()
	f.pending, f.repeats = map[string]cid.Cid{}, map[string]int{}
	if err := f.advance(ctx); err != nil || len(f.missing) == 0 {
		return err
	}
	defer f.node.dialOrigins(ctx, f.open, f.holders)()
	f.node.connect(ctx, f.open, f.holders)
	// Most pins are a single small block, so the roots of concurrent fetches are requested in batches.
	if f.atRoot() {
		if b, ok := f.node.roots.get(ctx, f.root, f.holders); ok {
			f.missing = nil
			f.tokens.Received(len(b.RawData()))
			if err := f.walk.Visit(b); err != nil {
				return err
			}
			if err := f.advance(ctx); err != nil {
				return err
			}
		}
	}
	for stalls := 0; len(f.missing) > 0; {
		if err := f.awaitPermit(ctx); err != nil { // wait before opening a session, which costs memory
			return err
		}
		before, _ := f.walk.Progress()
		err := f.round(ctx, stalls == 0)
		if err == errNextRound {
			continue
		}
		if !errors.Is(err, errStalled) {
			return err
		}
		stalls, f.stalled = stalls+1, true
		after, _ := f.walk.Progress()
		if after > before {
			stalls = 0
		}
		f.open.bitswapPeers.restore(append(idsOf(f.holders), f.node.memberIDs()...))
		if stalls >= f.node.config.StallLimit {
			return api.Errorf(api.CodeUnavailable, "no connected peer sent block %s within %s%s",
				f.missing[0], time.Duration(stalls)*f.node.config.StallTimeout, f.node.unadmittedHint(f.holders)).Because(api.ReasonOfSilence(after))
		}
		f.node.logger.Debug("fetch stalled; retrying", "cid", f.root, "missing", len(f.missing), "stalls", stalls)
		f.node.connect(ctx, f.open, f.holders)
		if err := f.recheck(ctx); err != nil {
			return err
		}
	}
	return nil
}

var (
	errStalled   = errors.New("fetch stalled")
	errNextRound = errors.New("fetch needs another round")
)

// atRoot reports whether the root block is still missing.
func (f *fetch) atRoot() bool { return len(f.missing) > 0 && f.missing[0] == f.root }

// awaitPermit calls the permit callback the first time that the fetch needs more than the root.
func (f *fetch) awaitPermit(ctx context.Context) error {
	more := f.permit
	if more == nil || f.atRoot() {
		return nil
	}
	f.permit = nil
	f.progress(f.walk.Progress())
	if err := more(ctx); err != nil {
		return err
	}
	f.node.connect(ctx, f.open, f.holders) // the wait may have taken hours
	return nil
}

// checkpoint runs every 256 visited blocks. It reports progress and checks the limits.
func (f *fetch) checkpoint(ctx context.Context) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	f.progress(f.walk.Progress())
	if err := f.checkMaxSize(); err != nil {
		return err
	}
	return f.awaitPermit(ctx)
}

// advance traverses local blocks until the window is full of missing blocks or the traversal ends.
func (f *fetch) advance(ctx context.Context) error {
	for n := 0; len(f.missing)+len(f.pending) < fetchWindow; n++ {
		if n%256 == 255 {
			if err := f.checkpoint(ctx); err != nil {
				return err
			}
		}
		c, ok := f.walk.Next()
		if !ok {
			return nil
		}
		if one, requested := f.pending[dag.Key(c)]; requested {
			if f.walk.NeedsContent(c) && !one.Equals(c) { // an equal CID only extends the depth of the traversal
				// The same multihash is pending under another codec. Visit c once the block has arrived.
				f.missing = append(f.missing, c)
			}
			f.noteRepeat(c)
			continue
		}
		local, err := f.open.visitLocal(ctx, f.walk, c)
		if err != nil {
			return err
		}
		if !local {
			f.missing = append(f.missing, c)
		}
	}
	return nil
}

// recheck looks up the missing blocks again, because another fetch or an add may have stored them.
func (f *fetch) recheck(ctx context.Context) error {
	missing := f.missing
	f.missing = nil
	for _, c := range missing {
		local, err := f.open.visitLocal(ctx, f.walk, c)
		if err != nil {
			return err
		}
		if !local {
			f.missing = append(f.missing, c)
		} else if err := f.countRepeats(ctx, c); err != nil {
			return err
		}
	}
	return f.advance(ctx)
}
