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
	// fetchWindow is how many blocks one fetch has asked for at a time. Peers
	// send about a megabyte ahead of its acknowledgement, so a window of big
	// blocks is not all in memory.
	fetchWindow = 512
	// storeBlocks and storeBytes bound what is written in one batch.
	storeBlocks = 256
	storeBytes  = 8 << 20
	// arrivalBuffer lets blocks gather while others are written.
	arrivalBuffer = 32
)

// Fetch brings every block of a pin into the local store: the whole DAG, or as many
// levels of it as the pin has. holders are who likely has it; content is asked of
// every connected peer. progress, which may be nil, is told how many blocks and
// bytes of the pin are local so far, from any goroutine. While the fetch waits for its turn
// within FetchRate it is told the same again.
//
// more, which may be nil, is called once, before anything but the first block is asked for, or
// much read that is here. It returns when the fetch may go on, or with the error that ends it.
//
// A session to which no block comes for StallTimeout is dropped and another
// begun; after StallLimit of them in a row the error is unavailable. Others are
// no_space, invalid (a block that cannot be decoded) and too_large (see PinMost, and MaxSize of the
// pin). What was fetched is kept from garbage collection until Pin, or for an hour.
func (n *Node) Fetch(ctx context.Context, pin api.Pin, holders []peer.AddrInfo, progress func(blocks, bytes uint64), more func(context.Context) error) error {
	return fetchPin(ctx, n, pin, nil, holders, progress, more)
}

// FetchUpdate is Fetch of a recursive pin that was made from another one (its PinUpdate), which
// the caller knows to be pinned here as a whole, with so many blocks and bytes. What both have
// is not looked at again. progress tells the total at the end, and before that what was looked at.
func (n *Node) FetchUpdate(ctx context.Context, pin api.Pin, was api.Amount, holders []peer.AddrInfo, progress func(blocks, bytes uint64), more func(context.Context) error) error {
	asked := false
	once := func(ctx context.Context) error {
		if asked || more == nil {
			return nil
		}
		asked = true
		return more(ctx)
	}
	err := fetchPin(ctx, n, pin, &was, holders, progress, once)
	if errors.Is(err, dag.ErrFormer) {
		n.logger.Info("an updated pin is looked at as a whole", "cid", pin.Cid, "from", pin.PinUpdate, "why", err)
		return fetchPin(ctx, n, pin, nil, holders, progress, once)
	}
	return err
}

// fetchPin is FetchUpdate, or Fetch where was is nil.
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
	unprotect, err := n.protect(ctx, keepRoot(c, pin.Mode != api.ModeDirect))
	if err != nil {
		return ended(ctx, err)
	}
	if progress == nil {
		progress = func(uint64, uint64) {}
	}
	most, own, err := o.most(ctx, n.config.PinMost, &pin)
	if err != nil {
		unprotect(false)
		return ended(ctx, err)
	}
	f := &fetch{node: n, opened: o, walk: w, root: c, most: most, own: own, holders: holders, progress: progress, more: more, purse: n.budget.Purse(isOld(pin)), held: n.counters.holding()}
	defer f.purse.Close()
	if was != nil && most == 0 { // or it is to be known how large it is
		release, err := f.lean(ctx, pin.PinUpdate.Cid, *was)
		if err != nil {
			unprotect(false)
			return ended(ctx, err)
		}
		defer release()
	}
	if err = f.run(ctx); err == nil {
		err = f.fits()
	}
	if err == nil {
		err = f.pay(ctx, 0)
	}
	if err == nil && f.former != nil {
		err = f.former.total(ctx, f)
	}
	unprotect(err == nil)
	if err != nil {
		return fmt.Errorf("fetch %s: %w", c, ended(ctx, err))
	}
	return nil
}

// isOld says whether nobody waits for a pin: it was asked for more than a day ago, and is
// fetched again or elsewhere, or it may take its time.
func isOld(pin api.Pin) bool {
	return pin.Priority == api.PriorityLow || pin.Priority != api.PriorityHigh && time.Since(pin.Timestamp) > 24*time.Hour
}

