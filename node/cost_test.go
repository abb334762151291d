package node

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"os"
	"runtime"
	"runtime/metrics"
	"strconv"
	"sync"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// leafBlock returns a default file chunk: dag-pb without links.
func leafBlock(b testing.TB, r *rand.Rand, size int) blocks.Block {
	b.Helper()
	data := append(binary.AppendUvarint([]byte{1<<3 | 2}, uint64(size)), make([]byte, size)...)
	for i := len(data) - 8; i > len(data)-size; i -= 512 {
		binary.LittleEndian.PutUint64(data[i:], r.Uint64())
	}
	c, err := cid.V1Builder{Codec: cid.DagProtobuf, MhType: rawBlock(b, nil).Cid().Prefix().MhType}.Sum(data)
	if err != nil {
		b.Fatal(err)
	}
	block, err := blocks.NewBlockWithCid(data, c)
	if err != nil {
		b.Fatal(err)
	}
	return block
}

// sizeFrom reads the size of a test from the environment.
func sizeFrom(name string, otherwise int) int {
	if n, err := strconv.Atoi(os.Getenv(name)); err == nil {
		return n
	}
	return otherwise
}

// BenchmarkCollect collects a quarter of many small files (GC_PINS, default 100,000) next to a
// large one (GC_BYTES, default 1 GiB), with a concurrent writer. It reports the writer's longest
// wait and the memory used by GC. Run with -benchtime=1x.
func BenchmarkCollect(b *testing.B) {
	pins, bytes := sizeFrom("GC_PINS", 100_000), sizeFrom("GC_BYTES", 1<<30)
	r := rand.New(rand.NewPCG(1, 2))
	ctx := context.Background()
	n := start(b, testConfig(b))
	for b.Loop() {
		b.StopTimer()
		var links []cid.Cid
		for range bytes >> 18 {
			leaf := leafBlock(b, r, 256<<10)
			links = append(links, leaf.Cid())
			if err := n.PutBlocks(ctx, []blocks.Block{leaf}); err != nil {
				b.Fatal(err)
			}
		}
		top := protobufBlock(b, links...)
		if err := n.PutBlocks(ctx, []blocks.Block{top}); err != nil {
			b.Fatal(err)
		}
		wanted := []api.Pin{dataPin(top.Cid())}
		var batch []blocks.Block
		for i := range pins {
			file := leafBlock(b, r, 1024)
			batch = append(batch, file)
			if i%4 > 0 {
				wanted = append(wanted, dataPin(file.Cid()))
			}
			if len(batch) == 1000 || i == pins-1 {
				if err := n.PutBlocks(ctx, batch); err != nil {
					b.Fatal(err)
				}
				batch = nil
			}
		}
		for len(wanted) > 0 {
			some := wanted[:min(len(wanted), 10_000)]
			if err := n.Pin(ctx, some); err != nil {
				b.Fatal(err)
			}
			wanted = wanted[len(some):]
		}
		runtime.GC()
		before := heapInUse()
		done, longest, peak := make(chan struct{}), time.Duration(0), before
		var writing sync.WaitGroup
		writing.Go(func() {
			for {
				select {
				case <-done:
					return
				case <-time.After(10 * time.Millisecond):
				}
				begun := time.Now()
				if err := n.PutBlocks(ctx, []blocks.Block{leafBlock(b, r, 100)}); err != nil {
					b.Error(err)
				}
				longest, peak = max(longest, time.Since(begun)), max(peak, heapInUse())
			}
		})
		removed := 0
		b.StartTimer()
		if err := n.GC(ctx, func(api.RepoGCKey) { removed++ }); err != nil {
			b.Fatal(err)
		}
		b.StopTimer()
		close(done)
		writing.Wait()
		b.ReportMetric(longest.Seconds(), "s-waited")
		b.ReportMetric(float64(removed), "removed")
		b.ReportMetric(float64(peak-before)/(1<<20), "MiB-held")
		b.StartTimer()
	}
}

// heapInUse returns the live heap size after Go's last garbage collection.
func heapInUse() uint64 {
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}
