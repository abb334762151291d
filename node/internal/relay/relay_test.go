package relay

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
)

// slowSource takes a second per block.
type slowSource struct {
	data  []byte
	fails atomic.Bool
	reads atomic.Int64
}

func (s *slowSource) Size(cid.Cid) (int, bool) { return len(s.data), true }

func (s *slowSource) Block(_ context.Context, c cid.Cid) (blocks.Block, error) {
	s.reads.Add(1)
	if time.Sleep(time.Second); s.fails.Load() {
		return nil, errors.New("down")
	}
	return blocks.NewBlockWithCid(s.data, c)
}

func TestSlowAndFailingSource(t *testing.T) {
	for size, limit := range map[int]int64{100: maxReads, maxBlockSize: maxReadBytes / maxBlockSize} {
		synctest.Test(t, func(t *testing.T) {
			source := &slowSource{data: make([]byte, size)}
			source.fails.Store(true)
			r := New(source)
			var wanted sync.Map
			ask := func(c cid.Cid) {
				if _, is := wanted.Load(c); is && r.get(t.Context(), c, size) != nil {
					wanted.Delete(c)
				}
			}
			go r.Run(t.Context(), func(due []blocks.Block) {
				for _, b := range due {
					ask(b.Cid())
				}
			})
			synctest.Wait()
			began := time.Now()
			for i := range 200 {
				c := blocks.NewBlock([]byte(strconv.Itoa(i))).Cid()
				wanted.Store(c, true)
				ask(c)
				synctest.Wait()
			}
			if took, reads := time.Since(began), source.reads.Load(); took != maxWait || reads != limit {
				t.Errorf("size %d: bitswap waited %s, and %d reads began", size, took, reads)
			}
			time.Sleep(10 * time.Second)
			source.fails.Store(false)
			time.Sleep(time.Minute)
			for c := range wanted.Range {
				t.Errorf("size %d: %s was never delivered", size, c)
			}
			r.mu.Lock()
			defer r.mu.Unlock()
			if r.missed.arrived != nil || len(r.reads) > 0 || r.overdue != 0 || !r.room.TryAcquire(maxReadBytes) {
				t.Errorf("size %d: the idle relay holds memory", size)
			}
		})
	}
}
