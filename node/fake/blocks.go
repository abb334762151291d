package fake

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/node/internal/gc/gclock"
)

// Fetch behaves like that of the embedded node. It gets blocks from the reachable holders first,
// then from the peering set.
func (n *Node) Fetch(ctx context.Context, pin api.Pin, holders []peer.AddrInfo, progress func(blocks, bytes uint64),
	more func(context.Context) error) error {
	c := pin.Cid.Cid
	w, err := dag.NewWalk(c, pin.Mode.MaxDepth())
	if err != nil {
		return err
	}
	ctx, done, err := n.begin(ctx, "fetch", c)
	if err != nil {
		return err
	}
	defer done()
	unprotect, err := n.protect(ctx, c)
	if err != nil {
		return withCause(ctx, err)
	}
	if progress == nil {
		progress = func(uint64, uint64) {}
	}
	if more == nil {
		more = func(context.Context) error { return nil }
	}
	n.disk.mu.Lock()
	if mode, kept := n.disk.own[c]; kept && mode.Covers(pin.Mode) {
		pin.MaxSize = 0 // an existing pin is repaired regardless of its size
	}
	n.disk.mu.Unlock()
	err = n.fetch(ctx, w, n.sourceOf(pin, holders), func(blocks, bytes uint64) error {
		progress(blocks, bytes)
		if pin.MaxSize > 0 && bytes > uint64(pin.MaxSize) {
			return api.Errorf(api.CodeTooLarge, "pin exceeds its max-size of %s", pin.MaxSize).Exceeding(api.LimitOfPin)
		}
		return nil
	}, more)
	unprotect(err == nil)
	if err != nil {
		return fmt.Errorf("fetch %s: %w", c, withCause(ctx, err))
	}
	return nil
}

func (n *Node) protect(ctx context.Context, c cid.Cid) (func(fetched bool), error) {
	release, err := n.gate.BeginWrite(ctx)
	if err != nil {
		return nil, err
	}
	defer release()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.fetching[c]++
	return func(fetched bool) {
		n.mu.Lock()
		defer n.mu.Unlock()
		if n.fetching[c]--; n.fetching[c] == 0 {
			delete(n.fetching, c)
		}
		if fetched {
			n.fetched[c] = true
		}
	}, nil
}

