package announce

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/ipfs/boxo/ipld/unixfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/shard/manifest"
	"github.com/holdfast-ipfs/holdfast/internal/shard/stripe"
	"github.com/holdfast-ipfs/holdfast/internal/storage/scratch"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

const (
	shardReadTimeout = 30 * time.Second
	// rememberedLeaves exceeds the links that fit in one block.
	rememberedLeaves = 64 << 10
)

// errShardsUnread ends the walk of a sharded pin that has missed some blocks.
var errShardsUnread = errors.New("some shards cannot be read now")

// Shards supplies the blocks of the sharded pins whose roots the node holds. The node relays them to other nodes.
type Shards interface {
	Size(cid.Cid) (size int, found bool)
	Block(context.Context, cid.Cid) (blocks.Block, error)
}

// Entities finds what Kubo's strategy pinned+entities announces: all blocks of a pin but those below the root of a
// UnixFS file. Unlike boxo's walker, it reads no block that is known to have no links.
type Entities struct {
	Scratch *scratch.Dir
	Shards  Shards             // may be nil
	Sharded func(cid.Cid) bool // whether a CID is the root of a sharded pin; may be nil

	queue entityQueue
}

// mayHaveEntities is false for an identity CID, which is how MFS is pinned. Kubo's strategy leaves MFS out too.
func mayHaveEntities(root cid.Cid) bool { return root.Type() != cid.Raw && Allowed(root) }

func (e *Entities) isSharded(root cid.Cid) bool {
	return e.Shards != nil && e.Sharded != nil && e.Sharded(root)
}

// OfPins lists the entities below the roots of Kubo's pins, once for each pin. A sharded pin that cannot be read,
// as is usual while the peer starts, is left to Run.
func (e *Entities) OfPins(store Store, pins func(context.Context) iter.Seq2[blockrepo.IndexedPin, error]) Source {
	return func(ctx context.Context) iter.Seq2[cid.Cid, error] {
		return func(yield func(cid.Cid, error) bool) {
			for pin, err := range pins(ctx) {
				if err != nil {
					yield(cid.Undef, err)
					return
				}
				for c, err := range e.below(ctx, store, pin.Cid, pin.Recursive) {
					if errors.Is(err, errShardsUnread) {
						e.queue.retryLater(pin.Cid)
					} else if !yield(c, err) {
						return
					}
				}
			}
		}
	}
}

// below lists the entities below a root that the node has pinned recursively, or else holds for a sharded pin.
func (e *Entities) below(ctx context.Context, store Store, root cid.Cid, recursive bool) iter.Seq2[cid.Cid, error] {
	return func(yield func(cid.Cid, error) bool) {
		if !mayHaveEntities(root) || !recursive && !e.isSharded(root) {
			return
		}
		r := entityReader{store: store, root: root, leaves: dag.Recent{Limit: rememberedLeaves}}
		if !recursive {
			r.shards = e.Shards
		}
		if yieldBelow(ctx, r.read, e.Scratch, root, yield) && r.missed {
			yield(cid.Undef, errShardsUnread)
		}
	}
}

// entityReader reads the blocks of one pin.
type entityReader struct {
	store  Store
	root   cid.Cid
	shards Shards     // nil unless the pin is sharded
	leaves dag.Recent // dag-pb blocks in shards that have no links, according to their parents
	missed bool       // a block of the shards
}

// read is a readFunc that does not follow the links of files.
func (r *entityReader) read(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	b, err := readStored(ctx, r.store, c)
	if r.shards != nil && blockrepo.IsMissing(err) {
		b, err = r.readShards(ctx, c)
	}
	if err != nil || b == nil || dag.IsLeaf(b) || c == r.root && isShard(b) {
		return nil, err
	}
	if c.Type() != cid.DagProtobuf {
		return b, nil
	}
	node := decodeNode(b.RawData())
	if content, err := unixfs.FSNodeFromBytes(node.Data()); err == nil {
		switch content.Type() {
		case unixfs.TFile, unixfs.TRaw, unixfs.TSymlink:
			return nil, nil
		}
	}
	for _, link := range node.Links() {
		if r.shards == nil || link.Cid.Type() != cid.DagProtobuf {
			continue
		}
		if size, found := r.shards.Size(link.Cid); found && uint64(size) == link.Size { // a link has the size of the entire DAG
			r.leaves.Visit(link.Cid)
		}
	}
	return b, nil
}

// readShards is a readFunc. The walk continues past a lost shard, but not after a timeout, which could recur for each block.
func (r *entityReader) readShards(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	if _, found := r.shards.Size(c); found {
		if c.Type() == cid.Raw || r.leaves.Has(c) {
			return nil, nil
		}
		ctx, cancel := context.WithTimeout(ctx, shardReadTimeout)
		defer cancel()
		b, err := r.shards.Block(ctx, c)
		if err == nil {
			return blocks.NewBlockWithCid(b.RawData(), c)
		}
		if ctx.Err() != nil {
			return nil, fmt.Errorf("%w: %v", errShardsUnread, err)
		}
	}
	r.missed = r.missed || !dag.IsEmpty(c)
	return nil, ds.ErrNotFound
}

// isShard reports whether b is the root of a shard. That links to chunks and parity as if they were files.
func isShard(b blocks.Block) bool {
	if b.Cid().Type() != cid.DagCBOR {
		return false
	}
	if _, err := stripe.DecodeHead(b.RawData()); err == nil {
		return true
	}
	_, err := manifest.Decode(b.RawData())
	return err == nil
}
