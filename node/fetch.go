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
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writescope"
	"github.com/holdfast-ipfs/holdfast/node/internal/peerfetch"
	"github.com/holdfast-ipfs/holdfast/node/internal/providers"
	"github.com/holdfast-ipfs/holdfast/node/internal/ratelimit"
)

const (
	// fetchWindow is the maximum number of outstanding block requests per fetch. See fetchBuffer.
	fetchWindow = 512
	// writeBatchBlocks and writeBatchBytes limit the arrivals that are handled at once. The latter also limits a write.
	writeBatchBlocks = 256
	writeBatchBytes  = 8 << 20
	// arrivalBuffer is how many blocks from members can queue up during a write. Those from bitswap all
	// can, because it would otherwise keep them uncounted.
	arrivalBuffer = 32
	// maxDecoders is how many fetches decode a large block at once.
	maxDecoders = 2
)

// Fetch downloads the blocks of a pin, down to its depth, into the local store. holders are the
// nodes likely to have it, but all connected peers are queried. The blocks are protected from GC
// until Pin is called, or for an hour.
//
// progress, if not nil, is called from any goroutine with the number of blocks and bytes that are
// local so far. It is also called, with unchanged values, while FetchRate or a provider lookup delays the fetch.
//
// more, if not nil, is called once before the fetch requests anything beyond the root block or
// reads many local blocks. It may block, and its error ends the fetch.
//
// A session that receives no block for StallTimeout is restarted. After StallLimit stalls in a row
// the error code is unavailable. Each session looks up the providers of the root, and a stall does not count before
// such a lookup has ended. Other codes are no_space, invalid (a block cannot be decoded) and
// too_large (see Config.PinMost and the pin's MaxSize).
func (n *Node) Fetch(ctx context.Context, pin api.Pin, holders []peer.AddrInfo,
	progress func(blocks, bytes uint64), more func(context.Context) error) error {
	return n.fetchPin(ctx, pin, nil, holders, progress, permitOnce(more))
}

// permitOnce returns a function that calls more only the first time, or nil if more is nil.
func permitOnce(more func(context.Context) error) func(context.Context) error {
	if more == nil {
		return nil
	}
	requested := false
	return func(ctx context.Context) error {
		if requested {
			return nil
		}
		requested = true
		return more(ctx)
	}
}

// fetchPin implements FetchUpdate, where was is the size of the pin being updated, or Fetch if was is nil.
// It traverses the pin again if a disk was lost meanwhile, and for a capacityCheck.
func (n *Node) fetchPin(ctx context.Context, pin api.Pin, was *api.Amount, holders []peer.AddrInfo,
	progress func(blocks, bytes uint64), more func(context.Context) error) error {
	writer := new(writescope.Scope)
	defer writer.End()
	ctx = writer.In(ctx)
	capacity := &capacityCheck{passed: pin.Mode.MaxDepth() >= 0 || pin.Cid.Type() != cid.DagProtobuf}
	for {
		losses := n.diskLosses()
		switch err := n.fetchOnce(ctx, pin, was, holders, progress, more, capacity); {
		case errors.Is(err, errMayNotFit), errors.Is(err, errTotalsStale):
		case err == nil && capacity.estimating():
			capacity.passed = true
		case err != nil || n.diskLosses() == losses:
			return err
		}
	}
}

func (n *Node) fetchOnce(ctx context.Context, pin api.Pin, was *api.Amount, holders []peer.AddrInfo,
	progress func(blocks, bytes uint64), more func(context.Context) error, capacity *capacityCheck) error {
	c := pin.Cid.Cid
	w, err := dag.NewWalk(c, pin.Mode.MaxDepth())
	if err != nil {
		return err
	}
	w.Decoders, w.Pending = n.decoders, n.pendingLinks.Lease(pin.Namespace)
	defer w.Pending.Close()
	w.Scratch = n.scratch.For(pin.Namespace)
	defer w.Close()
	o, ctx, done, err := n.ops.begin(ctx, "fetch "+c.String())
	if err != nil {
		return err
	}
	defer done()
	unprotect, err := n.fetchRoots.protect(ctx, gcRootCid(c, pin.Mode != api.ModeDirect), o.store.Disks().Losses())
	if err != nil {
		return withCause(ctx, err)
	}
	if progress == nil {
		progress = func(uint64, uint64) {}
	}
	f := &fetch{node: n, open: o, walk: w, root: c, mode: pin.Mode, holders: holders, progress: progress, permit: more, capacity: capacity,
		tokens: n.limiter.NewReservation(n.isBackground(pin)), blockSize: usualBlockSize, recent: n.now().Sub(pin.LastRequested()) < receiverAge}
	defer f.tokens.Close()
	f.losses = o.store.Disks().Losses()
	f.sharded = pin.Sharding.Complete() && n.config.Elsewhere != nil
	f.visitStored = f.visitFor(ctx, pin)
	f.gateways = n.gatewaysFor(ctx, o, pin).NewReader(pin.Namespace, pin.Mode.MaxDepth() < 0 && !capacity.estimating())
	if f.sizeLimit, f.maxSize, err = o.sizeLimits(ctx, n.config.PinMost, &pin); err != nil {
		unprotect(false)
		return withCause(ctx, err)
	}
	if capacity.estimating() {
		f.skipLeaves(ctx)
	} else if was != nil {
		release, err := f.updateFrom(ctx, pin, *was)
		if err != nil {
			unprotect(false)
			return withCause(ctx, err)
		}
		defer release()
	}
	f.providers, ctx = o.providers.Start(ctx, pin, func() string { return n.peers.sourceHint(o, holders) })
	defer f.providers.Close()
	err = f.complete(ctx)
	unprotect(err == nil && !capacity.estimating())
	if err != nil {
		return fmt.Errorf("fetch %s: %w", c, withCause(ctx, err))
	}
	return nil
}

