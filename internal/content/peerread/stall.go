package peerread

import (
	"context"
	"time"

	"github.com/ipfs/boxo/exchange"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
)

// resumingSession is a bitswap session that recovers from a stall. Bitswap takes late replies for
// "don't have" and removes their sender from the session. If that was the last peer and no request
// was pending, the session sends no more requests.
//
// The session is not replaced, because it protects the connections to its providers.
type resumingSession struct {
	exchange.Fetcher
	sessionless  exchange.Fetcher
	stallTimeout time.Duration
}

// GetBlocks repeats the request once if no block arrives for stallTimeout.
func (s resumingSession) GetBlocks(ctx context.Context, ids []cid.Cid) (<-chan blocks.Block, error) {
	missing, out := cid.NewSet(), make(chan blocks.Block)
	for _, id := range ids {
		missing.Add(id)
	}
	in, err := s.Fetcher.GetBlocks(ctx, ids)
	if err != nil {
		return nil, err
	}
	go func() {
		defer close(out)
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		stall := time.NewTimer(s.stallTimeout)
		for stalled := stall.C; ; stall.Reset(s.stallTimeout) {
			select {
			case b, open := <-in:
				if !open {
					return
				}
				missing.Remove(b.Cid())
				select {
				case out <- b:
				case <-ctx.Done():
					return
				}
			case <-stalled:
				stalled = nil
				go s.repeat(ctx, missing.Keys())
			}
		}
	}()
	return out, nil
}

// repeat requests blocks outside the session and discards them. Bitswap also passes each reply to
// the session, which then adds its sender back.
func (s resumingSession) repeat(ctx context.Context, ids []cid.Cid) {
	if duplicates, err := s.sessionless.GetBlocks(ctx, ids); err == nil {
		for range duplicates {
		}
	}
}
