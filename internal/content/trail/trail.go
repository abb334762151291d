package trail

import (
	"context"
	"iter"
	"slices"
	"strings"
	"sync"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/spaolacci/murmur3"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// Trail is one request's progress along its path. The zero value has no path. It is safe for concurrent use.
type Trail struct {
	mu    sync.Mutex
	at    position       // of the next block that the request will read
	ahead []blocks.Block // verified, and not yet read
}

type trailKey struct{}

// Expect sets the path, such as /ipfs/CID/a/b or CID/a/b. It ignores any other text.
func (t *Trail) Expect(path string) {
	root, below, _ := strings.Cut(strings.TrimPrefix(path, "/ipfs/"), "/")
	if below == "" {
		return
	}
	block, err := cid.Decode(root)
	if err != nil {
		return
	}
	at := position{block: block}
	for name := range strings.FieldsFuncSeq(below, func(r rune) bool { return r == '/' }) {
		at.names = append(at.names, murmur3.Sum64([]byte(name)))
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.at = at
}

// Read calls source, and follows the path through the blocks that it yields. If the wanted block is on the path,
// source gets the trail in its context.
func (t *Trail) Read(ctx context.Context, source contract.Reading, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
	if len(wanted) != 1 || t.positionAt(wanted[0]).block != wanted[0] && t.received(wanted[0]) == nil {
		return source(ctx, wanted)
	}
	return func(yield func(blocks.Block, error) bool) {
		source(context.WithValue(ctx, trailKey{}, t), wanted)(func(b blocks.Block, err error) bool {
			if err == nil {
				t.pass(b)
			}
			return yield(b, err)
		})
	}
}

func (t *Trail) pass(b blocks.Block) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.at.block == b.Cid() {
		t.at = t.at.next(b.RawData())
	}
	t.ahead = slices.DeleteFunc(t.ahead, func(ahead blocks.Block) bool { return ahead.Cid() == b.Cid() })
}

// positionAt returns the zero value unless the trail is at the block.
func (t *Trail) positionAt(id cid.Cid) position {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.at.block != id {
		return position{}
	}
	return t.at
}

func (t *Trail) received(id cid.Cid) blocks.Block {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, b := range t.ahead {
		if b.Cid() == id {
			return b
		}
	}
	return nil
}

// Ahead returns the verified blocks that the request in ctx has received and not yet read.
func Ahead(ctx context.Context) []blocks.Block {
	t, ok := ctx.Value(trailKey{}).(*Trail)
	if !ok {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.ahead)
}

// UnlessReceived returns a Reading that does not ask members for a block that has come with an earlier one.
func UnlessReceived(members contract.Reading) contract.Reading {
	return func(ctx context.Context, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
		if t, ok := ctx.Value(trailKey{}).(*Trail); ok && len(wanted) == 1 {
			if b := t.received(wanted[0]); b != nil {
				return func(yield func(blocks.Block, error) bool) { yield(b, nil) }
			}
		}
		return members(ctx, wanted)
	}
}

// Fetch yields those of the requested blocks that a peer has, unverified.
type Fetch = func(context.Context, peer.ID, []api.Cid) iter.Seq2[api.Block, error]

// WithQueries returns a Fetch that also asks for the rest of the path in its context. It yields only the wanted block.
func WithQueries(fetch Fetch) Fetch {
	return func(ctx context.Context, from peer.ID, wanted []api.Cid) iter.Seq2[api.Block, error] {
		var at position
		t, ok := ctx.Value(trailKey{}).(*Trail)
		if ok && len(wanted) == 1 {
			at = t.positionAt(wanted[0].Cid)
		}
		if len(at.names) == 0 {
			return fetch(ctx, from, wanted)
		}
		return func(yield func(api.Block, error) bool) {
			query := at.query()
			path, rejected, err := receive(at, query, fetch(ctx, from, []api.Cid{wanted[0], query}))
			switch {
			case len(path) > 0:
				t.keep(path[1:])
				yield(api.Block{Cid: wanted[0], Data: path[0].RawData()}, nil)
			case rejected: // an earlier release verifies a block, and so finds its corruption, only if it is requested alone
				fetch(ctx, from, wanted)(yield)
			case err != nil:
				yield(api.Block{}, err)
			}
		}
	}
}

func (t *Trail) keep(ahead []blocks.Block) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(ahead) > 0 {
		t.ahead = slices.Clone(ahead)
	}
}

// receive returns the blocks of a response up to the first that is rejected: it is not the next on the path, does not
// match its CID, or exceeds the limits.
func receive(at position, query api.Cid, response iter.Seq2[api.Block, error]) (path []blocks.Block, rejected bool, _ error) {
	room := maxBytes
	for sent, err := range response {
		if err != nil || sent.Cid == query { // an external node has every inline block
			return path, false, err
		}
		if len(path) > 0 {
			room -= len(sent.Data)
		}
		if !at.block.Defined() || sent.Cid.Cid != at.block || room < 0 || len(path) > maxBlocks {
			return path, true, nil
		}
		if sum, err := at.block.Prefix().Sum(sent.Data); err != nil || sum != at.block {
			return path, true, nil
		}
		b, err := blocks.NewBlockWithCid(sent.Data, at.block)
		if err != nil {
			return path, false, err
		}
		path, at = append(path, b), at.next(sent.Data)
	}
	return path, false, nil
}
