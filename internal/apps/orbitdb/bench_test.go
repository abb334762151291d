package orbitdb

import (
	"context"
	"flag"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/orbitlog"
)

var benchEntries = flag.Int("entries", 100_000, "number of entries in the log of BenchmarkWalk")

// fileNode keeps its blocks in a file, so that the heap shows what a walk holds. It samples the heap
// after every tenth batch.
type fileNode struct {
	Node
	file    *os.File
	mu      sync.Mutex
	extents map[hash][2]int64 // offset and length
	end     int64
	reads   int
	batches int
	peak    uint64
}

func (n *fileNode) put(b blocks.Block) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if _, known := n.extents[hashOf(b.Cid())]; known {
		return nil
	}
	size, err := n.file.Write(b.RawData())
	n.extents[hashOf(b.Cid())], n.end = [2]int64{n.end, int64(size)}, n.end+int64(size)
	return err
}

func (n *fileNode) LocalBlock(_ context.Context, c cid.Cid) ([]byte, error) {
	n.mu.Lock()
	extent, known := n.extents[hashOf(c)]
	n.reads++
	n.mu.Unlock()
	if !known {
		return nil, api.ErrUnavailable
	}
	data := make([]byte, extent[1])
	_, err := n.file.ReadAt(data, extent[0])
	return data, err
}

func (n *fileNode) PutBlocks(_ context.Context, batch []blocks.Block) error {
	if n.batches++; n.batches%10 == 1 {
		n.peak = max(n.peak, liveHeap())
	}
	for _, b := range batch {
		if err := n.put(b); err != nil {
			return err
		}
	}
	return nil
}

func liveHeap() uint64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return stats.HeapAlloc
}

// BenchmarkWalk indexes a log with 1 KiB values, and then adds ten entries. It reports the live heap
// of the walk beside the size of the log, and the cost of the update. Run it with -benchtime 1x.
func BenchmarkWalk(b *testing.B) {
	file, err := os.Create(filepath.Join(b.TempDir(), "blocks"))
	if err != nil {
		b.Fatal(err)
	}
	defer file.Close()
	n := &fileNode{file: file, extents: make(map[hash][2]int64, 2**benchEntries)}
	log := orbitlog.Store(func(block blocks.Block) {
		if err := n.put(block); err != nil {
			b.Fatal(err)
		}
	}).Database("large", "keyvalue", ann.ID)
	for i := range *benchEntries {
		log.Put(ann, i, strings.Repeat("v", 1024))
	}
	head := log.Heads[0]
	later := log.Fill(ann, 10)
	build := func(base index, head string) index {
		x, err := newBuilder(&store{node: n}, base, unlimited).build(b.Context(), mustHash(log.Address), []hash{mustHash(head)}, nil)
		if err != nil {
			b.Fatal(err)
		}
		return x
	}
	var x index
	before := liveHeap()
	for b.Loop() {
		x = build(index{}, head)
	}
	b.ReportMetric(float64(x.Log.Count)*float64(b.N)/b.Elapsed().Seconds(), "entries/s")
	b.ReportMetric(float64(x.size)/(1<<20), "log-MiB")
	b.ReportMetric(float64(n.peak-min(before, n.peak))/(1<<20), "heap-MiB")
	start, reads, end := time.Now(), n.reads, n.end
	n.batches = 1 // no sample
	build(x, later)
	b.ReportMetric(time.Since(start).Seconds()*1000, "update-ms")
	b.ReportMetric(float64(n.reads-reads), "update-reads")
	b.ReportMetric(float64(n.end-end)/1024, "update-index-KiB")
}
