package index

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Pinset is this peer's copy of the pinset.
type Pinset interface {
	Get(cid.Cid) (api.Pin, bool, error)
	Shards(layout string) iter.Seq2[api.Pin, error]
	ShardedPins() iter.Seq2[api.Pin, error]
	ShardLayouts() iter.Seq2[string, error]
	Changed() <-chan struct{}
}

// Peers reads verified blocks from other members.
type Peers interface {
	// Available returns those that are not known to be down.
	Available() []peer.ID
	FromHolders(ctx context.Context, c cid.Cid, holders []peer.ID) (blocks.Block, error)
	// Find asks the holders first, and then the other members.
	Find(ctx context.Context, c cid.Cid, holders []peer.ID) (blocks.Block, error)
}

// Stripes reads from erasure-coded shards, some of which may be lost.
type Stripes interface {
	Manifest(ctx context.Context, of api.Stripe, position int) ([]byte, error)
	Block(ctx context.Context, c cid.Cid, shards []api.Cid, direct func(context.Context) (blocks.Block, error)) (blocks.Block, error)
}

// Deps are the dependencies of an Index. All are required.
type Deps struct {
	Self       peer.ID
	Pinset     Pinset
	Leased     func(layout string) (bool, error) // whether an add is writing it
	LocalBlock func(context.Context, cid.Cid) ([]byte, error)
	Serves     func(context.Context, cid.Cid) bool // whether this peer sends a block to other nodes from its own disk
	Peers      func() Peers
	Stripes    Stripes
	CodedOn    func(context.Context, peer.ID, []api.Cid) ([]api.Cid, error) // Coded of another peer
	FS         vfs.FS
	Dir        string
	Logger     *slog.Logger
}

// Index maps multihashes to shards. It is safe for concurrent use.
type Index struct {
	deps  Deps
	store atomic.Pointer[store] // nil until it is needed; written under mu
	wake  chan struct{}         // capacity 1
	roots codedRoots

	orphans map[string]bool // as of the last round; only Run uses it

	mu      sync.Mutex
	layouts map[string]*layoutState // those in store
	closed  bool
}

// layoutState is guarded by Index.mu.
type layoutState struct {
	loads    int  // calls of Load in progress
	complete bool // Run has loaded all shards
}

// New returns an index, without opening its database.
func New(deps Deps) *Index { return &Index{deps: deps, wake: make(chan struct{}, 1)} }

// Close closes the database.
func (x *Index) Close() error {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.closed = true
	if s := x.store.Load(); s != nil {
		s.save()
	}
	x.closeStore()
	return nil
}

func (x *Index) closeStore() {
	if s := x.store.Swap(nil); s != nil {
		s.close()
	}
	x.layouts = nil
}

func (x *Index) discard() error {
	x.closeStore()
	return x.deps.FS.RemoveAll(x.deps.Dir)
}

// open returns the database, and replaces one that has failed. x.mu must be held.
func (x *Index) open() (*store, error) {
	if x.closed {
		return nil, errClosed
	}
	err := x.tryOpen()
	if err != nil {
		x.deps.Logger.Warn("the shard index is unusable and is being rebuilt", "dir", x.deps.Dir, "err", err)
		if err = x.discard(); err == nil {
			err = x.tryOpen()
		}
		x.notify()
	}
	if err != nil {
		return nil, fmt.Errorf("cannot create the shard index; check the disk of %s: %w", x.deps.Dir, err)
	}
	return x.store.Load(), nil
}

func (x *Index) tryOpen() error {
	if s := x.store.Load(); s != nil {
		return s.fence.Err()
	}
	s, err := openStore(x.deps, x.notify)
	if err != nil {
		return err
	}
	x.store.Store(s)
	x.layouts = map[string]*layoutState{}
	stored, err := s.layouts()
	for _, layout := range stored {
		x.layouts[layout] = &layoutState{}
	}
	return err
}

func (x *Index) notify() {
	select {
	case x.wake <- struct{}{}:
	default:
	}
}

// SizeIn returns the size of a block if a loaded shard of the layout has it. It fails with code unavailable
// if Load has not been called for the layout, or must be called again.
func (x *Index) SizeIn(layout string, c cid.Cid) (size int, found bool, err error) {
	x.mu.Lock()
	s, known := x.store.Load(), x.layouts[layout] != nil
	x.mu.Unlock()
	if !known {
		return 0, false, errClosed
	}
	size, places, err := s.find(layout, c)
	return size, err == nil && len(places) > 0, err
}

// ShardsWith returns some loaded shards of a layout that have a block. Run deals with a failure.
func (x *Index) ShardsWith(layout string, c cid.Cid) (shards []api.Cid) {
	if s := x.store.Load(); s != nil {
		_, places, _ := s.find(layout, c)
		for _, p := range places {
			shards = append(shards, api.NewCid(p.shard))
		}
	}
	return shards
}

// find searches all layouts. Run deals with a failure.
func (x *Index) find(c cid.Cid) (int, []place) {
	if s := x.store.Load(); s != nil {
		if size, places, err := s.find("", c); err == nil {
			return size, places
		}
	}
	return 0, nil
}

// Size returns the size of a block if a loaded shard of any layout has it.
func (x *Index) Size(c cid.Cid) (size int, found bool) {
	size, places := x.find(c)
	return size, len(places) > 0
}

// Layouts returns loaded layouts that have a block.
func (x *Index) Layouts(c cid.Cid) (layouts []string) {
	_, places := x.find(c)
	for _, p := range places {
		layouts = append(layouts, p.layout)
	}
	return slices.Compact(layouts)
}

// Holders returns the current holders of loaded shards that have a block.
func (x *Index) Holders(c cid.Cid) []peer.ID {
	holders, _ := x.sources(c)
	return holders
}

// sources is like Holders, and also returns those of the shards that are erasure-coded.
func (x *Index) sources(c cid.Cid) (holders []peer.ID, coded []api.Cid) {
	_, places := x.find(c)
	for _, p := range places {
		shard, _, _ := x.deps.Pinset.Get(p.shard) // a missing shard has no holders
		if holders = append(holders, shard.Allocations...); shard.Stripe != nil {
			coded = append(coded, shard.Cid)
		}
	}
	slices.Sort(holders)
	return slices.Compact(holders), coded
}

// Block reads a verified block from the other holders of its shard, or decodes it.
func (x *Index) Block(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	holders, coded := x.sources(c)
	direct := func(ctx context.Context) (blocks.Block, error) { return x.deps.Peers().FromHolders(ctx, c, holders) }
	if len(coded) == 0 {
		return direct(ctx)
	}
	return x.deps.Stripes.Block(ctx, c, coded, direct)
}
