package remote

import (
	"context"
	"fmt"
	"sync"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

const (
	// relayWindow is the number of blocks requested from other peers at a time. relayBytes is the
	// approximate size of one write to the node.
	relayWindow = 256
	relayBytes  = 8 << 20
)

// Fetch returns once the node has all blocks of a pin. The node has then also pinned it, because
// Kubo fetches by pinning. If the node reaches none of the holders, as with a cluster in a private
// network, the peer relays the blocks. The callback more may block to delay the fetch. It is called
// before anything is fetched, because Kubo cannot pause after the first block.
func (n *Node) Fetch(ctx context.Context, pin api.Pin, holders []peer.AddrInfo, progress func(blocks, bytes uint64),
	more func(context.Context) error) error {
	if progress == nil {
		progress = func(uint64, uint64) {}
	}
	if pin.MaxSize > 0 {
		return n.fetchLimited(ctx, pin, holders, progress, more)
	}
	return n.fetch(ctx, pin, holders, progress, more)
}

// fetchLimited is fetch for a pin with a MaxSize. It cancels the request when Kubo's progress
// exceeds the limit. A pin that the node already has is repaired regardless of its size.
func (n *Node) fetchLimited(ctx context.Context, pin api.Pin, holders []peer.AddrInfo, progress func(blocks, bytes uint64),
	more func(context.Context) error) error {
	ctx, done, err := n.begin(ctx, "fetch "+pin.Cid.String())
	if err != nil {
		return err
	}
	defer done()
	if _, pinned, err := n.rootFor(ctx, pin); err != nil {
		return withCause(ctx, err)
	} else if pinned {
		return n.fetch(ctx, pin, holders, progress, more)
	}
	tooLarge := error(api.Errorf(api.CodeTooLarge, "fetch %s: pin exceeds its max-size of %s", pin.Cid, pin.MaxSize).Exceeding(api.LimitOfPin))
	bounded, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	err = n.fetch(bounded, pin, holders, func(blocks, bytes uint64) {
		progress(blocks, bytes)
		if bytes > uint64(pin.MaxSize) {
			cancel(tooLarge)
		}
	}, more)
	if context.Cause(bounded) != tooLarge {
		return err
	}
	if err := n.undoFetch(ctx, pin); err != nil { // the pin may have completed before the cancellation
		return withCause(ctx, err)
	}
	return tooLarge
}

func (n *Node) fetch(ctx context.Context, pin api.Pin, holders []peer.AddrInfo, progress func(blocks, bytes uint64),
	more func(context.Context) error) error {
	c := pin.Cid.Cid
	if pin.Mode.MaxDepth() > 0 {
		return unsupported(contract.KeepLevels)
	}
	walk, err := dag.NewWalk(c, pin.Mode.MaxDepth())
	if err != nil {
		return err
	}
	ctx, done, err := n.begin(ctx, "fetch "+c.String())
	if err != nil {
		return err
	}
	defer done()
	if more != nil {
		if err := more(ctx); err != nil {
			return withCause(ctx, err)
		}
	}
	release, err := n.gate.Lease(ctx, "fetch "+c.String(), 0)
	if err != nil {
		return withCause(ctx, err)
	}
	defer release()
	defer n.temp.begin()()
	if err := n.pinFrom(ctx, pin, walk, holders, progress); err != nil {
		return fmt.Errorf("fetch %s: %w", c, withCause(ctx, err))
	}
	n.fetchedMu.Lock()
	defer n.fetchedMu.Unlock()
	n.fetched[pinKey(pin)] = true
	return nil
}

// pinFrom makes the node pin content that the holders, the origins or any member have.
func (n *Node) pinFrom(ctx context.Context, pin api.Pin, walk *dag.Walk, holders []peer.AddrInfo, progress func(blocks, bytes uint64)) error {
	var read contract.Reading
	if n.config.Elsewhere != nil {
		read = n.config.Elsewhere()
	}
	members, origins := n.peering.split(holders)
	var dials sync.WaitGroup
	defer dials.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	n.peering.askOrigins(ctx, origins, &dials)
	relayed, denied := false, false
	if read != nil && !n.peering.connectAny(ctx, members) {
		err := n.relay(ctx, walk, read, progress)
		relayed, denied = err == nil, api.CodeOf(err) == api.CodeNotFound
	}
	err := n.ensurePinned(ctx, pin, progress)
	if err != nil && read != nil && !relayed && api.CodeOf(err) == api.CodeUnavailable && ctx.Err() == nil {
		if walk, err = dag.NewWalk(pin.Cid.Cid, pin.Mode.MaxDepth()); err == nil {
			err = n.relay(ctx, walk, read, progress)
		}
		if err == nil {
			err = n.ensurePinned(ctx, pin, progress)
		}
	}
	if err != nil && read != nil && !denied && ctx.Err() != nil { // a member may have the blocks (INV-LINKED)
		err = withCause(ctx, err)
		return api.Errorf(api.CodeOf(err), "%w", err).Because(api.ReasonUnanswered)
	}
	return err
}

// relay copies the blocks of a pin that the node lacks from other peers to the node.
func (n *Node) relay(ctx context.Context, walk *dag.Walk, read contract.Reading, progress func(blocks, bytes uint64)) error {
	end := n.temp.beginAdd() // keep the written blocks until the pin exists
	defer end()
	for {
		var wanted []cid.Cid
		for len(wanted) < relayWindow {
			c, more := walk.Next()
			if !more {
				break
			}
			wanted = append(wanted, c)
		}
		if len(wanted) == 0 {
			return nil
		}
		missing, err := n.visitLocal(ctx, walk, wanted)
		if err != nil {
			return err
		}
		if err := n.copyBlocks(ctx, walk, missing, read); err != nil {
			return err
		}
		progress(walk.Progress())
	}
}

// visitLocal visits the wanted blocks that the node has, and returns the rest.
func (n *Node) visitLocal(ctx context.Context, walk *dag.Walk, wanted []cid.Cid) (missing []cid.Cid, err error) {
	sizes, err := n.sizes(ctx, wanted)
	if err != nil {
		return nil, err
	}
	for i, c := range wanted {
		switch {
		case sizes[i] < 0:
			missing = append(missing, c)
		case !walk.NeedsContent(c):
			walk.Leaf(c, sizes[i])
		default:
			block, err := n.loadBlock(ctx, c)
			if err != nil {
				return nil, err
			}
			if err := walk.Visit(block); err != nil {
				return nil, err
			}
		}
	}
	return missing, nil
}

// copyBlocks reads blocks from other peers and writes them to the node.
func (n *Node) copyBlocks(ctx context.Context, walk *dag.Walk, missing []cid.Cid, read contract.Reading) error {
	if len(missing) == 0 {
		return nil
	}
	var batch []blocks.Block
	size, received := 0, 0
	write := func() error {
		if err := n.PutBlocks(ctx, batch); err != nil {
			return err
		}
		for _, b := range batch {
			if err := walk.Visit(b); err != nil {
				return err
			}
		}
		batch, size = nil, 0
		return nil
	}
	for b, err := range read(ctx, missing) {
		if err != nil {
			return err
		}
		received++
		batch, size = append(batch, b), size+len(b.RawData())
		if size >= relayBytes {
			if err := write(); err != nil {
				return err
			}
		}
	}
	if received < len(missing) {
		had, _ := walk.Progress()
		return api.Errorf(api.CodeUnavailable, "other peers have only %d of the %d missing blocks", received, len(missing)).
			Because(api.ReasonOfSilence(had + uint64(received)))
	}
	return write()
}
