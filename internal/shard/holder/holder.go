package holder

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/scratch"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writeowner"
	"github.com/holdfast-ipfs/holdfast/pintracker"
)

// FetchFunc has the signature of pintracker.Node.Fetch.
type FetchFunc = func(ctx context.Context, pin api.Pin, holders []peer.AddrInfo, progress func(blocks, bytes uint64),
	more func(context.Context) error) error

// Store is this peer's block store.
type Store interface {
	LocalBlock(context.Context, cid.Cid) ([]byte, error)
	PutBlocks(context.Context, []blocks.Block) error
}

// Session reads blocks from the other members.
type Session = func(context.Context, []cid.Cid) iter.Seq2[blocks.Block, error]

// Node is a pintracker.Node that can hold sharded pins. All fields are required.
type Node struct {
	pintracker.Node
	Store      Store
	NewSession func() Session
	// Build builds the shards of a pin, or waits for the holder that does, until it fails or is cancelled.
	Build       FetchFunc
	LoadIndex   func(ctx context.Context, layout string, progress func()) error
	NoteGarbage func()
	Rebuilder   Rebuilder
	Scratch     *scratch.Dir // see dag.Walk.Scratch
}

// Fetch gets what this peer must have of pin. For a sharded pin it reports the size of the entire content.
func (n *Node) Fetch(ctx context.Context, pin api.Pin, holders []peer.AddrInfo, progress func(blocks, bytes uint64),
	more func(context.Context) error) error {
	shards := pin.Sharding
	if shards.Complete() && n.copyRoot(ctx, pin.Cid.Cid) != nil && shards.Erasure != "" {
		_ = n.LoadIndex(ctx, shards.Layout, func() { progress(0, 0) }) // no other peer may know the stripe of the root
		if err := n.copyRoot(ctx, pin.Cid.Cid); pin.RootOnly() && api.ReasonOf(err) == api.ReasonIncomplete {
			return err
		}
	}
	switch {
	case pin.Stripe != nil:
		return n.fetchCoded(ctx, pin, holders, progress, more)
	case !pin.RootOnly():
		return n.Node.Fetch(ctx, pin, holders, progress, more)
	case !shards.Complete():
		return cmp.Or(n.Build(ctx, pin, holders, progress, more),
			error(api.Errorf(api.CodeInternal, "the build ended before the shards of %s were recorded; it is retried", pin.Cid)))
	case pin.MaxSize > 0 && shards.Bytes > uint64(pin.MaxSize):
		progress(shards.Blocks, shards.Bytes)
		return api.Errorf(api.CodeTooLarge, "fetch %s: pin exceeds its max-size of %s", pin.Cid, pin.MaxSize).Exceeding(api.LimitOfPin)
	}
	if err := n.Node.Fetch(ctx, pin.Stored(), holders, progress, more); err != nil {
		return err
	}
	if err := n.LoadIndex(ctx, shards.Layout, func() { progress(0, 0) }); err != nil {
		return fmt.Errorf("index the shards of %s: %w", pin.Cid, err)
	}
	progress(shards.Blocks, shards.Bytes)
	return nil
}

// copyRoot gets the root block from a shard, since a fetch would first wait for the pin's other holders. It
// leaves errors of the store to that fetch.
func (n *Node) copyRoot(ctx context.Context, root cid.Cid) error {
	if _, err := n.Store.LocalBlock(ctx, root); api.CodeOf(err) != api.CodeNotFound {
		return nil
	}
	for block, err := range n.NewSession()(ctx, []cid.Cid{root}) {
		if err != nil {
			return err
		}
		_ = n.Store.PutBlocks(writeowner.Join(ctx, writeowner.NoLease), []blocks.Block{block})
	}
	return nil
}

// Pin pins what this peer stores of pins.
func (n *Node) Pin(ctx context.Context, pins []api.Pin) error {
	if !slices.ContainsFunc(pins, api.Pin.RootOnly) {
		return n.Node.Pin(ctx, pins)
	}
	stored := make([]api.Pin, len(pins))
	for i, pin := range pins {
		stored[i] = pin.Stored()
	}
	defer n.NoteGarbage() // a root may have replaced a whole copy
	return n.Node.Pin(ctx, stored)
}

// Check checks what this peer stores of pin.
func (n *Node) Check(ctx context.Context, pin api.Pin, from uint64, pace func(context.Context, int, uint64) error) (cid.Cid, error) {
	return n.Node.Check(ctx, pin.Stored(), from, pace)
}

// Below visits the links in what this peer stores of roots.
func (n *Node) Below(ctx context.Context, roots iter.Seq2[api.Pin, error], visit func(root, below cid.Cid) bool) error {
	return n.Node.Below(ctx, func(yield func(api.Pin, error) bool) {
		roots(func(pin api.Pin, err error) bool { return yield(pin.Stored(), err) })
	}, visit)
}