// most is how many bytes a pin may have to be fetched, within a limit, and own to be pinned at all;
// 0: any number. What is pinned here was whole, and is mended whatever its size.
func (o *opened) most(ctx context.Context, limit uint64, pin *api.Pin) (most, own uint64, err error) {
	if most = pin.Most(limit); most == 0 {
		return 0, 0, nil
	}
	if kept, err := o.keeps(ctx, pin.Cid.Cid, pin.Mode); err != nil || kept {
		return 0, 0, err
	}
	return most, uint64(pin.MaxSize), nil
}

// fetch is one call of Fetch.
type fetch struct {
	node     *Node
	opened   *opened
	walk     *dag.Walk
	root     cid.Cid
	most     uint64 // bytes of the pin, if something of it is to be fetched; 0: no limit
	own      uint64 // the same whatever is here
	holders  []peer.AddrInfo
	progress func(blocks, bytes uint64)
	more     func(context.Context) error // nil: it may get all
	purse    *ratelimit.Purse
	held     *holding
	former   *former // nil: all of it is looked at
	stalled  bool    // bitswap has brought nothing for a while

	missing []cid.Cid          // found missing, not asked for yet
	lacking []cid.Cid          // that no member has who was asked
	pending map[string]cid.Cid // asked for, by multihash
	repeats map[string]int     // how many more links led to a raw leaf while it was asked for
}

// former is the pin that another one was made from.
type former struct {
	dag  *dag.Former
	was  api.Amount
	hurt uint64 // how many blocks had been found damaged when the fetch began
}

// lean has a fetch leave out what another pin has, if that is pinned and nothing here is damaged.
// Until released its blocks stay, also when it is unpinned: those of the new pin that
// lead to them may be missing yet.
func (f *fetch) lean(ctx context.Context, from cid.Cid, was api.Amount) (release func(), err error) {
	unprotect, err := f.node.protect(ctx, from)
	if err != nil {
		return nil, err
	}
	release = func() { unprotect(false) }
	_, hurt, damaged := f.opened.damage.Counts()
	pinned, err := f.node.Pinned(ctx, from)
	if err == nil && pinned {
		pinned, err = f.opened.keeps(ctx, from, api.ModeRecursive)
	}
	if err != nil {
		release()
		return nil, err
	}
	if pinned && damaged == 0 {
		f.former = &former{was: was, hurt: hurt, dag: dag.NewFormer(from, func(c cid.Cid) (blocks.Block, error) { return f.opened.read(ctx, c) })}
		f.walk.Beside(f.former.dag)
	}
	return release, nil
}

// goneLimit is how many blocks that went are looked at to tell how much a pin has, besides some
// for each new one: a second of work. Beyond that all of the pin may well be less.
const goneLimit = 1 << 16

// total tells how much a pin has of which only what is new was looked at. The error is
// dag.ErrFormer when it may lack something.
func (o *former) total(ctx context.Context, f *fetch) error {
	gone, err := o.dag.Gone()
	if err != nil || gone == nil { // nothing was left out
		return err
	}
	blocks, bytes := f.walk.Progress()
	for n := uint64(0); ; n++ {
		if n > goneLimit+4*blocks {
			return fmt.Errorf("%w: more than %d blocks of it went", dag.ErrFormer, n)
		}
		if n%256 == 255 {
			if err := f.step(ctx); err != nil {
				return err
			}
		}
		c, more := gone.Next()
		if !more {
			break
		}
		if there, err := f.opened.visitLocal(ctx, gone, c); err != nil {
			return err
		} else if !there {
			return fmt.Errorf("%w: block %s is missing", dag.ErrFormer, c)
		}
	}
	if _, hurt, _ := f.opened.damage.Counts(); hurt != o.hurt {
		return fmt.Errorf("%w: a block was found damaged meanwhile", dag.ErrFormer)
	}
	lessBlocks, lessBytes := gone.Progress()
	f.progress(blocks+o.was.Blocks-min(lessBlocks, o.was.Blocks), bytes+o.was.Bytes-min(lessBytes, o.was.Bytes))
	return nil
}

