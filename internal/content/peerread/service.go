package peerread

import (
	"context"
	"sync"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/exchange"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// Members is the cluster as a source of blocks.
type Members struct {
	// NewSession starts a read of related blocks from the other members.
	NewSession func() contract.Reading
	// Damaged reports whether the local copy of a block is corrupt or lost. Every read stores such a
	// block, which repairs it.
	Damaged func(cid.Cid) bool
	// Check, if set, can reject a block that is read without being stored, which the store never sees.
	Check func(context.Context, blocks.Block) error
}

// Service returns a block service with the store and the exchange of inner that asks the members first.
func (m Members) Service(inner blockservice.BlockService, options ...blockservice.Option) blockservice.BlockService {
	return blockservice.New(store{inner.Blockstore(), m.Check}, membersFirst{inner.Exchange(), m}, options...)
}

type readKey struct{}

// WithoutStoring returns a context in which a Service gets the members' blocks from source and does
// not store them. Blocks that arrive over bitswap are stored as in any other context.
func WithoutStoring(ctx context.Context, source contract.Reading) context.Context {
	return context.WithValue(ctx, readKey{}, newRead(source, true))
}

// WithSession is like WithoutStoring, but all blocks are stored.
func WithSession(ctx context.Context, source contract.Reading) context.Context {
	return context.WithValue(ctx, readKey{}, newRead(source, false))
}

// Expect calls Reader.Expect for the read in ctx, if there is one.
func Expect(ctx context.Context, path string) {
	if r, ok := ctx.Value(readKey{}).(*read); ok {
		r.Expect(path)
	}
}

// transientBlock marks a block that is not to be stored. A block service passes each block that it
// fetches to Put and to NotifyNewBlocks.
type transientBlock struct{ blocks.Block }

// repairBlock replaces a damaged block in a read that stores nothing else. The read succeeds even if
// there is no space for it.
type repairBlock struct{ blocks.Block }

type store struct {
	blockstore.Blockstore
	check func(context.Context, blocks.Block) error
}

func (s store) Put(ctx context.Context, b blocks.Block) error {
	if _, skip := b.(transientBlock); !skip {
		err := s.Blockstore.Put(ctx, b)
		if _, repair := b.(repairBlock); !repair || api.CodeOf(err) != api.CodeNoSpace {
			return err
		}
	}
	if err := dag.CountRead(ctx, b); err != nil || s.check == nil {
		return err
	}
	return s.check(ctx, b)
}

// membersFirst is an exchange.SessionExchange.
type membersFirst struct {
	exchange.Interface // bitswap
	members            Members
}

func (e membersFirst) NotifyNewBlocks(ctx context.Context, stored ...blocks.Block) error {
	if len(stored) == 1 {
		if _, skip := stored[0].(transientBlock); skip {
			return nil
		}
	}
	return e.Interface.NotifyNewBlocks(ctx, stored...)
}

func (e membersFirst) GetBlock(ctx context.Context, id cid.Cid) (blocks.Block, error) {
	return e.fetcher(ctx, e.sessionless).GetBlock(ctx, id)
}

func (e membersFirst) GetBlocks(ctx context.Context, ids []cid.Cid) (<-chan blocks.Block, error) {
	return e.fetcher(ctx, e.sessionless).GetBlocks(ctx, ids)
}

func (e membersFirst) NewSession(ctx context.Context) exchange.Fetcher {
	bitswap, ok := e.Interface.(Bitswap)
	if !ok {
		return e.fetcher(ctx, e.sessionless)
	}
	return e.fetcher(ctx, sync.OnceValue(func() exchange.Fetcher { return NewBitswapSession(ctx, bitswap) }))
}

func (e membersFirst) sessionless() exchange.Fetcher { return e.Interface }

// fetcher continues the read in ctx, or starts one that stores its blocks.
func (e membersFirst) fetcher(ctx context.Context, bitswap func() exchange.Fetcher) fetcher {
	r, ok := ctx.Value(readKey{}).(*read)
	if !ok {
		r = newRead(e.members.NewSession(), false)
	}
	return fetcher{read: r, bitswap: bitswap, damaged: e.members.Damaged}
}
