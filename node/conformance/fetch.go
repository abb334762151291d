package conformance

import (
	"context"
	"fmt"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
)

func notOpen(e *env) {
	n := e.newStore(e.T).New(e.T, Options{StallTimeout: time.Second})
	pin := recursive(raw("x").Cid())
	e.reason(n.Fetch(e.Context(), pin, nil, nil, nil), api.ReasonNodeDown)
	e.code(n.Pin(e.Context(), []api.Pin{pin}), api.CodeUnavailable)
	e.code(n.GC(e.Context(), nil), api.CodeUnavailable)
	e.code(n.Sync(e.Context()), api.CodeUnavailable)
	_, err := n.Free(e.Context())
	e.code(err, api.CodeUnavailable)
	ended := e.start(Options{})
	ended.stop()
	e.code(ended.Fetch(e.Context(), pin, nil, nil, nil), api.CodeUnavailable)
	_, err = ended.Pinned(e.Context(), pin.Cid.Cid)
	e.code(err, api.CodeUnavailable)
}

func fetchTree(e *env) {
	a, b := e.startPair(Options{})
	root, all := tree("tree", 30)
	size := totalSize(all)
	e.ok(a.PutBlocks(e.Context(), all))
	e.complete(b, recursive(root), false)
	var blocks, bytes uint64
	e.ok(b.Fetch(e.Context(), recursive(root), a.holder(), func(bl, by uint64) {
		if bl < blocks || by < bytes {
			e.Errorf("progress went back from %d to %d blocks", blocks, bl)
		}
		blocks, bytes = bl, by
	}, nil))
	if blocks != uint64(len(all)) || bytes != size {
		e.Errorf("progress reported %d blocks, %d bytes; want %d, %d", blocks, bytes, len(all), size)
	}
	a.stop() // b must not depend on a
	e.complete(b, recursive(root), true)
	for _, blk := range all {
		e.complete(b, direct(blk.Cid()), true)
	}
}

func fetchLocal(e *env) {
	a := e.start(Options{})
	root, all := tree("local", 20)
	e.ok(a.PutBlocks(e.Context(), all))
	var blocks uint64
	e.ok(a.Fetch(e.Context(), recursive(root), nil, func(b, _ uint64) { blocks = b }, nil))
	if blocks != uint64(len(all)) {
		e.Errorf("progress reported %d blocks; want %d", blocks, len(all))
	}
}

func fetchDirect(e *env) {
	a, b := e.startPair(Options{})
	root, all := tree("direct", 3)
	e.ok(a.PutBlocks(e.Context(), all))
	e.ok(b.Fetch(e.Context(), direct(root), a.holder(), nil, nil))
	e.complete(b, direct(root), true)
	e.complete(b, recursive(root), false)
	e.complete(b, direct(all[1].Cid()), false)
	e.ok(b.Pin(e.Context(), []api.Pin{direct(root)}))
	e.pinned(b, root, true)
}

func fetchIdentity(e *env) {
	a := e.start(Options{})
	c, err := cid.V1Builder{Codec: cid.Raw, MhType: multihash.IDENTITY}.Sum([]byte("in the CID itself"))
	e.ok(err)
	e.ok(a.Fetch(e.Context(), recursive(c), nil, nil, nil))
	e.complete(a, recursive(c), true)
	e.ok(a.Pin(e.Context(), []api.Pin{recursive(c)}))
	e.pinned(a, c, true)
}

func fetchMany(e *env) {
	a, b := e.startPair(Options{})
	var all []blocks.Block
	for i := range 600 {
		all = append(all, raw("small %d", i))
	}
	e.ok(a.PutBlocks(e.Context(), all))
	group, ctx := errgroup.WithContext(e.Context())
	group.SetLimit(64)
	for _, blk := range all {
		group.Go(func() error { return b.Fetch(ctx, recursive(blk.Cid()), a.holder(), nil, nil) })
	}
	e.ok(group.Wait())
	var pins []api.Pin
	for _, blk := range all {
		e.complete(b, recursive(blk.Cid()), true)
		pins = append(pins, recursive(blk.Cid()))
	}
	e.ok(b.Pin(e.Context(), pins))
	for _, p := range pins {
		e.pinned(b, p.Cid.Cid, true)
	}
}