func (f *fetch) run(ctx context.Context) error {
	defer func() { f.progress(f.walk.Progress()) }()
	f.pending, f.repeats = map[string]cid.Cid{}, map[string]int{}
	if err := f.advance(ctx); err != nil || len(f.missing) == 0 {
		return err
	}
	defer f.node.reachOrigins(ctx, f.opened, f.holders)()
	f.node.connect(ctx, f.opened, f.holders)
	// Most pins are one small block: those of many callers are asked for together.
	if f.atRoot() {
		if b, ok := f.node.roots.get(ctx, f.root, f.holders); ok {
			f.missing = nil
			f.purse.Came(len(b.RawData()))
			if err := f.walk.Visit(b); err != nil {
				return err
			}
			if err := f.advance(ctx); err != nil {
				return err
			}
		}
	}
	for stalls := 0; len(f.missing) > 0; {
		if err := f.beyondRoot(ctx); err != nil { // a session costs memory while it waits
			return err
		}
		before, _ := f.walk.Progress()
		err := f.round(ctx, stalls == 0)
		if err == errRound {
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
		f.opened.bitswapPeers.restore(append(idsOf(f.holders), f.node.known()...))
		if stalls >= f.node.config.StallLimit {
			return api.Errorf(api.CodeUnavailable, "no peer sent block %s within %s; it is not to be had from any connected peer now%s",
				f.missing[0], time.Duration(stalls)*f.node.config.StallTimeout, f.node.unasked(f.holders)).Because(api.ReasonOfSilence(after))
		}
		f.node.logger.Debug("fetch stalled; starting again", "cid", f.root, "missing", len(f.missing), "stalls", stalls)
		f.node.connect(ctx, f.opened, f.holders)
		if err := f.recheck(ctx); err != nil {
			return err
		}
	}
	return nil
}

var (
	errStalled = errors.New("no block came")
	errRound   = errors.New("there is more to fetch in another way")
)

// atRoot says that the root itself is missing.
func (f *fetch) atRoot() bool { return len(f.missing) > 0 && f.missing[0] == f.root }

// beyondRoot waits, the first time that more than the root is needed, until the fetch may get it.
func (f *fetch) beyondRoot(ctx context.Context) error {
	more := f.more
	if more == nil || f.atRoot() {
		return nil
	}
	f.more = nil
	f.progress(f.walk.Progress())
	if err := more(ctx); err != nil {
		return err
	}
	f.node.connect(ctx, f.opened, f.holders) // it may have been hours
	return nil
}

// step is taken every 256 blocks that are looked at.
func (f *fetch) step(ctx context.Context) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	f.progress(f.walk.Progress())
	if err := f.fits(); err != nil {
		return err
	}
	return f.beyondRoot(ctx)
}

// advance walks what is local until the window is full of missing blocks or
// nothing is left to look at.
func (f *fetch) advance(ctx context.Context) error {
	for n := 0; len(f.missing)+len(f.pending) < fetchWindow; n++ {
		if n%256 == 255 {
			if err := f.step(ctx); err != nil {
				return err
			}
		}
		c, ok := f.walk.Next()
		if !ok {
			return nil
		}
		if one, asked := f.pending[dag.Key(c)]; asked {
			if f.walk.NeedsContent(c) && !one.Equals(c) { // else the walk only goes further below it
				// The same bytes were asked for under another codec: wait for
				// them, then look again.
				f.missing = append(f.missing, c)
			}
			f.repeat(c)
			continue
		}
		local, err := f.opened.visitLocal(ctx, f.walk, c)
		if err != nil {
			return err
		}
		if !local {
			f.missing = append(f.missing, c)
		}
	}
	return nil
}

// recheck looks for what was missing again: it may have come by other ways.
func (f *fetch) recheck(ctx context.Context) error {
	missing := f.missing
	f.missing = nil
	for _, c := range missing {
		local, err := f.opened.visitLocal(ctx, f.walk, c)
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