// privateFinding stands for the lookup that a private peer does not make.
const privateFinding = "this cluster is private, so it does not search the public IPFS network: add the content instead, " +
	"or have the operator list a node that has it in ipfs.admit, or set ipfs.public"

// findingOf implements trackerseam.Store.Finding.
func (n *Node) findingOf(root cid.Cid) string {
	if n.config.membersOnly() {
		return privateFinding
	}
	if o := n.ops.current(); o != nil {
		return o.providers.Finding(root)
	}
	return ""
}

// complete runs the fetch, and checks and reports its size.
func (f *fetch) complete(ctx context.Context) error {
	err := f.run(ctx)
	if err == nil {
		err = cmp.Or(f.walk.Err(), f.checkMaxSize())
	} else if ctx.Err() != nil {
		err = f.unlessDenied(f.providers.Explain(withCause(ctx, err)))
	}
	if err == nil && f.capacity.estimating() {
		err = f.checkEstimate()
	}
	if err == nil {
		err = f.waitRateLimit(ctx, 0)
	}
	if err == nil && f.base != nil {
		err = f.base.reportTotal(ctx, f)
	}
	if err == nil && f.hashRest != nil {
		err = f.hashRest(ctx)
	}
	return err
}

// isBackground reports whether a pin is fetched in the rate limiter's background lane: it has low
// priority, or it has normal priority and is over a day old, which suggests repair or rebalancing.
func (n *Node) isBackground(pin api.Pin) bool {
	return pin.Priority == api.PriorityLow || pin.Priority != api.PriorityHigh && n.now().Sub(pin.LastRequested()) > 24*time.Hour
}

// now returns the time with which the timestamps of pins are compared.
func (n *Node) now() time.Time {
	if n.config.Wall == nil {
		return time.Now()
	}
	return n.config.Wall()
}

// sizeLimits returns the size at which fetching pin stops, given the peer's limit, and the pin's
// own MaxSize. Zero means no limit. A pin that is already pinned here has no limits, so that it can
// always be repaired.
func (o *openNode) sizeLimits(ctx context.Context, limit uint64, pin *api.Pin) (sizeLimit, maxSize uint64, err error) {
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
	node        *Node
	open        *openNode
	walk        *dag.Walk
	visitStored visitFunc
	root        cid.Cid
	mode        api.PinMode
	recent      bool   // see receiverAge
	sharded     bool   // see fetchFromShards
	sizeLimit   uint64 // limit on the pin's bytes if any block must be downloaded; 0: none
	maxSize     uint64 // the pin's MaxSize, which applies even if all blocks are local; 0: none
	capacity    *capacityCheck
	holders     []peer.AddrInfo
	progress    func(blocks, bytes uint64)
	permit      func(context.Context) error // Fetch's more callback; nil once it has been called
	tokens      *ratelimit.Reservation
	buffered    *bufferGauge                // of the current session
	reorder     reorderBuffer               // of the current session
	blockSize   int                         // estimated size of the next blocks
	base        *basePin                    // the earlier pin whose shared subtrees are skipped; nil: traverse the entire DAG
	hashRest    func(context.Context) error // see updateFrom; nil: the traversal hashes what it must
	stalled     bool                        // a bitswap session has stalled
	overflowed  bool                        // the last session had no room for a block
	denied      bool                        // every member has denied having the pending blocks, and none has arrived since
	supplier    peer.ID                     // the member that a search has just found, or ""
	receiver    peer.ID                     // the member through which the content was pinned, or ""
	needOrigins func()                      // ends the delay before the origins are dialled
	providers   *providers.Search

	download    *peerfetch.Download
	prefetching bool            // missing holds the blocks that a downloader has listed, instead of the traversal's
	ahead       bool            // Prefetch has stored blocks since the traversal last ran
	prefetched  api.Amount      // those of them that count
	copied      dag.Recent      // the last blocks that Prefetch has stored
	uncounted   map[string]bool // by multihash: the missing blocks that the totals may include
	losses      uint64          // Disks.Losses when the traversal began
	reached     api.Amount      // the totals when the traversal last resumed

	gateways    *peerfetch.GatewayReader
	onGateway   cid.Cid // the block that a search has just found on a gateway, or cid.Undef
	askedForDAG bool    // a gateway was asked for the entire DAG
	bitswapWon  bool    // bitswap has been faster than a gateway

	missing     []cid.Cid          // not requested yet
	unavailable []cid.Cid          // blocks that none of the cluster members tried could supply
	pending     map[string]cid.Cid // requested, by multihash
	repeats     map[string]int     // additional links to pending raw leaves, by multihash
}

