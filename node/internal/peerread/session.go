package peerread

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ipfs/boxo/exchange"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
)

var errStalled = errors.New("bitswap session stalled")

// restartingSession is a bitswap session that is replaced when its blocks stop arriving. Bitswap
// takes late replies for "don't have" and removes their sender from the session. If that was the
// last peer and no request was pending, the session never sends another request.
type restartingSession struct {
	ctx          context.Context
	bitswap      exchange.SessionExchange
	stallTimeout time.Duration

	mu      sync.Mutex
	current *session // nil before the first request
}

type session struct {
	exchange.Fetcher
	ctx   context.Context
	stall *time.Timer // started by the first block, so that a search for providers is not cancelled
}

func (s *session) stalled() bool { return errors.Is(context.Cause(s.ctx), errStalled) }

// open returns the current session, and starts one if there is none or it has stalled.
func (r *restartingSession) open() *session {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.current == nil || r.current.stalled() {
		ctx, cancel := context.WithCancelCause(r.ctx)
		stall := time.AfterFunc(r.stallTimeout, func() { cancel(errStalled) })
		stall.Stop()
		context.AfterFunc(ctx, func() { stall.Stop() })
		r.current = &session{Fetcher: r.bitswap.NewSession(ctx), ctx: ctx, stall: stall}
	}
	return r.current
}

// GetBlocks requests the blocks, and after each restart those that have not arrived.
func (r *restartingSession) GetBlocks(ctx context.Context, ids []cid.Cid) (<-chan blocks.Block, error) {
	missing, out := cid.NewSet(), make(chan blocks.Block)
	for _, id := range ids {
		missing.Add(id)
	}
	s := r.open()
	in, err := s.GetBlocks(ctx, ids)
	if err != nil {
		return nil, err
	}
	go func() {
		defer close(out)
		for err == nil {
			for b := range in {
				s.stall.Reset(r.stallTimeout)
				missing.Remove(b.Cid())
				select {
				case out <- b:
				case <-ctx.Done():
					return
				}
			}
			if missing.Len() == 0 || ctx.Err() != nil || !s.stalled() {
				return
			}
			s = r.open()
			in, err = s.GetBlocks(ctx, missing.Keys())
		}
	}()
	return out, nil
}
