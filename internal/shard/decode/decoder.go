package decode

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"
	"sync"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
)

const (
	cacheBytes = 32 << 20 // of stripes, and again of blocks
	stripeAge  = time.Minute
	blockAge   = 5 * time.Second
	// maxRebuilding limits the windows that all rebuilds read at a time.
	maxRebuilding = 4
)

// ErrParity means that intact shards of a stripe contradict one another.
var ErrParity = errors.New("the parity does not match the data")

// Peers reads verified blocks from the other members.
type Peers interface {
	// Available returns those that are not known to be down.
	Available() []peer.ID
	// From yields those of the blocks that a peer has. It fails if the peer stays silent.
	From(ctx context.Context, from peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error]
	// Search asks the holders first, and then the other members.
	Search(ctx context.Context, c cid.Cid, holders []peer.ID) (blocks.Block, peer.ID, error)
}

// Deps are the dependencies of a Decoder. All but Health are required.
type Deps struct {
	Self       peer.ID
	Pin        func(cid.Cid) (api.Pin, bool, error)
	LocalBlock func(context.Context, cid.Cid) ([]byte, error)
	Peers      func() Peers
	// Name returns how errors refer to a peer.
	Name func(peer.ID) string
	// Health orders the peers, and is told of those that keep a read waiting.
	Health *sickness.Table
}

// Decoder has what the reads of one peer share. It is safe for concurrent use.
type Decoder struct {
	deps       Deps
	latency    latency
	stripes    cache[api.Cid, *opening] // by first shard
	blocks     cache[blockKey, *arrival]
	requesting sync.Mutex // makes concurrent reads divide their common blocks into few requests
	rebuilding chan struct{}
}

// New returns a Decoder.
func New(deps Deps) *Decoder {
	deps.Health = cmp.Or(deps.Health, new(sickness.Table))
	d := &Decoder{deps: deps, rebuilding: make(chan struct{}, maxRebuilding)}
	d.stripes.maxAge, d.blocks.maxAge = stripeAge, blockAge
	return d
}

func (d *Decoder) avoids(id peer.ID) bool {
	return id != d.deps.Self && d.deps.Health.Avoids(id, sickness.Blocks)
}

// order is Table.Order, with this peer before all others.
func (d *Decoder) order(ids []peer.ID) [][]peer.ID {
	others := slices.DeleteFunc(slices.Clone(ids), func(id peer.ID) bool { return id == d.deps.Self })
	groups := d.deps.Health.Order(others)
	if len(others) < len(ids) {
		groups = slices.Insert(groups, 0, []peer.ID{d.deps.Self})
	}
	return groups
}

func (d *Decoder) holders(shard api.Cid) []peer.ID {
	pin, _, _ := d.deps.Pin(shard.Cid) // a missing shard has no holders
	return slices.Clone(pin.Allocations)
}

// from is Peers.From for any peer, including this one.
func (d *Decoder) from(ctx context.Context, id peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
	if id != d.deps.Self {
		return d.deps.Peers().From(ctx, id, wanted)
	}
	return func(yield func(blocks.Block, error) bool) {
		for _, c := range wanted {
			if data, err := d.deps.LocalBlock(ctx, c); err == nil && !yield(blocks.NewBlockWithCid(data, c)) {
				return
			}
		}
	}
}

// search reads a block from this peer, the holders or any other member.
func (d *Decoder) search(ctx context.Context, c cid.Cid, holders []peer.ID) ([]byte, peer.ID, error) {
	if data, err := d.deps.LocalBlock(ctx, c); err == nil {
		return data, d.deps.Self, nil
	}
	b, from, err := d.deps.Peers().Search(ctx, c, slices.DeleteFunc(holders, d.avoids))
	if err != nil {
		return nil, "", err
	}
	return b.RawData(), from, nil
}
