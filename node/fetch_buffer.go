package node

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// usualBlockSize is the default chunk size of importers.
	usualBlockSize = 256 << 10
	// minSessionBytes lets a session receive one of the largest blocks while it writes another.
	minSessionBytes = 4 << 20
	// smallBlockSize is the size up to which a session's only block needs no room.
	smallBlockSize = 64 << 10
	// overdraft is the multiple of the budget at which even a session within its part gets no room.
	overdraft = 2
)

// fetchBuffer limits the blocks that all fetches have received and not yet written. Bitswap cannot be
// paused, and a block's size is unknown until it arrives. So each session requests only as many blocks as
// should fit in its part of the budget, and cancels a request whose blocks turn out not to fit.
type fetchBuffer struct {
	budget   int64 // bytes
	held     atomic.Int64
	sessions atomic.Int64
}

// open starts a session, which must be closed.
func (b *fetchBuffer) open() *bufferGauge {
	b.sessions.Add(1)
	return &bufferGauge{all: b}
}

// awaitRoom waits until a new session could receive a block.
func (b *fetchBuffer) awaitRoom(ctx context.Context) {
	for b.held.Load() > overdraft*b.budget && backoff.Sleep(ctx, 20*time.Millisecond) {
	}
}

// full reports whether the budget is used up.
func (b *fetchBuffer) full() bool { return b.held.Load() > b.budget }

// bufferGauge counts the bytes that one session has received and not yet written.
type bufferGauge struct {
	all *fetchBuffer
	own atomic.Int64
}

// part returns the bytes of the budget that are meant for this session.
func (g *bufferGauge) part() int64 { return max(g.all.budget/g.all.sessions.Load(), minSessionBytes) }

// window returns how many blocks of a size the session may have requested at once, beside the bytes that it holds back.
func (g *bufferGauge) window(blockSize, heldBack int) int {
	return int(min(max((g.part()-int64(heldBack))/int64(max(blockSize, 1)), 1), fetchWindow))
}

// admit counts a received block if there is room for it.
func (g *bufferGauge) admit(size int) bool {
	own, held := g.own.Load(), g.all.held.Load()
	if held > g.all.budget && own > g.part() || held > overdraft*g.all.budget && own+int64(size) > smallBlockSize {
		return false
	}
	g.add(size)
	return true
}

// add counts received bytes, or written bytes if the argument is negative.
func (g *bufferGauge) add(bytes int) {
	g.own.Add(int64(bytes))
	g.all.held.Add(int64(bytes))
}

// close ends the session. Call it once no more blocks can arrive.
func (g *bufferGauge) close() {
	g.all.held.Add(-g.own.Swap(0))
	g.all.sessions.Add(-1)
}