// fetchMaxSize tests a pin that exceeds its MaxSize, with local and with remote blocks.
func fetchMaxSize(e *env) {
	a, b := e.startPair(Options{})
	root, all := tree("largest", 8)
	pin := recursive(root)
	pin.MaxSize = api.Bytes(totalSize(all))
	e.ok(a.PutBlocks(e.Context(), all))
	small := pin
	small.MaxSize--
	for _, n := range []*instance{a, b} {
		e.reason(n.Fetch(e.Context(), small, a.holder(), nil, nil), api.ReasonTooLarge)
		e.pinned(n, root, false)
		e.ok(n.Fetch(e.Context(), pin, a.holder(), nil, nil))
		e.ok(n.Pin(e.Context(), []api.Pin{pin}))
		e.complete(n, pin, true)
		e.ok(n.Fetch(e.Context(), small, a.holder(), nil, nil)) // an existing pin is repaired regardless of its size
		e.pinned(n, root, true)
	}
	// Rejecting a recursive pin leaves a direct pin of the same root alone.
	c := e.start(Options{})
	e.connect(a, c)
	e.ok(c.Fetch(e.Context(), direct(root), a.holder(), nil, nil))
	e.ok(c.Pin(e.Context(), []api.Pin{direct(root)}))
	e.reason(c.Fetch(e.Context(), small, a.holder(), nil, nil), api.ReasonTooLarge)
	e.pinned(c, root, true)
	e.collect(c)
	e.complete(c, direct(root), true)
}

func fetchResumes(e *env) {
	a, b := e.startPair(Options{})
	root, all := tree("resumed", 10)
	e.ok(a.PutBlocks(e.Context(), all))
	var half []blocks.Block
	for i, blk := range all {
		if i%2 == 0 {
			half = append(half, blk)
		}
	}
	e.ok(b.PutBlocks(e.Context(), half))
	e.ok(b.Fetch(e.Context(), recursive(root), a.holder(), nil, nil))
	e.complete(b, recursive(root), true)
}

// shortStall returns options for a node that must give up on some blocks, yet wait long enough for
// others on a busy machine.
func shortStall() Options { return Options{StallTimeout: 1500 * time.Millisecond, StallLimit: 2} }

func fetchUnavailable(e *env) {
	a, b := e.startPair(shortStall())
	// Both fetches only wait for their timeouts, so they run concurrently.
	nowhere := make(chan error, 1)
	go func() { nowhere <- b.Fetch(e.Context(), recursive(raw("nowhere").Cid()), a.holder(), nil, nil) }()
	// A tree with one leaf missing.
	root, all := tree("incomplete", 5)
	e.ok(a.PutBlocks(e.Context(), all[:len(all)-1]))
	err := b.Fetch(e.Context(), recursive(root), a.holder(), nil, nil)
	e.code(err, api.CodeUnavailable)
	e.reason(err, api.ReasonNoProgress)
	err = <-nowhere
	e.code(err, api.CodeUnavailable)
	e.reason(err, api.ReasonNoProviders)
	_, missing, err := b.Complete(e.Context(), recursive(root))
	e.ok(err)
	if want := all[len(all)-1].Cid(); missing != want {
		e.Errorf("missing block is %s; want %s", missing, want)
	}
}

func fetchWaits(e *env) {
	a, b := e.startPair(Options{})
	root, all := tree("waits", 10)
	e.ok(a.PutBlocks(e.Context(), all))
	calls := 0
	e.ok(b.Fetch(e.Context(), recursive(root), a.holder(), nil, func(context.Context) error {
		calls++
		for _, blk := range all[1:] {
			e.complete(b, direct(blk.Cid()), false)
		}
		return nil
	}))
	if calls != 1 {
		e.Errorf("more was called %d times; want 1", calls)
	}
	e.complete(b, recursive(root), true)
	// Closing the node ends a fetch that is blocked in more.
	other, all := tree("waits in vain", 2)
	e.ok(a.PutBlocks(e.Context(), all))
	ended, waits := make(chan error, 1), make(chan struct{})
	go func() {
		ended <- b.Fetch(e.Context(), recursive(other), a.holder(), nil, func(ctx context.Context) error {
			close(waits)
			<-ctx.Done()
			return ctx.Err()
		})
	}()
	<-waits
	b.stop()
	e.code(<-ended, api.CodeUnavailable)
}

