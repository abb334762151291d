package dag

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/share"
	"github.com/holdfast-ipfs/holdfast/internal/storage/scratch"
	"github.com/holdfast-ipfs/holdfast/internal/testing/gendag"
)

// walkNumbered runs a walk of the DAG whose links are given by number.
func walkNumbered(w *Walk, linksOf func(n int) []int) error {
	defer w.Close()
	for c, more := w.Next(); more; c, more = w.Next() {
		var links []cid.Cid
		for _, n := range linksOf(int(binary.BigEndian.Uint64(c.Bytes()[c.ByteLen()-8:]))) {
			links = append(links, numbered(cid.DagProtobuf, n))
		}
		if b := linking(c, links...); !w.NeedsContent(c) {
			w.Leaf(c, len(b.RawData()))
		} else if err := w.Visit(b); err != nil {
			return err
		}
	}
	return w.Err()
}

func scratchWalk(t *testing.T, depth int, fs vfs.FS, threshold int) *Walk {
	w, err := NewWalk(numbered(cid.DagProtobuf, 0), depth)
	if err != nil {
		t.Fatal(err)
	}
	w.Scratch, w.seenLimit = scratch.NewDir(fs, t.TempDir()), 10
	w.Scratch.Threshold = min(threshold, w.Scratch.Threshold)
	return w
}

// manyPaths describes a DAG with countless paths of different lengths to about 2,000 blocks.
func manyPaths(n int) []int {
	if n >= 2000 {
		return nil
	}
	random := rand.New(rand.NewPCG(1, uint64(n)))
	return []int{n + 1 + random.IntN(9), n + 1 + random.IntN(50), n + 1 + random.IntN(200)}
}

func TestScratchDoesNotChangeAWalk(t *testing.T) {
	for _, depth := range []int{-1, 5, 20} {
		run := func(threshold int) (trace []int) {
			w := scratchWalk(t, depth, vfs.NewMem(), threshold)
			if err := walkNumbered(w, func(n int) []int { trace = append(trace, n); return manyPaths(n) }); err != nil {
				t.Fatal(err)
			}
			blocks, bytes := w.Progress()
			return append(trace, int(blocks), int(bytes))
		}
		if got, want := run(50*SetEntryMemory), run(1<<30); !slices.Equal(got, want) {
			t.Errorf("depth %d: %d visits on disk differ from %d in memory", depth, len(got), len(want))
		}
	}
}

func TestFailedScratchFailsAWalk(t *testing.T) {
	for _, depth := range []int{-1, 5} {
		w := scratchWalk(t, depth, errorfs.Wrap(vfs.NewMem(), errorfs.ErrInjected), 50*SetEntryMemory)
		if err := walkNumbered(w, manyPaths); api.CodeOf(err) != api.CodeUnavailable {
			t.Errorf("depth %d: %v", depth, err)
		}
	}
}

func TestWalkBeyondItsShareOfTheDisk(t *testing.T) {
	w := scratchWalk(t, -1, vfs.NewMem(), 50*SetEntryMemory)
	w.Scratch.Disk = share.NewBytes("disk", 1000)
	if err := walkNumbered(w, manyPaths); api.CodeOf(err) != api.CodeUnavailable {
		t.Errorf("error %v", err)
	}
}

// A walk counts each block once, with a share of memory that holds half of them at most.
func TestScaleWalk(t *testing.T) {
	total := gendag.Blocks(200_000)
	w := scratchWalk(t, -1, vfs.Default, total*SetEntryMemory/2)
	w.Pending = share.NewBytes("memory", int64(w.Scratch.Threshold)).Lease("a")
	err := walkNumbered(w, func(n int) (links []int) {
		const width = 100
		for child := n*width + 1; child <= n*width+width && child < total; child++ {
			links = append(links, child)
		}
		if len(links) > 0 {
			links = append(links, total-1-n*37) // a leaf with two parents
		}
		return links
	})
	blocks, _ := w.Progress()
	if t.Logf("%d of %d blocks in %d KiB: %v", blocks, total, w.paid>>10, err); err != nil || int(blocks) != total {
		t.Fail()
	}
}
