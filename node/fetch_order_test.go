package node

import (
	"context"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/nodeseam"
)

// writeRecorder sees each write of one fetch.
type writeRecorder struct {
	nodeseam.Bitswap
	position            map[cid.Cid]int
	next, jumps, writes int
}

func (r *writeRecorder) NotifyNewBlocks(ctx context.Context, written ...blocks.Block) error {
	r.writes++
	for _, b := range written {
		if at, is := r.position[b.Cid()]; is {
			if at != r.next {
				r.jumps++
			}
			r.next = at + 1
		}
	}
	return r.Bitswap.NotifyNewBlocks(ctx, written...)
}

// The small files of a directory are written in their order and in few batches, from any source.
func TestFetchWritesInOrder(t *testing.T) {
	source, r, position := start(t, testConfig(t)), rand.New(rand.NewPCG(1, 1)), map[cid.Cid]int{}
	files := make([]blocks.Block, 4000)
	for i := range files {
		files[i] = leafBlock(t, r, 4<<10)
		position[files[i].Cid()] = i
	}
	root := parent(t, files...)
	if err := source.PutBlocks(t.Context(), append(slices.Clone(files), root)); err != nil {
		t.Fatal(err)
	}
	for _, via := range []string{"member", "bitswap"} {
		t.Run(via, func(t *testing.T) {
			c := testConfig(t)
			if c.StallTimeout = time.Hour; via == "member" {
				c.Lend, _ = lending(source, -1)
			}
			n := start(t, c)
			seen := &writeRecorder{Bitswap: n.ops.open.bitswap, position: position}
			n.ops.open.bitswap = seen
			joinCluster(source, n)
			began := time.Now()
			if err := n.Fetch(testContext(t), dataPin(root.Cid()), []peer.AddrInfo{info(source)}, nil, nil); err != nil {
				t.Fatal(err)
			}
			timeouts := int(time.Since(began) / maxReorderDelay) // possible on a busy machine
			if t.Logf("%d jumps, %d writes", seen.jumps, seen.writes); seen.jumps > 10+timeouts*fetchWindow || seen.writes > 100 {
				t.Fail()
			}
		})
	}
}

// A block that does not arrive holds back later ones only for a limited time, and up to a limited amount.
func TestReorderBufferLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, random := newReorderBuffer(time.Second), rand.New(rand.NewPCG(1, 1))
		request := func(size int) blocks.Block {
			b := leafBlock(t, random, size)
			r.expect(b.Cid())
			return b
		}
		late, a, b, chunk := request(16), request(16), request(16), request(usualBlockSize)
		inner := parent(t, a)
		r.expect(inner.Cid())
		if got := r.add([]blocks.Block{b, chunk, inner, a}, false); !slices.Equal(got, []blocks.Block{chunk, inner}) {
			t.Errorf("written at once: %v", got)
		}
		began := time.Now()
		<-r.due()
		if got := r.add(nil, true); time.Since(began) != time.Second || !slices.Equal(got, []blocks.Block{a, b}) {
			t.Errorf("written after %s: %v", time.Since(began), got)
		}
		for _, size := range []int{16, 128 << 10} {
			for len(r.add([]blocks.Block{request(size)}, false)) == 0 {
				if r.held > maxReorderBlocks || r.bytes > maxReorderBytes {
					t.Fatalf("holds %d blocks of %d bytes", r.held, size)
				}
			}
		}
		if got := r.add([]blocks.Block{late}, false); len(got) != 1 || len(r.queue) > 0 || r.bytes != 0 || r.due() != nil {
			t.Errorf("the last block releases %d and leaves %+v", len(got), r)
		}
	})
}
