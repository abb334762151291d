package proving

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/optional"
	"github.com/holdfast-ipfs/holdfast/internal/shard/siblings"
	"github.com/holdfast-ipfs/holdfast/internal/shard/stripe"
)

// errWithheld means that every holder of a coded shard answered, and none sent a block of it.
var errWithheld = errors.New("no holder of the shard sends it")

// challengedFor returns the pin that a holder of pin challenges. A coded shard has no second holder, so the
// holders of a stripe challenge one another.
func (p *Prover) challengedFor(pin api.Pin) api.Pin {
	if others := siblings.Of(p.deps.State, pin); len(others) > 0 {
		return others[rand.IntN(len(others))]
	}
	return pin
}

// manifestOf returns the manifest of a coded shard, or no CID if its head cannot be read. Most paths from the head
// end at the manifests of siblings, and would prove none of the shard's data.
func (p *Prover) manifestOf(ctx context.Context, pin api.Pin) api.Cid {
	data, err := p.shardBlock(ctx, pin, pin.Cid.Cid)
	if err != nil {
		return api.Cid{}
	}
	head, err := stripe.DecodeHead(data)
	if err != nil {
		return api.Cid{}
	}
	return api.NewCid(head.Manifests[head.Position])
}

// shardBlock reads a block of a coded shard from its holders, and does not store it.
func (p *Prover) shardBlock(ctx context.Context, pin api.Pin, c cid.Cid) ([]byte, error) {
	remote, lends := p.deps.Remote.(optional.Lender)
	if !lends {
		return p.deps.Node.Block(ctx, c)
	}
	var failure error
	for _, holder := range pin.Allocations {
		data, err := p.blockAt(ctx, remote, holder, c)
		if err == nil {
			return data, nil
		}
		if api.CodeOf(err) != api.CodeNotFound {
			failure = err
		}
	}
	return nil, cmp.Or[error](failure, api.Errorf(api.CodeNotFound, "block %s: %w", c, errWithheld))
}

// blockAt reads a block from one peer's store. It fails with not_found if the block is missing or corrupt.
func (p *Prover) blockAt(ctx context.Context, remote optional.Lender, holder peer.ID, c cid.Cid) (data []byte, err error) {
	if holder == p.deps.Self {
		return p.deps.Node.LocalBlock(ctx, c)
	}
	ctx, cancel := context.WithTimeout(ctx, p.deps.Timeout)
	defer cancel()
	err = p.deps.Peers.Ask(ctx, holder, func() error {
		for block, err := range remote.Blocks(ctx, holder, []api.Cid{api.NewCid(c)}) {
			if err != nil {
				return err
			}
			data = slices.Clone(block.Data)
		}
		return ctx.Err()
	})
	if err != nil {
		return nil, err
	}
	if sum, err := c.Prefix().Sum(data); err != nil || !sum.Equals(c) {
		return nil, api.ErrNotFound
	}
	return data, nil
}

// judgeWithheld fails the holders that claim a coded shard although none of them sends a sampled block. No other
// peer has that block, so waiting for one to compare with would never expose them.
func (p *Prover) judgeWithheld(ctx context.Context, pin api.Pin, answers []api.PeerProof, result []outcome, why error) {
	for i := range answers {
		one := &answers[i]
		if len(one.Statement) > 0 {
			result[i], one.Statement, one.Error = failed, nil, why.Error()
			_ = p.requestRepair(ctx, one.Peer, pin.Cid) // the next challenge asks again
		}
		p.failed.record(one.Peer, pin.Cid, result[i], one.Error)
	}
}