func (n *Node) fetch(ctx context.Context, w *dag.Walk, get source, progress func(blocks, bytes uint64) error,
	more func(context.Context) error) error {
	for root, asked := true, false; ; root = false {
		c, ok := w.Next()
		if !ok {
			return progress(w.Progress())
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		b, local, err := n.local(c)
		if err != nil {
			return err
		}
		if !local && !root && !asked {
			if err := more(ctx); err != nil {
				return err
			}
			asked = true
		}
		if !local {
			had, _ := w.Progress()
			data, err := get(ctx, c, had)
			if err != nil {
				return err
			}
			if b, err = blocks.NewBlockWithCid(data, c); err != nil {
				return err
			}
			if err := n.fault("write", c); err != nil {
				return err
			}
			if err := n.store(ctx, []blocks.Block{b}); err != nil {
				return err
			}
		}
		if err := w.Visit(b); err != nil {
			return err
		}
		if !local {
			if err := progress(w.Progress()); err != nil {
				return err
			}
		}
	}
}

// source is await for one pin.
type source func(ctx context.Context, c cid.Cid, had uint64) ([]byte, error)

func (n *Node) sourceOf(pin api.Pin, holders []peer.AddrInfo) source {
	await := func(ctx context.Context, c cid.Cid, had uint64) ([]byte, error) { return n.await(ctx, c, holders, had) }
	if n.config.Elsewhere == nil {
		return await
	}
	members, inShards := n.config.Elsewhere(), pin.Sharding != nil
	fromMembers := func(ctx context.Context, c cid.Cid) ([]byte, bool) {
		for b, err := range members(ctx, []cid.Cid{c}) {
			if err == nil {
				return b.RawData(), true
			}
		}
		return nil, false
	}
	return func(ctx context.Context, c cid.Cid, had uint64) ([]byte, error) {
		if _, stored := n.config.World.find(n.disk.id, n.sources(holders), dag.Key(c)); !stored && inShards {
			if data, found := fromMembers(ctx, c); found {
				return data, nil
			}
		}
		data, err := await(ctx, c, had)
		if api.CodeOf(err) == api.CodeUnavailable && ctx.Err() == nil && !inShards { // it may link to a sharded pin
			if data, inShards = fromMembers(ctx, c); inShards {
				err = nil
			}
		}
		return data, err
	}
}

// await returns a block as soon as a reachable peer has it. had is the number of the pin's blocks
// already stored.
func (n *Node) await(ctx context.Context, c cid.Cid, holders []peer.AddrInfo, had uint64) ([]byte, error) {
	timeout := time.Duration(n.config.StallLimit) * n.config.StallTimeout
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	for {
		changed := n.config.World.change()
		if data, ok := n.config.World.find(n.disk.id, n.sources(holders), dag.Key(c)); ok {
			if n.config.World.latency > 0 {
				if err := gclock.Sleep(ctx, n.config.World.latency); err != nil {
					return nil, err
				}
			}
			return data, nil
		}
		select {
		case <-changed:
		case <-timer.C:
			return nil, api.Errorf(api.CodeUnavailable, "no peer sent block %s within %s", c, timeout).Because(api.ReasonOfSilence(had))
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (n *Node) sources(holders []peer.AddrInfo) []peer.ID {
	n.mu.Lock()
	defer n.mu.Unlock()
	var out []peer.ID
	for _, h := range holders {
		out = append(out, h.ID)
	}
	return append(out, n.peers...)
}

func (n *Node) local(c cid.Cid) (blocks.Block, bool, error) {
	if b, ok := dag.Identity(c); ok {
		return b, true, nil
	}
	data, ok := n.disk.block(dag.Key(c))
	if !ok && dag.IsEmpty(c) {
		ok = true
	}
	if !ok {
		return nil, false, nil
	}
	b, err := blocks.NewBlockWithCid(data, c)
	return b, err == nil, err
}

// store writes blocks atomically.
func (n *Node) store(ctx context.Context, bs []blocks.Block) error {
	release, err := n.gate.BeginWrite(ctx)
	if err != nil {
		return err
	}
	defer release()
	err = n.disk.write(n, func() error {
		fresh, size := map[string][]byte{}, uint64(0)
		for _, b := range bs {
			key := dag.Key(b.Cid())
			if old, present := n.disk.blocks[key]; (!present || !slices.Equal(old, b.RawData())) && fresh[key] == nil { // a write repairs a corrupt block
				fresh[key] = slices.Clone(b.RawData())
				size += uint64(max(0, len(b.RawData())-len(old)))
			}
		}
		if size > n.disk.free() {
			return api.Errorf(api.CodeNoSpace, "no space for %d bytes of blocks", size)
		}
		for key, data := range fresh {
			n.disk.blocks[key] = data
			n.disk.unsynced[key] = true
			delete(n.disk.damaged, key)
		}
		n.disk.used += size
		return nil
	})
	if err == nil {
		n.config.World.wake()
	}
	return err
}

// PutBlocks writes blocks atomically.
func (n *Node) PutBlocks(ctx context.Context, bs []blocks.Block) error {
	ctx, done, err := n.begin(ctx, "put", cid.Undef)
	if err != nil {
		return err
	}
	defer done()
	return withCause(ctx, n.store(ctx, bs))
}

// Block reads a block from this node's disk, or else from a connected node.
func (n *Node) Block(ctx context.Context, c cid.Cid) ([]byte, error) {
	data, err := n.LocalBlock(ctx, c)
	if api.CodeOf(err) == api.CodeNotFound {
		if of, found := n.config.World.find(n.ID(), n.sources(nil), dag.Key(c)); found {
			return of, nil
		}
	}
	return data, err
}

// LentBlocks yields the wanted blocks that the node has, using LocalBlock.
func (n *Node) LentBlocks(ctx context.Context, wanted []api.Cid) iter.Seq2[api.Block, error] {
	return contract.EachBlock(ctx, wanted, n.LocalBlock)
}

// LocalBlock reads a block from this node's disk.
func (n *Node) LocalBlock(ctx context.Context, c cid.Cid) ([]byte, error) {
	_, done, err := n.begin(ctx, "read", c)
	if err != nil {
		return nil, err
	}
	defer done()
	block, here, err := n.local(c)
	if err != nil || !here {
		return nil, api.Errorf(api.CodeNotFound, "block %s is not stored locally: %w", c, err)
	}
	return slices.Clone(block.RawData()), nil
}

// Sync makes the written blocks durable.
func (n *Node) Sync(ctx context.Context) error {
	_, done, err := n.begin(ctx, "sync", cid.Undef)
	if err != nil {
		return err
	}
	defer done()
	return n.disk.write(n, func() error {
		clear(n.disk.unsynced)
		return nil
	})
}

// Lease delays GC until LeaseLinger after release is called.
func (n *Node) Lease(ctx context.Context) (release func(), err error) {
	ctx, done, err := n.begin(ctx, "lease", cid.Undef)
	if err != nil {
		return nil, err
	}
	defer done()
	release, err = n.gate.Lease(ctx, "add", n.config.LeaseLinger)
	return release, withCause(ctx, err)
}

// HoldOff is the same as Lease.
func (n *Node) HoldOff(ctx context.Context) (release func(), err error) { return n.Lease(ctx) }

// Kept reports for each CID whether the cluster has pinned it.
func (n *Node) Kept(ctx context.Context, cids []cid.Cid) ([]bool, error) {
	_, done, err := n.begin(ctx, "kept", cid.Undef)
	if err != nil {
		return nil, err
	}
	defer done()
	n.disk.mu.Lock()
	defer n.disk.mu.Unlock()
	kept := make([]bool, len(cids))
	for i, c := range cids {
		_, kept[i] = n.disk.own[c]
	}
	return kept, nil
}

// Check returns the first missing block of a pin, or cid.Undef. It does not report the first from
// blocks to pace.
func (n *Node) Check(ctx context.Context, pin api.Pin, from uint64,
	pace func(ctx context.Context, blocks int, bytes uint64) error) (missing cid.Cid, err error) {
	w, err := dag.NewWalk(pin.Cid.Cid, pin.Mode.MaxDepth())
	if err != nil {
		return cid.Undef, err
	}
	ctx, done, err := n.begin(ctx, "complete", pin.Cid.Cid)
	if err != nil {
		return cid.Undef, err
	}
	defer done()
	for reportedBlocks, reportedBytes := uint64(0), uint64(0); ; {
		c, ok := w.Next()
		blocks, bytes := w.Progress()
		if blocks <= from {
			reportedBlocks, reportedBytes = blocks, bytes
		}
		if pace != nil {
			if err := pace(ctx, int(blocks-reportedBlocks), bytes-reportedBytes); err != nil {
				return cid.Undef, withCause(ctx, err)
			}
		}
		reportedBlocks, reportedBytes = blocks, bytes
		if !ok {
			return cid.Undef, nil
		}
		b, local, err := n.local(c)
		if err != nil || !local {
			return c, err
		}
		if err := w.Visit(b); err != nil {
			return cid.Undef, err
		}
	}
}

// Complete is like Check without rate limiting.
func (n *Node) Complete(ctx context.Context, pin api.Pin) (complete bool, missing cid.Cid, err error) {
	missing, err = n.Check(ctx, pin, 0, nil)
	return err == nil && !missing.Defined(), missing, err
}

// Resolve accepts only /ipfs/CID. The fake supports neither IPNS nor paths below a root.
func (n *Node) Resolve(ctx context.Context, path api.Path) (cid.Cid, error) {
	c, beneath, err := api.ParsePath(string(path))
	if err != nil {
		return cid.Undef, err
	}
	_, done, err := n.begin(ctx, "resolve", c.Cid)
	if err != nil {
		return cid.Undef, err
	}
	defer done()
	if beneath != "" {
		return cid.Undef, api.Errorf(api.CodeNotFound, "resolve %s: no such path", path)
	}
	return c.Cid, nil
}

// Has reports for each CID whether its block is on the disk.
func (n *Node) Has(ctx context.Context, cids []cid.Cid) ([]bool, error) {
	_, done, err := n.begin(ctx, "has", cid.Undef)
	if err != nil {
		return nil, err
	}
	defer done()
	has := make([]bool, len(cids))
	for i, c := range cids {
		if _, has[i], err = n.local(c); err != nil {
			return nil, err
		}
	}
	return has, nil
}

// Below behaves like that of the embedded node.
func (n *Node) Below(ctx context.Context, roots iter.Seq2[api.Pin, error], visit func(root, below cid.Cid) bool) error {
	ctx, done, err := n.begin(ctx, "below", cid.Undef)
	if err != nil {
		return err
	}
	defer done()
	read := func(_ context.Context, c cid.Cid) (blocks.Block, error) {
		b, _, err := n.local(c)
		return b, err
	}
	descent := dag.Descent{Read: read, Size: func(ctx context.Context, c cid.Cid) (int, error) {
		b, err := read(ctx, c)
		if err != nil || b == nil {
			return -1, err
		}
		return len(b.RawData()), nil
	}}
	if err := descent.BelowPins(ctx, roots, visit); err != nil {
		return withCause(ctx, err)
	}
	return nil
}
