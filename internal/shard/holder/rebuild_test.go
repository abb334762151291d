package holder

import (
	"context"
	"errors"
	"iter"
	"testing"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/shard/decode"
	"github.com/holdfast-ipfs/holdfast/internal/shard/stripe"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writeowner"
	"github.com/holdfast-ipfs/holdfast/pintracker"
)

// shardNode has limited space, and a peer that has the other shards.
type shardNode struct {
	pintracker.Node
	local, siblings map[string][]byte // by multihash
	room, leases    int
	owner           writeowner.Owner // of the last lease
}

func (n *shardNode) LocalBlock(_ context.Context, c cid.Cid) ([]byte, error) {
	if data := n.local[string(c.Hash())]; data != nil {
		return data, nil
	}
	return nil, api.ErrNotFound
}

func (n *shardNode) PutBlocks(ctx context.Context, batch []blocks.Block) error {
	if len(n.local)+len(batch) > n.room || n.leases == 0 || n.owner.ID == 0 || writeowner.From(ctx) != n.owner {
		return api.Errorf(api.CodeNoSpace, "no room, or no lease of its own")
	}
	for _, b := range batch {
		n.local[string(b.Cid().Hash())] = b.RawData()
	}
	return nil
}

func (n *shardNode) Has(_ context.Context, cids []cid.Cid) (has []bool, _ error) {
	for _, c := range cids {
		has = append(has, n.local[string(c.Hash())] != nil)
	}
	return has, nil
}

func (n *shardNode) Lease(ctx context.Context) (func(), error) {
	n.leases, n.owner = n.leases+1, writeowner.From(ctx)
	return func() { n.leases-- }, nil
}

func (*shardNode) Fetch(context.Context, api.Pin, []peer.AddrInfo, func(_, _ uint64), func(context.Context) error) error {
	return nil
}

func (*shardNode) Available() []peer.ID { return []peer.ID{"other"} }

func (n *shardNode) From(ctx context.Context, _ peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
	return func(yield func(blocks.Block, error) bool) {
		for _, c := range wanted {
			if b, _, err := n.Search(ctx, c, nil); err == nil && !yield(b, nil) {
				return
			}
		}
	}
}

func (n *shardNode) Search(_ context.Context, c cid.Cid, _ []peer.ID) (blocks.Block, peer.ID, error) {
	if n.siblings[string(c.Hash())] == nil {
		return nil, "", api.ErrNotFound
	}
	b, err := blocks.NewBlockWithCid(n.siblings[string(c.Hash())], c)
	return b, "other", err
}

func TestRebuildResumes(t *testing.T) {
	inner := &shardNode{local: map[string][]byte{}, siblings: map[string][]byte{}}
	encoder, err := stripe.NewEncoder("2+1", 1<<30, func(position int, c cid.Cid, data []byte) error {
		if position != 0 {
			inner.siblings[string(c.Hash())] = data
		}
		return nil
	})
	for i := range 40 {
		data := make([]byte, stripe.ParityBlock)
		data[i] = 1
		b := blocks.NewBlock(data)
		err = errors.Join(err, encoder.Add(b.Cid(), b.RawData()))
	}
	of, unfinished := encoder.Finish("layout", "id")
	if err = errors.Join(err, unfinished); err != nil {
		t.Fatal(err)
	}
	decoder := decode.New(decode.Deps{Self: "self", LocalBlock: inner.LocalBlock, Peers: func() decode.Peers { return inner },
		Pin: func(cid.Cid) (api.Pin, bool, error) { return api.Pin{Allocations: inner.Available()}, true, nil }})
	type outcome struct {
		full              bool
		workers, opened   int
		progress, charged uint64 // blocks
	}
	var got outcome
	n := Node{Node: inner, Rebuilder: Rebuilder{Store: inner,
		Open: func(ctx context.Context, s api.Stripe) (*decode.Stripe, error) {
			got.opened++
			return decoder.Open(ctx, s)
		},
		Charge: func(_ context.Context, _ api.Pin, received api.Amount, _ func()) error {
			got.charged += received.Blocks
			return nil
		}}}
	for attempt, want := range []outcome{{true, 1, 1, 16, 32}, {false, 1, 1, 20, 8}, {false, 0, 0, 20, 0}} {
		got, inner.room = outcome{}, inner.room+20
		err := n.Fetch(t.Context(), api.Pin{Cid: of.Shards[0], Stripe: &of}, nil,
			func(blocks, _ uint64) { got.progress = blocks }, func(context.Context) error { got.workers++; return nil })
		if got.full = api.CodeOf(err) == api.CodeNoSpace; got != want || got.full != (err != nil) || inner.leases != 0 {
			t.Errorf("attempt %d: %+v, %v; want %+v", attempt, got, err, want)
		}
	}
}
