package node

import (
	"context"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/nodeseam"
	"github.com/holdfast-ipfs/holdfast/internal/testing/countfs"
	"github.com/holdfast-ipfs/holdfast/internal/testing/gendag"
)

// interruptGC restarts the node, and cancels a GC while that saves its nth checkpoint. It returns how many blocks it read.
func (r *gcRig) interruptGC(nth int64) uint64 {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2)) // more workers would need fewer checkpoints
	var saved atomic.Int64
	r.fs = errorfs.Wrap(r.fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpCreate && strings.HasPrefix(filepath.Base(op.Path), "checkpoint") && saved.Add(1) == nth {
			cancel()
		}
		return nil
	}))
	r.start()
	reads, err := r.readsOfGC(ctx)
	if err == nil {
		r.Fatal("GC was not interrupted")
	}
	return reads
}

func (r *gcRig) readsOfGC(ctx context.Context) (uint64, error) {
	before := r.node.Stats().Verified
	err := r.node.GC(ctx, nil)
	return r.node.Stats().Verified - before, err
}

// GC of one DAG reads no leaf, and no other block twice although the node restarts halfway.
func TestScaleGCMarking(t *testing.T) {
	withGCRig(t, func(r *gcRig) {
		file := gendag.File{Leaves: gendag.Blocks(30_000), LeafBytes: 64}
		r.config.Disks = []string{r.TempDir()}
		fs := countfs.New(r.fs, r.config.Disks...)
		r.fs, r.limits = fs, nodeseam.Limits{LargeBlockBytes: 64, PackBytes: 256 * 150, GCMarks: file.Leaves / 20}
		r.start()
		r.must(r.node.Pin(r.Context(), []api.Pin{r.put(file)}))
		first := r.interruptGC(6)
		r.start()
		fs.Reset()
		second, err := r.readsOfGC(r.Context())
		r.must(err)
		inner, packs := uint64(file.Leaves/(gendag.Fanout-1)), uint64(fs.Counts(r.config.Disks...).Reads)
		r.Logf("%d leaves, about %d inner blocks: %d blocks read before the restart and %d after it, with %d reads of packs",
			file.Leaves, inner, first, second, packs)
		if first+second > inner+10 || packs > second+10 {
			r.Error("too many reads")
		}
		if _, err := fs.Stat(filepath.Join(r.config.Dir, gcMarksDir)); err == nil {
			r.Error("the marks are still on the disk")
		}
		r.expect(file, true)
	})
}

// Pins and blocks change between an interrupted GC and the next. (INV-PINNED)
func TestGCWithStaleMarks(t *testing.T) {
	for _, next := range []string{"requested", "scheduled", "scheduled after the GC of an earlier release"} {
		t.Run(next, func(t *testing.T) {
			withGCRig(t, func(r *gcRig) {
				unpinned, garbage := gendag.File{Seed: 1, Leaves: 3000, LeafBytes: 16}, gendag.File{Seed: 2, Leaves: 10, LeafBytes: 16}
				added := gendag.File{Seed: 3, Leaves: 400, LeafBytes: 16}
				r.limits.GCMarks = 300
				r.start()
				pin := r.put(unpinned)
				r.must(r.node.Pin(r.Context(), []api.Pin{pin}))
				r.interruptGC(2)
				r.put(garbage)
				r.must(r.node.Unpin(r.Context(), []cid.Cid{pin.Cid.Cid}))
				r.must(r.node.Pin(r.Context(), []api.Pin{r.put(added)}))
				r.config.GCPeriod, r.config.StorageMax, r.config.GCWatermark = time.Hour, 4<<20, 1
				r.start()
				switch next {
				case "requested":
					r.must(r.node.GC(r.Context(), nil))
				case "scheduled":
					time.Sleep(130 * time.Second)
					r.expect(garbage, false)
					r.expect(unpinned, true)
					time.Sleep(65 * time.Minute)
				default:
					for b := range unpinned.All() {
						r.must(r.node.ops.current().remove(r.Context(), b.Cid()))
					}
					time.Sleep(130 * time.Second)
				}
				r.expect(garbage, false)
				r.expect(unpinned, false)
				r.expect(added, true)
				if damaged := r.node.Damaged(); len(damaged) > 0 {
					r.Errorf("%v are recorded as lost", damaged)
				}
			})
		})
	}
}
