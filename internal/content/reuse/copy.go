package reuse

import (
	"context"
	"iter"

	blocks "github.com/ipfs/go-block-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writeowner"
)

// maxCopies limits the calls of Copy that fetch at the same time. Each holds the blocks of one write.
const maxCopies = 8

// CopyRequest asks a destination of an add to take blocks from another, which has written them.
type CopyRequest struct {
	Lease writeowner.ID
	Cids  []api.Cid
	From  peer.ID `codec:",omitempty"`
}

// Fetch streams those of the blocks that a member has, unverified.
type Fetch func(context.Context, peer.ID, []api.Cid) iter.Seq2[api.Block, error]

// Source reads blocks from other members for Copy.
type Source struct {
	fetch Fetch
	slots chan struct{} // semaphore
}

// NewSource returns a Source that uses fetch.
func NewSource(fetch Fetch) *Source { return &Source{fetch, make(chan struct{}, maxCopies)} }

// Copy is Keep, but also fetches, verifies and writes the blocks that this peer lacks. It reports false for
// those that the other member lacks too, or that do not match their CIDs.
func (s Server) Copy(ctx context.Context, r CopyRequest) ([]bool, error) {
	if s.Source == nil {
		return nil, api.Errorf(api.CodeUnsupported, "the peer does not copy blocks from other members")
	}
	kept, err := s.Keep(ctx, r.Lease, r.Cids)
	if err != nil {
		return nil, err
	}
	var wanted []api.Cid
	places := map[api.Cid]int{}
	for i, c := range r.Cids {
		if !kept[i] {
			wanted, places[c] = append(wanted, c), i
		}
	}
	if len(wanted) == 0 {
		return kept, nil
	}
	select {
	case s.Source.slots <- struct{}{}:
		defer func() { <-s.Source.slots }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	ctx, batch := writeowner.Join(ctx, r.Lease), rewrite{node: s.Node}
	for fetched, err := range s.Source.fetch(ctx, r.From, wanted) {
		if err != nil {
			return nil, err
		}
		i, asked := places[fetched.Cid]
		if !asked || kept[i] {
			return nil, api.Errorf(api.CodeUnavailable, "peer %s sent block %s, which was not requested", r.From, fetched.Cid)
		}
		if sum, err := fetched.Cid.Prefix().Sum(fetched.Data); err != nil || !sum.Equals(fetched.Cid.Cid) {
			continue
		}
		block, err := blocks.NewBlockWithCid(fetched.Data, fetched.Cid.Cid)
		if err == nil {
			err = batch.put(ctx, block)
		}
		if err != nil {
			return nil, err
		}
		kept[i] = true
	}
	if err := batch.flush(ctx); err != nil {
		return nil, err
	}
	return kept, nil
}
