package peerread

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/ipfs/boxo/bitswap"
	"github.com/ipfs/boxo/bitswap/client"
	"github.com/ipfs/boxo/exchange"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
)

const (
	// minReplyTimeout is the least time after which bitswap takes a peer's silence for "don't have".
	minReplyTimeout = time.Second
	// sendDelay is ample time for a session to put a request on bitswap's want list, which involves no I/O.
	sendDelay = 100 * time.Millisecond
)

// ReplyTimeout keeps bitswap from dropping a peer that is working through a long request. Its own timeout is
// twice the latest latencies, down to 50 ms. It broadcasts the wants that time out, and never cancels
// those whose blocks arrive meanwhile.
func ReplyTimeout() bitswap.Option {
	config := client.DefaultDontHaveTimeoutConfig()
	config.MinTimeout = minReplyTimeout
	return bitswap.WithClientOption(client.WithDontHaveTimeoutConfig(config))
}

// Bitswap is the client of bitswap.
type Bitswap interface {
	exchange.SessionExchange
	GetWantlist() []cid.Cid
}

// NewBitswapSession returns a session that lasts until ctx ends, and whose GetBlocks survives the loss of its peers.
func NewBitswapSession(ctx context.Context, bitswap Bitswap) exchange.Fetcher {
	return &resumingSession{Fetcher: bitswap.NewSession(ctx), bitswap: bitswap}
}

// resumingSession sends the requests that bitswap's session does not. That session removes a peer that
// disconnects, or whose last 17 replies were late or "don't have". Once it has lost its last peer, it sends
// new wants to nobody.
//
// The session is not replaced, because it protects the connections to its providers.
type resumingSession struct {
	exchange.Fetcher
	bitswap  Bitswap
	received atomic.Uint64 // blocks of all requests
}

// GetBlocks checks once, when the session falls silent, that the request was sent.
func (s *resumingSession) GetBlocks(ctx context.Context, ids []cid.Cid) (<-chan blocks.Block, error) {
	missing, out := cid.NewSet(), make(chan blocks.Block)
	for _, id := range ids {
		missing.Add(id)
	}
	in, err := s.Fetcher.GetBlocks(ctx, ids)
	if err != nil {
		return nil, err
	}
	var check <-chan time.Time
	if s.received.Load() > 0 { // a session that has had no peer broadcasts its wants, and limits their number
		check = time.After(sendDelay)
	}
	go func() {
		defer close(out)
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		for seen := s.received.Load(); ; {
			select {
			case b, open := <-in:
				if !open {
					return
				}
				missing.Remove(b.Cid())
				s.received.Add(1)
				select {
				case out <- b:
				case <-ctx.Done():
					return
				}
			case <-check:
				if now := s.received.Load(); now != seen {
					seen, check = now, time.After(sendDelay)
				} else if unsent := s.unsent(missing); len(unsent) > 0 {
					go s.repeat(ctx, unsent)
				}
			}
		}
	}()
	return out, nil
}

// unsent removes from missing what bitswap has requested from any peer, and returns the rest.
func (s *resumingSession) unsent(missing *cid.Set) []cid.Cid {
	for _, id := range s.bitswap.GetWantlist() {
		missing.Remove(id)
	}
	return missing.Keys()
}

// repeat requests blocks outside the session and discards them. Bitswap also passes each reply to
// the session, which then adds its sender back.
func (s *resumingSession) repeat(ctx context.Context, ids []cid.Cid) {
	if duplicates, err := s.bitswap.GetBlocks(ctx, ids); err == nil {
		for range duplicates {
		}
	}
}