func (f *fetch) run(ctx context.Context) error {
	defer func() { f.progress(f.totals()) }()
	defer f.gateways.Release()
	f.pending, f.repeats = map[string]cid.Cid{}, map[string]int{}
	if err := f.advance(ctx); err != nil || len(f.missing) == 0 {
		return err
	}
	lacking := make(chan struct{})
	f.needOrigins = sync.OnceFunc(func() { close(lacking) })
	defer f.node.peers.dialOrigins(ctx, f.open, f.holders, lacking)()
	f.node.peers.connect(ctx, f.open, f.holders)
	if !f.atRoot() || f.sharded {
		f.findReceiver(ctx)
	} else if err := f.fetchRoot(ctx); err != nil || len(f.missing) == 0 {
		return err
	}
	defer f.beginDownload()()
	for stalls := 0; len(f.missing) > 0; {
		if err := f.awaitPermit(ctx); err != nil { // wait before opening a session, which costs memory
			return err
		}
		before, _ := f.walk.Progress()
		err := f.round(ctx, stalls == 0)
		after, _ := f.walk.Progress()
		if err == errNextRound {
			if after > before && f.gateways.Any() {
				stalls = 0
			}
			continue
		}
		if !errors.Is(err, errStalled) {
			return err
		}
		stalls, f.stalled = stalls+1, true
		if after > before || f.providers.Pending() {
			stalls = 0
		}
		f.open.bitswapPeers.restore(slices.Concat(idsOf(f.holders), f.node.peers.memberIDs(), f.providers.Reached()))
		if stalls >= f.node.config.StallLimit {
			err := api.Errorf(api.CodeUnavailable, "no connected peer sent block %s within %s%s",
				f.missing[0], time.Duration(stalls)*f.node.config.StallTimeout,
				f.node.peers.unadmittedHint(f.holders)).Because(api.ReasonOfSilence(after))
			return f.unlessDenied(f.providers.Explain(err))
		}
		f.node.logger.Debug("fetch stalled; retrying", "cid", f.root, "missing", len(f.missing), "stalls", stalls)
		f.node.peers.connect(ctx, f.open, f.holders)
		if err := f.recheck(ctx); err != nil {
			return err
		}
	}
	return nil
}

// fetchRoot requests the root in a batch with those of concurrent fetches, because most pins are a single
// small block.
func (f *fetch) fetchRoot(ctx context.Context) error {
	result := f.node.roots.get(ctx, rootWant{cid: f.root, holders: f.holders, recent: f.recent, lacking: f.needOrigins})
	if f.receiver = result.receiver; result.block == nil {
		return nil
	}
	f.missing = nil
	f.tokens.Received(len(result.block.RawData()))
	if err := f.walk.VisitStored(result.block, func() (blocks.Block, error) { return f.open.read(ctx, f.root) }); err != nil {
		return err
	}
	return f.advance(ctx)
}

var (
	errStalled   = errors.New("fetch stalled")
	errNextRound = errors.New("fetch needs another round")
)

// atRoot reports whether the root block is still missing.
func (f *fetch) atRoot() bool { return len(f.missing) > 0 && f.missing[0] == f.root }

// awaitPermit calls Fetch's more callback, which may block, the first time that more than the root is
// needed.
func (f *fetch) awaitPermit(ctx context.Context) error {
	more := f.permit
	if more == nil || f.atRoot() {
		return nil
	}
	f.permit = nil
	f.progress(f.totals())
	if err := more(ctx); err != nil {
		return err
	}
	f.node.peers.connect(ctx, f.open, f.holders) // reconnect, because the wait may have taken hours
	return nil
}

// checkpoint runs every 256 visited blocks. It reports progress, checks MaxSize and calls
// awaitPermit.
func (f *fetch) checkpoint(ctx context.Context) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	f.progress(f.totals())
	if err := f.checkMaxSize(); err != nil {
		return err
	}
	return f.awaitPermit(ctx)
}

// advance traverses local blocks until fetchWindow blocks are missing or in transit, or the traversal ends.
func (f *fetch) advance(ctx context.Context) error {
	for n := 0; len(f.missing)+f.inTransit() < fetchWindow; n++ {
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
			if f.walk.NeedsContent(c) && !one.Equals(c) { // the same CID needs no second visit: finding it again only extends the traversal's depth
				// The same multihash is pending under another codec. Visit c once the block has arrived.
				f.missing = append(f.missing, c)
			}
			f.noteRepeat(c)
			continue
		}
		local, err := f.visitStored(ctx, f.walk, c)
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
		local, err := f.visitStored(ctx, f.walk, c)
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
