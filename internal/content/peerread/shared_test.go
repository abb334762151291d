package peerread

import (
	"context"
	"fmt"
	"iter"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

const perBlock = 10 * time.Millisecond

// slowMembers takes perBlock for each block, also to miss it.
type slowMembers struct {
	ids  []cid.Cid
	held map[cid.Cid]blocks.Block
	sent atomic.Int64
}

func newSlowMembers(count, size int) *slowMembers {
	m := &slowMembers{held: map[cid.Cid]blocks.Block{}}
	for i := range count {
		b := blocks.NewBlock(fmt.Appendf(nil, "%*d", size, i))
		m.ids, m.held[b.Cid()] = append(m.ids, b.Cid()), b
	}
	return m
}

func (m *slowMembers) read(ctx context.Context, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
	return func(yield func(blocks.Block, error) bool) {
		for _, id := range wanted {
			if !backoff.Sleep(ctx, perBlock) {
				yield(nil, ctx.Err())
				return
			}
			if m.held[id] == nil {
				yield(nil, api.ErrNotFound)
				return
			}
			if m.sent.Add(1); !yield(m.held[id], nil) {
				return
			}
		}
	}
}

func countBlocks(ctx context.Context, c *Cache, source contract.Reading, ids []cid.Cid) (count int) {
	for _, err := range CacheOf(c.Begin(ctx)).Wrap(source)(ctx, ids) {
		if err == nil {
			count++
		}
	}
	return count
}

// Whatever happens to the request that fetches, the others get their blocks soon.
func TestSharedFetchSurvivesItsRequest(t *testing.T) {
	for name, test := range map[string]struct {
		afterBlock func(ctx context.Context, cancel func()) (more bool)
		hangs      bool
		delay      time.Duration
		sent       int64
	}{
		"completes": {afterBlock: func(context.Context, func()) bool { return true }, sent: 10},
		"stops":     {afterBlock: func(context.Context, func()) bool { return false }, sent: 10},
		"cancelled": {afterBlock: func(_ context.Context, cancel func()) bool { cancel(); return true }, sent: 10},
		"stalls":    {afterBlock: func(ctx context.Context, _ func()) bool { <-ctx.Done(); return true }, delay: maxBusy, sent: 10},
		"hangs":     {hangs: true, delay: maxSilence, sent: 7 * 10},
	} {
		synctest.Test(t, func(t *testing.T) {
			m, c, began := newSlowMembers(10, 10), NewCache(1<<20), time.Now()
			first, cancel := context.WithCancel(t.Context())
			defer cancel()
			source := m.read
			if test.hangs {
				source = func(ctx context.Context, _ []cid.Cid) iter.Seq2[blocks.Block, error] {
					return func(func(blocks.Block, error) bool) { <-ctx.Done() }
				}
			}
			go CacheOf(c.Begin(first)).Wrap(source)(first, m.ids)(func(blocks.Block, error) bool { return test.afterBlock(first, cancel) })
			synctest.Wait()
			var others sync.WaitGroup
			for range 7 {
				others.Go(func() {
					if got := countBlocks(t.Context(), c, m.read, m.ids); got != len(m.ids) {
						t.Errorf("%s: %d blocks", name, got)
					}
				})
			}
			if others.Wait(); time.Since(began) > test.delay+10*perBlock || m.sent.Load() != test.sent {
				t.Errorf("%s: %d blocks were sent in %s", name, m.sent.Load(), time.Since(began))
			}
		})
	}
}

// Requests do not search for a missing block one after another, and it does not fail their other blocks.
func TestSharedFetchOfAMissingBlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, c, began := newSlowMembers(3, 10), NewCache(1<<20), time.Now()
		delete(m.held, m.ids[0])
		var readers sync.WaitGroup
		for _, ids := range [][]cid.Cid{m.ids[:2], {m.ids[1], m.ids[0], m.ids[2]}, m.ids, m.ids, m.ids, m.ids, m.ids, m.ids} {
			readers.Go(func() {
				reader := New(Options{NewSession: func() contract.Reading { return CacheOf(c.Begin(t.Context())).Wrap(m.read) }})
				for id, result := range reader.Read(t.Context(), ids) {
					if (api.CodeOf(result.Err) == api.CodeNotFound) != (id == m.ids[0]) || (result.Block == nil) != (id == m.ids[0]) {
						t.Errorf("%s: %v", id, result.Err)
					}
				}
			})
			synctest.Wait()
		}
		if readers.Wait(); time.Since(began) > 5*perBlock {
			t.Errorf("took %s", time.Since(began))
		}
	})
}

func TestRecentBlocksAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, c := newSlowMembers(200, 10_000), NewCache(1<<20)
		ctx, cancel := context.WithCancel(t.Context())
		if countBlocks(ctx, c, m.read, m.ids); len(c.shared.slots) != 0 {
			t.Errorf("%d blocks are kept for a single reader", len(c.shared.slots))
		}
		for _, end := range []func(){c.Clear, cancel} {
			if countBlocks(ctx, c, m.read, m.ids); c.shared.recentBytes == 0 || c.shared.recentBytes > 1<<20/4 {
				t.Errorf("%d bytes are kept", c.shared.recentBytes)
			}
			end()
			if synctest.Wait(); len(c.shared.slots) != 0 || c.shared.recentBytes != 0 {
				t.Errorf("%d blocks with %d bytes stay", len(c.shared.slots), c.shared.recentBytes)
			}
		}
		if len(c.shared.readers) != 0 {
			t.Error("requests are counted after their end")
		}
	})
}

// A request for the last block of another's long fetch would reach its own timeout first.
func TestSharedFetchIsNotAwaitedForLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, c, began := newSlowMembers(1500, 10), NewCache(1<<20), time.Now()
		var long sync.WaitGroup
		defer long.Wait()
		long.Go(func() { countBlocks(t.Context(), c, m.read, m.ids) })
		synctest.Wait()
		if got := countBlocks(t.Context(), c, m.read, m.ids[len(m.ids)-1:]); got != 1 || time.Since(began) > maxSilence+perBlock {
			t.Errorf("%d blocks after %s", got, time.Since(began))
		}
	})
}
