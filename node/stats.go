package node

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/node/internal/announce"
)

// counters are behind Stats.
type counters struct {
	fetchedBlocks, fetchedBytes                                               atomic.Uint64
	held                                                                      atomic.Int64 // bytes that came for fetches and are not written yet
	collections, collectionsFailed, collectionTime, removedBlocks, freedBytes atomic.Uint64
}

// fetch counts blocks that came from other nodes.
func (c *counters) fetch(batch []blocks.Block) {
	c.fetchedBlocks.Add(uint64(len(batch)))
	c.fetchedBytes.Add(uint64(sizeOf(batch)))
}

// sizeOf is how many bytes some blocks have together.
func sizeOf(batch []blocks.Block) (bytes int) {
	for _, b := range batch {
		bytes += len(b.RawData())
	}
	return bytes
}

// holding returns what counts the blocks of a session.
func (c *counters) holding() *holding { return &holding{all: &c.held} }

// holding is what one session has received and not written yet, in bytes. Stats tells the sum.
type holding struct {
	all *atomic.Int64
	own atomic.Int64
}

// add counts blocks that came, or, with less than 0, that are written.
func (h *holding) add(bytes int) {
	h.own.Add(int64(bytes))
	h.all.Add(int64(bytes))
}

// end forgets what is left, when nothing can come any more.
func (h *holding) end() { h.all.Add(-h.own.Swap(0)) }

// removed counts a block that was garbage.
func (c *counters) removed(size int) {
	c.removedBlocks.Add(1)
	c.freedBytes.Add(uint64(max(size, 0)))
}

// collected counts a collection of garbage.
func (c *counters) collected(took time.Duration, err error) {
	c.collections.Add(1)
	if err != nil {
		c.collectionsFailed.Add(1)
	}
	c.collectionTime.Add(uint64(took))
}

// Stats returns a picture of now, without disk access. What the repository is
// asked for is zero while it is not open.
func (n *Node) Stats() contract.Stats {
	c := &n.counters
	out := contract.Stats{FetchedCount: c.fetchedBlocks.Load(), FetchedBytes: c.fetchedBytes.Load(), FetchWaited: n.budget.Waited(), FetchHeld: c.held.Load(),
		Collections: c.collections.Load(), CollectionsFailed: c.collectionsFailed.Load(),
		CollectionTime: time.Duration(c.collectionTime.Load()), CollectedBlocks: c.removedBlocks.Load(), CollectedBytes: c.freedBytes.Load()}
	o := n.current()
	if o == nil {
		return out
	}
	out.Connected = o.core.PeerHost.Network().Peers()
	out.Verified, out.DamageFound, out.Damaged = o.damage.Counts()
	return out
}

// Announcing asks Kubo how far it is with announcing the roots of pins.
func (w *operations) Announcing(ctx context.Context) *contract.Announcing {
	if o := w.current(); o != nil {
		return announce.Of(ctx, o.core.Provider)
	}
	return nil
}

// announce tells the public network of new roots that Kubo says nothing of: it knows of no pins
// of some levels, and its pinner does not see new ones come. Where all blocks are announced, those
// that are new were when they were written.
func (o *opened) announce(pins []api.Pin, what Provide) error {
	var roots []multihash.Multihash
	for _, p := range pins {
		if announce.Allowed(p.Cid.Cid) && (p.Mode.MaxDepth() > 0 || what != ProvideAll) {
			roots = append(roots, p.Cid.Hash())
		}
	}
	if len(roots) == 0 {
		return nil
	}
	return o.core.Provider.StartProviding(false, roots...)
}

func init() { announce.Again(levelRoots) }

// levelRoots are the roots of pins of some levels, which Kubo does not find in its own pins.
func levelRoots(ctx context.Context, store ds.Datastore) (roots []cid.Cid, err error) {
	err = eachLent(ctx, store, func(c cid.Cid, mode api.PinMode) bool {
		if mode.MaxDepth() > 0 {
			roots = append(roots, c)
		}
		return true
	})
	return roots, errors.Join(err, ctx.Err()) // the records end with it, too
}

// Conditions lists what is wrong with the node now.
func (n *Node) Conditions() []api.Condition {
	o := n.current()
	if o == nil {
		return nil
	}
	out := append(o.damage.Conditions(time.Now()), n.config.Denied.Conditions()...)
	out = append(out, o.missingRoot.conditions()...)
	out = append(out, o.mounts.Conditions()...)
	if n.config.Public {
		out = append(out, n.public.conditions(o.core.PeerHost.Network().Peers(), n.peerSet())...)
	}
	return append(out, n.collector.Conditions()...)
}

// Damaged lists the blocks that were found damaged on this disk and have not
// been replaced or collected since, also in earlier runs; their CIDs are of the
// raw codec, as the store does not know another. Each counts as missing:
// Complete is false for a pin that needs one, and Fetch gets it anew. None
// while the node is not open.
func (n *Node) Damaged() []cid.Cid {
	o := n.current()
	if o == nil {
		return nil
	}
	return o.damage.List()
}

// DamageFound receives after Damaged has grown, and once after the node was
// opened on a repository with damaged blocks. It has room for one signal: who
// receives looks at Damaged, and checks its pins with Complete.
func (n *Node) DamageFound() <-chan struct{} { return n.damageFound }
