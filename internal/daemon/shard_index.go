package daemon

import (
	"cmp"
	"context"
	"path/filepath"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/shard/index"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/node"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/pintracker"
	"github.com/holdfast-ipfs/holdfast/state"
)

// openShardIndex must precede the node, which relays through the index.
func (d *Daemon) openShardIndex(g *worker.Group) {
	d.decoder = d.newDecoder()
	d.shardIndex = index.New(index.Deps{
		Self:       d.ID(),
		Pinset:     d.state,
		Leased:     d.isLeased,
		LocalBlock: func(ctx context.Context, c cid.Cid) ([]byte, error) { return d.node.LocalBlock(ctx, c) },
		Serves:     d.servesBlock,
		Peers:      func() index.Peers { return d.blockSources() },
		Stripes:    d.decoder,
		CodedOn: func(ctx context.Context, id peer.ID, wanted []api.Cid) ([]api.Cid, error) {
			ctx, stop := d.health.Peers.Watch(ctx, id)
			defer stop()
			return d.remote.CodedShards(ctx, id, wanted)
		},
		FS:     d.seams.FS,
		Dir:    filepath.Join(d.opts.Dir, "shard-index"),
		Logger: d.loggerFor("shard-index"),
	})
	g.AtStop("shard index", d.shardIndex.Close)
}

// indexedTracker lets storage proofs find and read the blocks in shards.
type indexedTracker struct {
	*pintracker.Tracker
	index   *index.Index
	members func() contract.Reading
}

func (t indexedTracker) ShardsWith(layout string, c cid.Cid) []api.Cid {
	return t.index.ShardsWith(layout, c)
}

func (t indexedTracker) FromMembers(ctx context.Context, c cid.Cid) ([]byte, error) {
	for block, err := range t.members()(ctx, []cid.Cid{c}) {
		if err == nil {
			return block.RawData(), nil
		}
	}
	return nil, cmp.Or[error](ctx.Err(), api.Errorf(api.CodeNotFound, "no reachable peer has block %s; see 'cluster-ctl status'", c))
}

// servesBlock reports whether the embedded node has a block. An external node relays nothing.
func (d *Daemon) servesBlock(ctx context.Context, c cid.Cid) bool {
	embedded, is := d.node.(*node.Node)
	if !is {
		return false
	}
	has, err := embedded.Has(ctx, []cid.Cid{c})
	return err == nil && has[0]
}

func (d *Daemon) isLeased(layout string) (bool, error) {
	lease, err := d.state.Record(state.RecordKey{Kind: state.ShardLeaseKind, Name: layout})
	return lease.Revision != 0, err
}

// holdersOfBlock returns the peers that are known to have a block. Without any, all peers are asked.
func (d *Daemon) holdersOfBlock(c api.Cid) []peer.ID {
	if pin, found, _ := d.state.Get(c.Cid); found {
		return pin.Allocations
	}
	return d.shardIndex.Holders(c.Cid)
}

func (d *Daemon) isShardedRoot(c cid.Cid) bool {
	pin, _, _ := d.state.Get(c) // a missing pin is not sharded
	return pin.RootOnly()
}

// shardedRootsAbove returns those of this peer's sharded pins that contain a block.
func (d *Daemon) shardedRootsAbove(c cid.Cid) (roots []cid.Cid) {
	for _, layout := range d.shardIndex.Layouts(c) {
		if pin, found, _ := d.state.PinOfLayout(layout); found { // the result is only a hint
			roots = append(roots, pin.Cid.Cid)
		}
	}
	return roots
}
