package adder

import (
	"cmp"
	"context"
	"crypto/rand"
	"iter"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/replica/writeack"
	"github.com/holdfast-ipfs/holdfast/internal/shard/manifest"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writeowner"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// shardWriter fills one shard or stripe at a time, and pins each when it is full. It is not safe for concurrent use.
type shardWriter struct {
	adder   *Adder
	memory  *reservation
	layout  string
	options api.PinOptions // with replication factors

	open   *openShard  // nil between shards
	stripe *openStripe // takes its place if the options have a code
	pinned uint64      // shards
	bytes  uint64      // their size
	placed map[string]uint64
	failed []peer.ID // the destinations that the last shard lost
	lacks  int       // the most shards that a stripe was pinned without
}

// openShard is a shard whose blocks are being sent.
type openShard struct {
	*sink
	limit   uint64
	entries []manifest.Entry
	abort   func() // ends the streams and the protection from GC
}

// bytesPerShardEntry is the memory for a block in a manifest, with its encoding.
const bytesPerShardEntry = 256

func (a *Adder) newShardWriter(layout string, options api.PinOptions, memory *reservation) *shardWriter {
	return &shardWriter{adder: a, memory: memory, layout: layout, placed: map[string]uint64{}, options: api.PinOptions{
		Mode: api.ModeRecursive, ReplicationFactorMin: options.ReplicationFactorMin, ReplicationFactorMax: options.ReplicationFactorMax,
		Require: options.Require, Avoid: options.Avoid, SpreadBy: options.SpreadBy, Priority: options.Priority, ShardSize: options.ShardLimit(),
		Erasure: options.Erasure}}
}

// put adds a block, whose data must not be modified afterwards.
func (w *shardWriter) put(ctx context.Context, c cid.Cid, data []byte) error {
	if w.options.Erasure != "" {
		return w.putCoded(ctx, c, data)
	}
	if s := w.open; s != nil && (s.written+uint64(len(data)) > s.limit || len(s.entries) == manifest.MaxBlocks) {
		if err := w.seal(ctx); err != nil {
			return err
		}
	}
	if err := w.begin(ctx); err != nil {
		return err
	}
	if err := w.memory.acquire(bytesPerShardEntry); err != nil {
		return err
	}
	w.open.entries = append(w.open.entries, manifest.Entry{Hash: c.Hash(), Size: uint32(len(data))})
	return w.open.add(ctx, c, data)
}

// begin opens a shard unless one is open.
func (w *shardWriter) begin(ctx context.Context) error {
	if w.open != nil {
		return nil
	}
	placement, err := w.place(ctx)
	if err != nil {
		return err
	}
	if w.open, err = w.openOn(ctx, placement.Peers); err != nil {
		return err
	}
	w.open.limit, w.open.minimum = placement.Bytes, w.options.ReplicationFactorMin
	return w.open.check(ctx)
}

func (w *shardWriter) place(ctx context.Context) (ops.ShardPlacement, error) {
	request := ops.PlaceShardRequest{Options: w.options, Placed: w.placed, Failed: w.failed}
	placement, err := ops.PlaceShard.Call(caller.Self(ctx), w.adder.deps.Operations, request)
	if err != nil && w.bytes > 0 {
		err = api.Errorf(api.CodeOf(err), "cannot place a shard after %s were stored: %w", api.Bytes(w.bytes), err)
	}
	return placement, err
}

// openOn opens the streams of one shard.
func (w *shardWriter) openOn(ctx context.Context, peers []peer.ID) (*openShard, error) {
	ctx, release, err := w.adder.lease(ctx)
	if err != nil {
		return nil, api.Errorf(api.CodeOf(err), "protect a shard from garbage collection: %w", err)
	}
	s := w.adder.newSink(plan{params: api.AddParams{PinOptions: w.options}, wall: w.adder.deps.Wall}, w.memory)
	s.placed, s.plan.params.Erasure, s.owner = true, "", writeowner.From(ctx).ID
	for _, id := range peers {
		s.open(ctx, id)
	}
	return &openShard{sink: s, abort: func() {
		for _, t := range s.targets {
			t.cancel(nil)
		}
		s.close()
		release()
	}}, nil
}

// seal pins the open shard, and waits until it has as many copies as an add needs (INV-COPIES). Without an open
// shard it pins an empty one, so that content without stored blocks has a layout too.
func (w *shardWriter) seal(ctx context.Context) error {
	if w.options.Erasure != "" {
		return w.sealStripe(ctx)
	}
	if err := w.begin(ctx); err != nil {
		return err
	}
	defer w.close()
	s := w.open
	root, err := manifest.Manifest{Layout: w.layout, ID: rand.Text(), Blocks: s.entries}.Encode()
	if err == nil {
		err = s.add(ctx, root.Cid(), root.RawData())
	}
	if err != nil {
		return err
	}
	request := ops.PinShardRequest{Cid: api.NewCid(root.Cid()), Layout: w.layout, Options: w.options}
	request.Options.ShardSize = s.written
	if request.Holders, err = s.finish(ctx); err != nil {
		return err
	}
	ctx = caller.Self(ctx)
	pin, err := ops.PinShard.Call(ctx, w.adder.deps.Operations, request)
	if err != nil {
		return notPinned(err)
	}
	pin.ReplicationFactorMin = min(pin.ReplicationFactorMin, w.options.ReplicationFactorMin) // that of another claim is left to repair
	write := writeack.Write{Pin: pin, Stored: s.close(), Failed: s.failed(), Bytes: s.written}
	result, err := writeack.Await(ctx, w.adder.cluster.acks, write)
	if err != nil {
		return notPinned(err)
	}
	for _, id := range result.Allocations {
		w.placed[id.String()] += s.written
	}
	w.pinned, w.bytes, w.failed = w.pinned+1, w.bytes+s.written, s.failed()
	return nil
}

// notPinned describes the failure of a shard. Whatever became of that, the content is not pinned.
func notPinned(err error) error {
	return api.Errorf(api.CodeUnavailable, "cannot store a shard: %s", err.Error())
}

// close gives up the open shard or stripe, if there is one.
func (w *shardWriter) close() {
	if w.stripe != nil {
		w.stripe.abort()
		w.stripe = nil
	}
	if w.open != nil {
		w.open.abort()
		w.memory.release(len(w.open.entries) * bytesPerShardEntry)
		w.open = nil
	}
}

// StoreShards writes verified blocks into new shards of a pin's layout. The shards that are full stay even if it
// fails. It checks no quota, and is for the packages of this module.
func (a *Adder) StoreShards(ctx context.Context, pin api.Pin, source iter.Seq2[blocks.Block, error]) error {
	if err := a.checkSharding(); err != nil {
		return err
	}
	options := pin.PinOptions
	if options.ShardSize, options.Erasure = pin.Sharding.ShardSize, pin.Sharding.Erasure; pin.IsEverywhere() {
		options.ReplicationFactorMin, options.ReplicationFactorMax = 1, options.WantedCopies()
	}
	memory := &reservation{lease: a.budget.Lease(cmp.Or(pin.Namespace, api.DefaultNamespace))}
	defer memory.close()
	w := a.newShardWriter(pin.Sharding.Layout, options, memory)
	defer w.close()
	for block, err := range source {
		if err == nil {
			err = w.put(ctx, block.Cid(), block.RawData())
		}
		if err != nil {
			return err
		}
	}
	return w.seal(ctx)
}
