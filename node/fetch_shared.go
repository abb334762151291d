package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/ipfs/boxo/bitswap"
	"github.com/ipfs/boxo/bitswap/client"
	"github.com/ipfs/boxo/bitswap/client/traceability"
	blocks "github.com/ipfs/go-block-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// FetchState reports whether this node is downloading content from outside the cluster. It answers
// Config.FetchStateOf of the other members.
func (n *Node) FetchState(ctx context.Context, of api.FetchQuery) (api.FetchState, error) {
	if !of.Cid.Defined() {
		return api.FetchState{}, errUndefined
	}
	state, running := n.downloads.State(of)
	if running {
		return state, nil
	}
	o, ctx, done, err := n.ops.begin(ctx, "look up pin")
	if err != nil {
		return state, err
	}
	defer done()
	pinned, err := o.hasRecord(ctx, of.Cid.Cid, of.Mode)
	if pinned {
		state.Stage = api.FetchComplete
	}
	return state, err
}

// beginDownload makes the fetch known to the other holders, until end is called.
func (f *fetch) beginDownload() (end func()) {
	members := f.node.peers.memberSet()
	holders := slices.DeleteFunc(idsOf(f.holders), func(id peer.ID) bool { _, is := members[id]; return !is })
	// A new pin spares its origins by copying from one complete holder. A repair is faster from all of them.
	f.download = f.node.downloads.Begin(api.NewCid(f.root), f.mode, f.open.core.Identity, holders, f.recent && len(holders) < len(f.holders))
	return f.download.End
}

// copyFromDownloader takes the missing blocks from another holder for as long as that downloads them.
func (f *fetch) copyFromDownloader(ctx context.Context) error {
	if err := f.download.Copy(ctx, f); err != nil {
		return err
	}
	return f.visitPrefetched(ctx)
}

// errTotalsStale makes a fetch start again, because its totals may include blocks that a disk has lost.
var errTotalsStale = errors.New("blocks were lost during the fetch")

// Prefetch implements peerfetch.Copier. The traversal rests meanwhile. It finds the blocks in the store
// later, and alone decides whether the pin is complete (INV-PINNED).
func (f *fetch) Prefetch(ctx context.Context, from peer.ID, listed []api.Cid, stop <-chan struct{}) error {
	missing, seen := f.missing, map[string]bool{}
	f.missing, f.prefetching, f.uncounted = nil, true, map[string]bool{}
	defer func() { f.missing, f.prefetching, f.uncounted = missing, false, nil }()
	for _, c := range listed {
		if !c.Defined() || seen[dag.Key(c.Cid)] {
			continue
		}
		seen[dag.Key(c.Cid)] = true
		if _, err := f.open.store.GetSize(ctx, blockrepo.Key(c.Cid)); blockrepo.IsMissing(err) {
			_, f.uncounted[dag.Key(c.Cid)] = errors.AsType[*blockrepo.CorruptError](err)
			f.missing = append(f.missing, c.Cid)
		} else if err != nil {
			return fmt.Errorf("look up block %s: %w", c, err)
		}
	}
	if f.open.store.Disks().Losses() != f.losses {
		return errTotalsStale
	}
	f.progress(f.totals()) // the fetch has not stalled, even if it had all of these blocks
	return f.copyMissing(ctx, from, stop)
}

// countPrefetched adds the blocks that Prefetch has stored to the totals. One that replaces a corrupt
// block may be in them already, and a namespace is charged the highest total.
func (f *fetch) countPrefetched(stored []blocks.Block) {
	f.copied.Limit = leafCacheSize
	for _, b := range stored {
		f.copied.Visit(b.Cid())
		if f.ahead = true; !f.uncounted[dag.Key(b.Cid())] {
			f.prefetched.Blocks++
			f.prefetched.Bytes += uint64(len(b.RawData()))
		}
	}
}

// Finish implements peerfetch.Copier.
func (f *fetch) Finish(ctx context.Context, from peer.ID, stop <-chan struct{}) (complete bool, err error) {
	if err = f.visitPrefetched(ctx); err == nil {
		err = f.copyMissing(ctx, from, stop)
	}
	return len(f.missing) == 0, err
}

// copyMissing fetches from one member, however slow: bitswap would ask the origin too.
func (f *fetch) copyMissing(ctx context.Context, from peer.ID, stop <-chan struct{}) error {
	for again := true; again; again = f.overflowed {
		f.awaitRoom(ctx)
		if err := f.memberSession(ctx, f.node.members.Only(from), stop); err != nil && err != errNextRound {
			return err
		}
	}
	return nil
}

// visitPrefetched lets the traversal catch up with Prefetch.
func (f *fetch) visitPrefetched(ctx context.Context) error {
	if !f.ahead {
		return nil
	}
	f.reached.Blocks, f.reached.Bytes = f.totals()
	f.prefetched, f.ahead = api.Amount{}, false
	err := f.recheck(ctx)
	if _, size := f.walk.Progress(); err == nil && size > f.sizeLimit { // Prefetch has not counted the blocks that were local
		_, err = f.requestQuota(ctx)
	}
	return err
}

// totals returns the blocks and bytes of the pin that are known to be local. They never decrease.
func (f *fetch) totals() (blocks, bytes uint64) {
	blocks, bytes = f.walk.Progress()
	return max(blocks+f.prefetched.Blocks, f.reached.Blocks), max(bytes+f.prefetched.Bytes, f.reached.Bytes)
}

// whenToAskMembers returns a channel that is closed when a bitswap session should give way to the members.
func (f *fetch) whenToAskMembers(ctx context.Context) (again <-chan struct{}, end func()) {
	if f.node.members == nil {
		return nil, func() {}
	}
	ctx, cancel := context.WithTimeout(ctx, memberRetryInterval)
	var watch sync.WaitGroup
	if !f.atRoot() {
		watch.Go(func() {
			defer cancel()
			f.download.AwaitBetter(ctx)
		})
	}
	return ctx.Done(), func() { cancel(); watch.Wait() }
}

// traceBlocks makes bitswap name the sender of each block.
func traceBlocks() bitswap.Option { return bitswap.WithClientOption(client.WithTraceBlock(true)) }

// fromOutside reports whether bitswap got a block from a node that is not a member.
func (f *fetch) fromOutside(b blocks.Block) bool {
	traced, _ := b.(traceability.Block)
	if traced.From == "" {
		return false
	}
	_, member := f.node.peers.memberSet()[traced.From]
	return !member
}
