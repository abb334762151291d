package holder

import (
	"context"
	"fmt"
	"slices"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/shard/decode"
	"github.com/holdfast-ipfs/holdfast/internal/shard/manifest"
	"github.com/holdfast-ipfs/holdfast/internal/shard/stripe"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writeowner"
)

// lookupBatch is how many blocks are looked up at a time. More than that need one of the tracker's workers.
const lookupBatch = 256

// ShardStore is this peer's block store.
type ShardStore interface {
	Store
	Has(context.Context, []cid.Cid) ([]bool, error)
	Lease(context.Context) (release func(), err error)
}

// Rebuilder gets the blocks of erasure-coded shards. All fields are required.
type Rebuilder struct {
	Store ShardStore
	Open  func(context.Context, api.Stripe) (*decode.Stripe, error)
	// Charge applies the node's limits on fetches to what was received for a pin. It calls waiting while it waits.
	Charge func(ctx context.Context, pin api.Pin, received api.Amount, waiting func()) error
}

// fetchCoded stores what is missing of a coded shard. The node's fetch then finds every block, and takes over their protection.
func (n *Node) fetchCoded(ctx context.Context, pin api.Pin, holders []peer.AddrInfo, progress func(blocks, bytes uint64),
	more func(context.Context) error) error {
	r := rebuild{Rebuilder: n.Rebuilder, pin: pin, position: slices.Index(pin.Stripe.Shards, pin.Cid), progress: progress, more: more, release: func() {}}
	defer func() { r.release() }()
	if err := r.run(writeowner.With(ctx, "the rebuild of shard "+pin.Cid.String())); err != nil {
		return fmt.Errorf("rebuild shard %s: %w", pin.Cid, err)
	}
	return n.Node.Fetch(ctx, pin, holders, progress, r.more)
}

// rebuild is one fetch of a coded shard.
type rebuild struct {
	Rebuilder
	pin      api.Pin
	position int
	progress func(blocks, bytes uint64)
	more     func(context.Context) error // nil once it has been called

	local   api.Amount
	stripe  *decode.Stripe // nil until something is missing
	release func()
}

func (r *rebuild) run(ctx context.Context) error {
	m, err := r.localManifest(ctx)
	if api.CodeOf(err) == api.CodeNotFound {
		if err = r.storeMetadata(ctx); err == nil {
			m, err = r.localManifest(ctx)
		}
	}
	if err != nil {
		return err
	}
	missing, err := r.missing(ctx, m.Blocks)
	if err != nil || len(missing) == 0 {
		return err
	}
	if err := r.begin(ctx); err != nil {
		return err
	}
	return r.stripe.Rebuild(ctx, r.position, missing, decode.Sink{Active: r.report, Store: func(rebuilt []blocks.Block, received api.Amount) error {
		if err := r.Store.PutBlocks(ctx, rebuilt); err != nil {
			return err
		}
		for _, b := range rebuilt {
			r.count(len(b.RawData()))
		}
		r.report()
		return r.Charge(ctx, r.pin, received, r.report)
	}})
}

func (r *rebuild) count(size int) {
	r.local.Blocks, r.local.Bytes = r.local.Blocks+1, r.local.Bytes+uint64(size)
}

func (r *rebuild) report() { r.progress(r.local.Blocks, r.local.Bytes) }

func (r *rebuild) awaitWorker(ctx context.Context) error {
	more := r.more
	if r.more = nil; more == nil {
		return nil
	}
	return more(ctx)
}

// begin precedes the use of the network.
func (r *rebuild) begin(ctx context.Context) (err error) {
	if r.stripe != nil {
		return nil
	}
	if err := r.Charge(ctx, r.pin, api.Amount{}, r.report); err != nil {
		return err
	}
	if err := r.awaitWorker(ctx); err != nil {
		return err
	}
	if r.stripe, err = r.Open(ctx, *r.pin.Stripe); err != nil {
		return err
	}
	release, err := r.Store.Lease(ctx)
	if err == nil {
		r.release = release
	}
	return err
}

// localManifest fails with code not_found unless the head and all its manifests are local and intact.
func (r *rebuild) localManifest(ctx context.Context) (m manifest.Manifest, _ error) {
	data, err := r.Store.LocalBlock(ctx, r.pin.Cid.Cid)
	if err != nil {
		return m, err
	}
	head, err := stripe.DecodeHead(data)
	if err != nil {
		return m, err
	}
	for _, position := range slices.Backward(head.Keeps()) { // its own comes last
		if data, err = r.Store.LocalBlock(ctx, head.Manifests[position]); err != nil {
			return m, err
		}
	}
	return manifest.Decode(data)
}

func (r *rebuild) storeMetadata(ctx context.Context) error {
	if err := r.begin(ctx); err != nil {
		return err
	}
	metadata, err := r.stripe.Metadata(r.position)
	if err != nil {
		return err
	}
	return r.Store.PutBlocks(ctx, metadata)
}

// missing returns the indexes of the distinct entries that are not local, and counts the others.
func (r *rebuild) missing(ctx context.Context, entries []manifest.Entry) (missing []int, _ error) {
	if len(entries) > lookupBatch {
		if err := r.awaitWorker(ctx); err != nil {
			return nil, err
		}
	}
	seen := cid.NewSet()
	for first := 0; first < len(entries); first += lookupBatch {
		var cids []cid.Cid
		for _, entry := range entries[first:min(first+lookupBatch, len(entries))] {
			cids = append(cids, cid.NewCidV1(cid.Raw, entry.Hash))
		}
		has, err := r.Store.Has(ctx, cids)
		if err != nil {
			return nil, err
		}
		for i, c := range cids {
			switch {
			case !seen.Visit(c):
			case has[i]:
				r.count(int(entries[first+i].Size))
			default:
				missing = append(missing, first+i)
			}
		}
		r.report()
	}
	return missing, nil
}
