package mark

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"runtime"
	"runtime/metrics"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/holdfast-ipfs/holdfast/internal/testing/countfs"
	"github.com/holdfast-ipfs/holdfast/internal/testing/gendag"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// trees is a Store of balanced trees that takes no memory: a CID holds the range of the leaves below it.
type trees struct{ onRead func() }

func treeCid(first, leaves int) cid.Cid {
	hash := append(make([]byte, 0, 34), 0x12, 32)
	for _, word := range []uint64{rand.NewPCG(uint64(first), uint64(leaves)).Uint64(), 0, uint64(first), uint64(leaves)} {
		hash = binary.BigEndian.AppendUint64(hash, word)
	}
	return cid.NewCidV0(hash)
}

func leavesOf(c cid.Cid) (first, leaves int) {
	text := []byte(c.KeyString()[18:])
	return int(binary.BigEndian.Uint64(text)), int(binary.BigEndian.Uint64(text[8:]))
}

func (trees) IsLeaf(_ context.Context, c cid.Cid) bool {
	_, leaves := leavesOf(c)
	return leaves == 1
}

func (s trees) Read(_ context.Context, c cid.Cid) (blocks.Block, error) {
	s.onRead()
	first, leaves := leavesOf(c)
	span := 1
	for span*gendag.Fanout < leaves {
		span *= gendag.Fanout
	}
	data := make([]byte, 0, 38*(leaves/span+1))
	for at := 0; at < leaves; at += span {
		data = append(append(data, 0x12, 36, 0x0a, 34), treeCid(first+at, min(span, leaves-at)).KeyString()...)
	}
	return blocks.NewBlockWithCid(data, c)
}

func treeRoots(leaves, each int) Feed {
	return func(add func(Root) bool) error {
		for at := 0; at < leaves && add(Root{Cid: treeCid(at, each), Complete: true}); at += each {
		}
		return nil
	}
}

// With as many runs as 400 million blocks have, a mark is written three times, and the sweep reads it once.
func TestScaleMarkFiles(t *testing.T) {
	count, fs := gendag.Blocks(200_000), countfs.New(vfs.NewMem())
	m := resume(t, scratchOn(fs, count/500), trees{func() {}})
	if err := m.Run(t.Context(), treeRoots(count, count)); err != nil {
		t.Fatal(err)
	}
	var stored, written int64
	for _, r := range m.marked.runs {
		stored, written = stored+r.Bytes, written+r.Bytes*int64(r.Level+1)
	}
	type listed struct {
		key  string
		leaf int
	}
	var listing []listed
	for i := 0; i < 2*count; i += 10 {
		listing = append(listing, listed{blockrepo.Key(treeCid(i, 1)).String(), i})
	}
	slices.SortFunc(listing, func(a, b listed) int { return strings.Compare(a.key, b.key) })
	fs.Reset()
	for _, block := range listing {
		if keeps(t, m, treeCid(block.leaf, 1)) != (block.leaf < count) {
			t.Fatalf("leaf %d has the wrong mark", block.leaf)
		}
	}
	read := fs.Counts().BytesRead
	t.Logf("%d blocks: %d bytes of marks in %d runs, %d written, %d read by the sweep", count, stored, len(m.marked.runs), written, read)
	if stored > int64(9*count) || written > 4*stored || read > stored || len(m.marked.runs) > 3*mergeWidth {
		t.Error("the marks cost too much")
	}
}

// unpackedTrees has leaves of a given size that only a read tells from other blocks.
type unpackedTrees struct {
	trees
	leafBytes int
}

func (unpackedTrees) IsLeaf(context.Context, cid.Cid) bool { return false }

func (s unpackedTrees) Read(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	if s.trees.IsLeaf(ctx, c) {
		return blocks.NewBlockWithCid(protowire.AppendBytes([]byte{0x0a}, make([]byte, s.leafBytes)), c)
	}
	return s.trees.Read(ctx, c)
}

// Visits take memory. A large leaf needs one, because many blocks may link to it.
func TestVisitsOfTinyLeavesAreLimited(t *testing.T) {
	for size, want := range map[int]bool{16: false, 4096: true} {
		m := resume(t, scratchOn(vfs.NewMem(), 0), unpackedTrees{trees{func() {}}, size})
		m.tinyLeaves = maxTinyLeaves
		if err := m.Run(t.Context(), treeRoots(10, 10)); err != nil {
			t.Fatal(err)
		}
		leaf := treeCid(3, 1)
		if marked, visited := keeps(t, m, leaf), m.visited(Root{Cid: leaf}); !marked || visited != want {
			t.Errorf("a leaf of %d bytes: marked %t, visit kept %t", size, marked, visited)
		}
	}
}

// BenchmarkMemory marks SCALE_BLOCKS blocks, as pins of 40 and as one DAG, and reports the live heap at its
// peak and at the end, and the share of garbage that is kept. Run with -benchtime=1x.
func BenchmarkMemory(b *testing.B) {
	count := gendag.Blocks(10_000_000)
	for _, test := range []struct {
		name string
		each int
		free uint64
	}{{"pins", 40, 1 << 40}, {"dag", count, 1 << 40}, {"full-disk", 40, 0}} {
		b.Run(test.name, func(b *testing.B) {
			for b.Loop() {
				s := scratchOn(vfs.Default, 0)
				s.Dir, s.Free = b.TempDir(), func() uint64 { return test.free }
				runtime.GC()
				before := liveHeap()
				var reads, peak atomic.Int64
				m := resume(b, s, trees{func() {
					if reads.Add(1)%64 == 0 {
						peak.Store(max(peak.Load(), liveHeap()))
					}
				}})
				if err := m.Run(b.Context(), treeRoots(count, test.each)); err != nil {
					b.Fatal(err)
				}
				runtime.GC()
				b.ReportMetric(float64(peak.Load()-before)/(1<<20), "MiB-peak")
				b.ReportMetric(float64(liveHeap()-before)/(1<<20), "MiB-end")
				kept := 0
				for i := range 10_000 {
					if keeps(b, m, treeCid(2*count+i, 1)) {
						kept++
					}
				}
				b.ReportMetric(float64(kept)/100, "%-garbage-kept")
			}
		})
	}
}

func liveHeap() int64 {
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}