func fetchAppears(e *env) {
	a, b := e.startPair(Options{StallTimeout: 300 * time.Millisecond, StallLimit: 200})
	root, all := tree("late", 4)
	last := len(all) - 1
	e.ok(a.PutBlocks(e.Context(), all[:last]))
	put := make(chan error, 1)
	var once bool
	e.ok(b.Fetch(e.Context(), recursive(root), a.holder(), func(blocks, _ uint64) {
		if blocks == uint64(last) && !once {
			once = true
			go func() {
				<-time.After(time.Second)
				put <- a.PutBlocks(e.Context(), all[last:])
			}()
		}
	}, nil))
	e.ok(<-put)
	e.complete(b, recursive(root), true)
}

func fetchCancelled(e *env) {
	a, b := e.startPair(Options{})
	ctx, cancel := context.WithTimeout(e.Context(), 200*time.Millisecond)
	defer cancel()
	if err := b.Fetch(ctx, recursive(raw("never").Cid()), a.holder(), nil, nil); err == nil {
		e.Fatal("fetching an unavailable block succeeded")
	}
	if ctx.Err() == nil {
		e.Fatal("the fetch ended before its context")
	}
	// Closing the node ends its fetches.
	ended := make(chan error, 1)
	go func() { ended <- b.Fetch(e.Context(), recursive(raw("never").Cid()), a.holder(), nil, nil) }()
	b.stop()
	e.code(<-ended, api.CodeUnavailable)
}

func fetchUndecodable(e *env) {
	a, b := e.startPair(Options{})
	const ethBlock = 0x90
	odd := block(ethBlock, []byte("odd"))
	e.ok(a.PutBlocks(e.Context(), []blocks.Block{odd}))
	e.code(b.Fetch(e.Context(), recursive(odd.Cid()), a.holder(), nil, nil), api.CodeInvalid)
	parent := inner("links to it", odd.Cid())
	e.ok(a.PutBlocks(e.Context(), []blocks.Block{parent}))
	e.code(b.Fetch(e.Context(), recursive(parent.Cid()), a.holder(), nil, nil), api.CodeInvalid)
	broken := block(cid.DagProtobuf, []byte("this is no protobuf"))
	e.ok(a.PutBlocks(e.Context(), []blocks.Block{broken}))
	e.reason(b.Fetch(e.Context(), recursive(broken.Cid()), a.holder(), nil, nil), api.ReasonUndecodable)
	// Direct pins need no decoding.
	for _, blk := range []blocks.Block{odd, broken} {
		e.ok(b.Fetch(e.Context(), direct(blk.Cid()), a.holder(), nil, nil))
		e.ok(b.Pin(e.Context(), []api.Pin{direct(blk.Cid())}))
	}
	e.collects(b, 1) // only parent is garbage
	e.complete(b, direct(odd.Cid()), true)
}

func fetchFull(e *env) {
	const capacity = 8 << 20
	a, b := e.startPair(Options{StorageMax: capacity})
	big := make([]blocks.Block, 0, 40)
	var cids []cid.Cid
	for i := range 40 {
		blk := block(cid.Raw, fmt.Appendf(make([]byte, 512<<10), "%d", i))
		big, cids = append(big, blk), append(cids, blk.Cid())
	}
	root := inner("big", cids...)
	e.ok(a.PutBlocks(e.Context(), append(big, root)))
	e.reason(b.Fetch(e.Context(), recursive(root.Cid()), a.holder(), nil, nil), api.ReasonDiskFull)
	e.code(b.PutBlocks(e.Context(), big), api.CodeNoSpace)
	free, err := b.Free(e.Context())
	e.ok(err)
	if free > capacity {
		e.Errorf("%d bytes are free of %d", free, capacity)
	}
	// Unpin and GC still work on a full disk.
	e.ok(b.Unpin(e.Context(), []cid.Cid{root.Cid()}))
	e.collect(b)
}

func fetchDeep(e *env) {
	a, b := e.startPair(Options{})
	root, all := chain("deep", 100)
	e.ok(a.PutBlocks(e.Context(), all))
	e.ok(b.Fetch(e.Context(), recursive(root), a.holder(), nil, nil))
	e.complete(b, recursive(root), true)
}
