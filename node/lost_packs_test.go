package node

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/nodeseam"
	"github.com/holdfast-ipfs/holdfast/internal/testing/countfs"
	"github.com/holdfast-ipfs/holdfast/internal/testing/gendag"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

func (r *scrubRig) expectPinned(want int) {
	r.Helper()
	got := 0
	for _, pin := range r.pins {
		status, _, err := r.tracker.Status(pin.Cid.Cid)
		if r.must(err); status.Status == api.StatusPinned {
			got++
		}
	}
	if got != want {
		r.Errorf("%d pins are reported as pinned, want %d", got, want)
	}
}

// Before the files are checked, only the pins whose packs are complete count as copies. (INV-PINNED)
func TestStatusBeforeFilesAreChecked(t *testing.T) {
	shape := gendag.File{Leaves: 4, LeafBytes: 64 << 10}
	withScrubRig(t, nodeseam.Limits{PackBytes: 128 << 10}, 4, shape, func(r *scrubRig) {
		r.startTracker()()
		r.stopNode()
		edit(r.T, r.dir, "car", shape.Leaf(1).RawData(), func(path string, _ []byte, _ int) { r.must(os.Remove(path)) })
		shape.Seed++
		edit(r.T, r.dir, "car", shape.Leaf(1).RawData(), func(path string, _ []byte, at int) { r.must(os.Truncate(path, int64(at))) })
		listed := make(chan struct{})
		defer close(listed)
		r.fs.FS = countfs.New(errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind == errorfs.OpList && slices.Contains(r.disks, op.Path) {
				<-listed
			}
			return nil
		})), r.disks...)
		r.stopNode = r.startNode()
		defer r.startTracker()()
		if r.expectPinned(2); len(r.tracker.Conditions()) > 0 {
			r.Errorf("the alerts are %+v", r.tracker.Conditions())
		}
	})
}

// An earlier release, also after a rollback, leaves only the records of a missing pack's blocks. (INV-PINNED)
func TestLossRecordedByEarlierRelease(t *testing.T) {
	shape := gendag.File{Leaves: 4, LeafBytes: 64 << 10}
	withScrubRig(t, nodeseam.Limits{}, 2, shape, func(r *scrubRig) {
		r.startTracker()()
		store, key := r.node.ops.current().store, blockrepo.Key(shape.Leaf(1).Cid())
		r.must(errors.Join(store.Delete(r.Context(), key),
			store.Put(r.Context(), ds.NewKey("/holdfast/damaged/"+key.BaseNamespace()), []byte("it is gone"))))
		r.stopNode()
		r.stopNode = r.startNode()
		defer r.startTracker()()
		<-time.After(time.Minute)
		if r.expectPinned(1); r.node.ops.current().store.Disks().Loss().Open() {
			r.Error("the search has not ended")
		}
	})
}

func TestCheckRecordsLongDamage(t *testing.T) {
	shape := gendag.File{Leaves: 6 * lookaheadBlocks, LeafBytes: 100}
	withScrubRig(t, nodeseam.Limits{}, 1, shape, func(r *scrubRig) {
		r.must(r.node.Pin(r.Context(), r.pins))
		for _, i := range []int{0, 200, 400, 600, 800, 1400} {
			r.must(r.node.ops.current().store.Delete(r.Context(), blockrepo.Key(shape.Leaf(i).Cid())))
		}
		if _, err := r.node.Check(r.Context(), r.pins[0], 0, nil); err != nil || len(r.node.Damaged()) != 5 {
			r.Errorf("%d blocks are recorded, want all but the distant one: %v", len(r.node.Damaged()), err)
		}
	})
}

// An old copy of a disk takes over the blocks that compaction has moved since. They are found again on the
// current disk, without GC or Recover, and also after their pin has failed for hours.
func TestCurrentDiskFollowsOldCopy(t *testing.T) {
	shape := gendag.File{Leaves: 4, LeafBytes: 64 << 10}
	for _, away := range []time.Duration{0, 5 * time.Hour} {
		withScrubRig(t, nodeseam.Limits{}, 4, shape, func(r *scrubRig) {
			r.pins = slices.DeleteFunc(r.pins, func(p api.Pin) bool { return p.Cid.Cid != slices.Collect(shape.All())[shape.Leaves].Cid() })
			runFor := func(period time.Duration) {
				for end := time.Now().Add(period); time.Now().Before(end); <-time.After(max(period/100, time.Second)) {
					r.node.CheckDisks()
				}
			}
			var disk string
			r.startTracker()()
			r.stopNode()
			edit(r.T, r.dir, "car", shape.Leaf(1).RawData(), func(path string, _ []byte, _ int) { disk = filepath.Dir(path) })
			old, current := filepath.Join(r.TempDir(), "old"), filepath.Join(r.TempDir(), "current")
			r.must(os.CopyFS(old, os.DirFS(disk)))
			r.stopNode = r.startNode()
			r.must(r.node.GC(r.Context(), nil))
			r.stopNode()
			r.must(errors.Join(os.Rename(disk, current), os.Rename(old, disk)))
			r.stopNode = r.startNode()
			r.startTracker()()
			r.stopNode()
			if r.must(os.RemoveAll(disk)); away == 0 {
				r.must(os.Rename(current, disk))
			}
			r.stopNode = r.startNode()
			defer r.startTracker()()
			if away > 0 {
				runFor(away)
				r.expectPinned(0)
				r.must(os.Rename(current, disk))
			}
			runFor(20 * time.Second)
			r.expectPinned(1)
		})
	}
}
