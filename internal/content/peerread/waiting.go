package peerread

import (
	"cmp"
	"context"
	"iter"

	"github.com/ipfs/boxo/exchange"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// Waiting returns a Reading that stores nothing, and waits for each block until the call's context ends. It
// asks the members first, unless newSession is nil. It calls network whenever they do not suffice.
func Waiting(newSession func() contract.Reading, network func() exchange.Fetcher) contract.Reading {
	members := func(context.Context, []cid.Cid) iter.Seq2[blocks.Block, error] {
		return func(func(blocks.Block, error) bool) {}
	}
	if newSession != nil {
		members = newSession()
	}
	f := fetcher{read: newRead(members, false), bitswap: network}
	return func(ctx context.Context, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
		return func(yield func(blocks.Block, error) bool) {
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			received, stopped := cid.NewSet(), false
			err := f.fetch(ctx, wanted, func(b blocks.Block) {
				received.Add(b.Cid())
				if stopped = !yield(b, nil); stopped {
					cancel()
				}
			})
			for _, c := range wanted {
				if !stopped && !received.Has(c) {
					yield(nil, api.Errorf(api.CodeUnavailable, "no connected peer sent block %s: %w", c, cmp.Or(context.Cause(ctx), err, context.Canceled)))
					return
				}
			}
		}
	}
}

// LocalFirst returns a Reading that yields each wanted block once, and passes on to rest those for which local returns nil.
func LocalFirst(local func(context.Context, cid.Cid) (blocks.Block, error), rest contract.Reading) contract.Reading {
	return func(ctx context.Context, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
		return func(yield func(blocks.Block, error) bool) {
			var missing []cid.Cid
			seen := cid.NewSet()
			for _, c := range wanted {
				if !seen.Visit(c) {
					continue
				}
				if b, err := local(ctx, c); b == nil && err == nil {
					missing = append(missing, c)
				} else if !yield(b, err) || err != nil {
					return
				}
			}
			if len(missing) > 0 {
				rest(ctx, missing)(yield)
			}
		}
	}
}
