package blockrepo

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/internal/nodeseam"
	"github.com/holdfast-ipfs/holdfast/internal/storage/packscrub"
	"github.com/holdfast-ipfs/holdfast/internal/testing/countfs"
	"github.com/holdfast-ipfs/holdfast/internal/testing/gendag"
)

var (
	oldFile   = gendag.File{Leaves: 2000, LeafBytes: 16 << 10}
	oldBytes  = oldFile.Leaves * oldFile.LeafBytes
	oldLimits = nodeseam.Limits{PackBytes: 512 << 10}
)

// onOldRepo runs a test on a repository that has just stored oldFile in its database. It may grow by room bytes.
func onOldRepo(t *testing.T, room int, test func(r *countedRepo)) {
	synctest.Test(t, func(t *testing.T) {
		r := &countedRepo{T: t, fs: countfs.New(vfs.NewMem())}
		r.open(oldLimits)
		defer func() { r.must(r.store.Close()) }()
		r.store.PackSmallBlocksIf(func() bool { return false })
		r.add(64, oldFile)
		r.open(oldLimits)
		space := r.store.space
		space.diskUsage = func(string) (free, total uint64, err error) { return 1 << 40, 1 << 40, nil }
		space.usage = func(context.Context) (uint64, error) { return uint64(blobAndPackBytes(r.fs)), nil }
		space.max = uint64(blobAndPackBytes(r.fs) + room)
		space.Enforce()
		test(r)
	})
}

// migrate moves the first leaves of oldFile in an order unlike that of the blob files, as a scrub of many pins does.
func (r *countedRepo) migrate(leaves int, afterEach func()) (left int) {
	for i := range leaves {
		if r.store.Migrate(r.Context(), Key(oldFile.Leaf(i*7%oldFile.Leaves).Cid())) != nil {
			left++
		}
		afterEach()
	}
	return left
}

func TestMigrationReturnsSpaceAsItGoes(t *testing.T) {
	onOldRepo(t, oldBytes/3, func(r *countedRepo) {
		peak := 0
		left := r.migrate(oldFile.Leaves, func() { synctest.Wait(); peak = max(peak, blobAndPackBytes(r.fs)) })
		r.store.EndRound(r.Context())
		if end := blobAndPackBytes(r.fs); left > 0 || peak > oldBytes*11/10 || end > oldBytes*103/100 {
			r.Errorf("%d bytes took up to %d, and %d in the end; %d blocks are left", oldBytes, peak, end, left)
		}
		if blobs := r.hybrid.db.DB.Metrics().BlobFiles; blobs.LiveSize+blobs.Local.ObsoleteSize+blobs.Local.ZombieSize > uint64(oldBytes/50) {
			r.Errorf("the database counts these blob files: %+v", blobs)
		}
		r.read(oldFile)
	})
}

func TestMigrationLeavesRoomForAdds(t *testing.T) {
	for _, room := range []int{400 << 10, 1 << 20} {
		onOldRepo(t, room, func(r *countedRepo) {
			r.migrate(200, func() {
				synctest.Wait()
				r.store.space.Invalidate()
				if free, err := r.store.space.Free(r.Context()); err != nil || free < 384<<10 {
					r.Fatalf("%d of %d bytes are left for adds: %v", free, room, err)
				}
			})
		})
	}
}

// Release 0.5 moved blocks until the disk was full, and left their old copies.
func TestScrubReclaimsInterruptedMigration(t *testing.T) {
	onOldRepo(t, oldBytes/6, func(r *countedRepo) {
		for i := 0; i < oldFile.Leaves; i += 6 {
			r.hybrid.toMove.add(Key(oldFile.Leaf(i).Cid()), oldFile.LeafBytes)
		}
		r.must(errors.Join(r.hybrid.moveIfDue(r.Context()), r.hybrid.db.compactPrefix(r.Context(), "/blocks")))
		pace := func(context.Context, uint64) (bool, error) { return true, nil }
		r.must(r.store.VerifyPacks(r.Context(), packscrub.Pass{Round: 1, Begin: func(_, _ uint64) {}, NewPace: func() packscrub.Pace { return pace }}))
		if used := blobAndPackBytes(r.fs); used > oldBytes*103/100 {
			r.Errorf("%d bytes take %d", oldBytes, used)
		}
	})
}

func TestMigrationDoesNotFillSmallDisks(t *testing.T) {
	onMachine(t, func(m *machine) {
		const room, blocks = 4 << 20, 2000
		m.room["/a"] = room
		m.open("/a")
		m.store.PackSmallBlocksIf(func() bool { return false })
		for i := range blocks {
			key, data := smallBlock(i)
			m.must(m.store.Put(m.Context(), key, data))
		}
		m.store.PackSmallBlocksIf(nil)
		m.store.space.Enforce()
		for i := range blocks {
			key, _ := smallBlock(i)
			_ = m.store.Migrate(m.Context(), key)
		}
		m.store.EndRound(m.Context())
		if used := m.packBytes("/a"); used < room/2 || used > room*3/4 {
			m.Errorf("the migration took %d of %d bytes", used, room)
		}
	})
}

// Any scrub moves a few recent blocks, which are not worth a compaction of the database.
func TestScrubOfFewBlocksCompactsNothing(t *testing.T) {
	onOldRepo(t, oldBytes, func(r *countedRepo) {
		db := r.hybrid.db.DB
		synctest.Wait()
		before := db.Metrics()
		for round := range 2 {
			r.migrate(round+1, func() {})
			r.store.EndRound(r.Context())
		}
		if after := db.Metrics(); after.Compact.Count != before.Compact.Count || after.Flush.Count != before.Flush.Count {
			r.Errorf("%d compactions and %d flushes", after.Compact.Count-before.Compact.Count, after.Flush.Count-before.Flush.Count)
		}
		if !r.hybrid.inPackIndex(Key(oldFile.Leaf(0).Cid())) {
			r.Error("the block has not moved")
		}
	})
}

// Steady adds keep Pebble busy. The wait for blob files goes on only while their garbage falls.
func TestReclaimEndsWithoutProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for falls, want := range map[time.Duration]time.Duration{0: maxReclaimStall, 5 * time.Minute: 5*time.Minute + maxReclaimStall} {
			begun := time.Now()
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			err := awaitReclaimed(ctx, 0, func() reclaimState {
				return reclaimState{garbage: uint64(time.Hour - min(time.Since(begun), falls).Truncate(time.Second)), busy: true}
			})
			if cancel(); err != nil || (time.Since(begun)-want).Abs() > time.Second {
				t.Errorf("garbage fell for %s, and the wait took %s: %v", falls, time.Since(begun), err)
			}
		}
	})
}
