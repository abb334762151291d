package peerread

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/exchange"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/node/contract"
)

const testStallTimeout = 20 * time.Second

// stallingExchange has sessions that stall after perSession blocks.
type stallingExchange struct {
	*world
	perSession    int64
	opened, ended atomic.Int64
}

type stallingSession struct {
	*stallingExchange
	ctx  context.Context
	sent atomic.Int64
}

func (e *stallingExchange) NewSession(ctx context.Context) exchange.Fetcher {
	e.opened.Add(1)
	context.AfterFunc(ctx, func() { e.ended.Add(1) })
	return &stallingSession{stallingExchange: e, ctx: ctx}
}

func (s *stallingSession) GetBlocks(ctx context.Context, wanted []cid.Cid) (<-chan blocks.Block, error) {
	var served []cid.Cid
	for _, id := range wanted {
		if s.sent.Add(1) <= s.perSession {
			served = append(served, id)
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	context.AfterFunc(s.ctx, cancel)
	return s.world.GetBlocks(ctx, served)
}

// startRead returns a read, and nine blocks that only bitswap finds.
func (e *stallingExchange) startRead(ctx context.Context) (_ *blockservice.Session, ids []cid.Cid) {
	for i := range 9 {
		ids = append(ids, put(e.outside, fmt.Sprint(i)))
	}
	members := Members{NewSession: func() contract.Reading { return e.read }, StallTimeout: testStallTimeout}
	return blockservice.NewSession(ctx, members.Service(blockservice.New(e.service.Blockstore(), e))), ids
}

func TestStalledSessionIsRestarted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*testStallTimeout+time.Second)
		defer cancel()
		e := &stallingExchange{world: newWorld(), perSession: 4}
		session, ids := e.startRead(ctx)
		var got atomic.Int64
		var readers sync.WaitGroup
		for _, part := range [][]cid.Cid{ids[:1], ids[1:3], ids[3:]} {
			readers.Go(func() {
				for range session.GetBlocks(ctx, part) {
					got.Add(1)
				}
			})
		}
		readers.Wait()
		synctest.Wait()
		if got.Load() != 9 || e.opened.Load() != 3 || e.ended.Load() != 2 {
			t.Errorf("%d blocks from %d sessions, of which %d ended; want 9, 3 and 2", got.Load(), e.opened.Load(), e.ended.Load())
		}
	})
}

func TestSlowSessionIsKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := &stallingExchange{world: newWorld(), perSession: 9}
		session, ids := e.startRead(t.Context())
		for _, id := range ids {
			if _, err := session.GetBlock(t.Context(), id); err != nil || e.opened.Load() != 1 {
				t.Fatalf("%v, with %d sessions", err, e.opened.Load())
			}
			time.Sleep(testStallTimeout - time.Second)
		}
	})
}

// A restart would cancel the search for providers. The session's end also ends the request.
func TestSearchingSessionIsKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		e := &stallingExchange{world: newWorld()}
		session, ids := e.startRead(ctx)
		_, err := session.GetBlock(t.Context(), ids[0])
		if err == nil || !errors.Is(ctx.Err(), context.DeadlineExceeded) || e.opened.Load() != 1 {
			t.Errorf("%v, with %d sessions", err, e.opened.Load())
		}
	})
}
