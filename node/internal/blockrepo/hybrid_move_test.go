package blockrepo

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	ds "github.com/ipfs/go-datastore"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/internal/nodeseam"
	"github.com/holdfast-ipfs/holdfast/internal/storage/packscrub"
	"github.com/holdfast-ipfs/holdfast/internal/testing/countfs"
	"github.com/holdfast-ipfs/holdfast/internal/testing/gendag"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

func smallBlock(i int) (ds.Key, []byte) { return blockOf(fmt.Sprint("small", i), 3<<10) }

// A small write costs one sync, and its block still ends up in a pack.
func TestSmallWritesAreDeferred(t *testing.T) {
	r := &countedRepo{T: t, fs: countfs.New(vfs.NewMem(), dbPath+packsSuffix)}
	r.open(nodeseam.Limits{})
	defer r.store.Close()
	file := gendag.File{Leaves: 512, LeafBytes: 16 << 10}
	for b := range file.All() {
		r.must(WriteSynced(t.Context(), r.store, Key(b.Cid()), b.RawData()))
	}
	if flushes := r.fs.Counts().Flushes; flushes > int64(file.Leaves)*11/10 {
		t.Errorf("%d writes took %d syncs", file.Leaves, flushes)
	}
	for b := range file.All() {
		_, packed := r.store.LeafSize(Key(b.Cid()))
		if logged, err := r.hybrid.db.Has(t.Context(), Key(b.Cid())); err != nil || logged == packed || packed != (len(b.RawData()) > file.LeafBytes) {
			t.Fatalf("a block of %d bytes: in a pack %t, in the database %t, %v", len(b.RawData()), packed, logged, err)
		}
	}
}

func TestSmallBlocksUseAllDisks(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.open(threeDisks...)
		for i := range 300 {
			key, data := smallBlock(i)
			m.must(m.store.Put(m.Context(), key, data))
		}
		for _, dir := range threeDisks {
			if bytes := m.packBytes(dir); bytes < 4*largeBlockSize {
				m.Errorf("%s has %d bytes", dir, bytes)
			}
		}
	})
}

// A block stays in the database if its disk fails during the move.
func TestMoveToFailingDisk(t *testing.T) {
	for _, failing := range []errorfs.OpKind{errorfs.OpFileWriteAt, errorfs.OpFileSyncData} {
		onMachine(t, func(m *machine) {
			m.open("/a")
			m.inject.Store(new(func(op errorfs.Op) error {
				if op.Kind == failing && strings.HasSuffix(op.Path, diskset.PackSuffix) {
					return syscall.EIO
				}
				return nil
			}))
			for i := range 3 {
				key, data := smallBlock(i)
				m.must(m.store.Put(m.Context(), key, data))
			}
			if m.settle(); m.disks.Losses() == 0 {
				m.Fatal("the disk did not fail")
			}
			for i := range 3 {
				key, _ := smallBlock(i)
				_, err := m.store.Get(m.Context(), key)
				m.must(err)
			}
		})
	}
}

// A block is never absent while it moves, and a move does not restore one that was deleted.
func TestMoveDuringReadsAndDeletions(t *testing.T) {
	s, ctx := openTestHybrid(t, vfs.NewMem()), t.Context()
	defer s.Close()
	const writers, each = 4, 500
	var group errgroup.Group
	for w := range writers {
		group.Go(func() (err error) {
			for i := w * each; i < (w+1)*each && err == nil; i++ {
				key, data := smallBlock(i)
				err = s.Put(ctx, key, data)
				for n := 0; n < 10 && err == nil; n++ {
					_, err = s.GetSize(ctx, key)
				}
				if i%2 == 0 {
					err = errors.Join(err, s.Delete(ctx, key))
				}
			}
			return err
		})
	}
	if err := group.Wait(); err != nil {
		t.Fatal(err)
	}
	for i := range writers * each {
		key, _ := smallBlock(i)
		if has, err := s.Has(ctx, key); err != nil || has == (i%2 == 0) {
			t.Fatalf("block %d is present: %t, %v", i, has, err)
		}
	}
}

func blobAndPackBytes(fs vfs.FS) (total int) {
	for _, dir := range []string{dbPath, dbPath + packsSuffix} {
		names, _ := fs.List(dir)
		for _, name := range names {
			if info, err := fs.Stat(dir + "/" + name); err == nil && (strings.HasSuffix(name, ".blob") || strings.HasSuffix(name, diskset.PackSuffix)) {
				total += int(info.Size())
			}
		}
	}
	return total
}

// The small blocks of earlier releases move to packs in order, across a power cut, and without a second copy.
func TestMigrate(t *testing.T) {
	slow.Test(t)
	synctest.Test(t, func(t *testing.T) {
		mem, limits := vfs.NewCrashableMem(), nodeseam.Limits{PackBytes: 2 << 20}
		r := &countedRepo{T: t, fs: countfs.New(mem, dbPath+packsSuffix)}
		r.open(limits)
		r.store.PackSmallBlocksIf(func() bool { return false })
		defer func() { r.must(r.store.Close()) }()
		file := gendag.File{Leaves: 4000, LeafBytes: 16 << 10}
		r.add(64, file)
		if bytes := r.store.packs().Bytes(); bytes > 0 {
			t.Fatalf("%d bytes are packed although a rollback is possible", bytes)
		}
		r.open(limits)
		size, peak := file.Leaves*file.LeafBytes, 0
		for _, leaves := range []int{file.Leaves / 3, file.Leaves} {
			for i := range leaves {
				r.must(r.store.Migrate(t.Context(), Key(file.Leaf(i).Cid())))
				time.Sleep(100 * time.Millisecond) // Pebble rewrites a blob file at most once a minute
				peak = max(peak, blobAndPackBytes(mem))
			}
			if leaves < file.Leaves {
				mem = mem.CrashClone(vfs.CrashCloneCfg{})
				r.fs = countfs.New(mem, dbPath+packsSuffix)
				r.open(limits)
			}
		}
		r.read(file)
		work, packs := r.fs.Counts(dbPath+packsSuffix), int64(size)/limits.PackBytes
		if t.Logf("peak %.2f times the content; %+v", float64(peak)/float64(size), work); work.Reads < int64(file.Leaves)-4 || work.Seeks > packs+3 || peak > size*7/5 {
			t.Error("the blocks are not in packs and in order, or their old copies stayed")
		}
	})
}

func TestSmallNodesStayInTheDatabase(t *testing.T) {
	s := openTestHybrid(t, vfs.NewMem())
	defer s.Close()
	all := slices.Collect(gendag.File{Leaves: 20, LeafBytes: 1000}.All())
	leaf, text := all[0], strings.Repeat("x", 1000)
	for name, c := range map[string]struct {
		data   string
		packed bool
	}{
		"empty":              {"", false},
		"tiny":               {text[:512], false},
		"text":               {text, true},
		"dag-pb leaf":        {string(leaf.RawData()), true},
		"dag-pb node":        {string(all[20].RawData()), false},
		"large dag-pb node":  {strings.Repeat(string(all[20].RawData()), 100), true},
		"JSON without links": {`["` + text + `"]`, true},
		"dag-json node":      {`["` + text + `",{"/":"` + leaf.Cid().String() + `"}]`, false},
		"CBOR without links": {"\x81\x79\x03\xe8" + text, true},
		"dag-cbor node":      {"\x82\x79\x03\xe8" + text + "\xd8\x2a\x58\x23\x00" + leaf.Cid().KeyString(), false},
	} {
		if got := s.belongsInPack([]byte(c.data)); got != c.packed {
			t.Errorf("%s belongs in a pack: %t", name, got)
		}
	}
}

// After a crash, the pinset has an earlier version until it has replayed the log.
func TestSmallBlocksStayAllowed(t *testing.T) {
	file := gendag.File{Leaves: 8, LeafBytes: 16 << 10}
	old := Key(file.Leaf(0).Cid())
	for name, before := range map[string]func(*countedRepo){
		"a scrub began": func(r *countedRepo) { r.must(r.store.VerifyPacks(r.Context(), packscrub.Pass{Round: 1})) },
		"a block moved": func(r *countedRepo) { r.must(r.store.Migrate(r.Context(), Key(file.Leaf(1).Cid()))) },
	} {
		mem, limits, allowed := vfs.NewCrashableMem(), nodeseam.Limits{PackBytes: 64 << 10}, false
		r := &countedRepo{T: t, fs: countfs.New(mem)}
		r.open(limits)
		r.store.PackSmallBlocksIf(func() bool { return allowed })
		for b := range file.All() {
			r.must(WriteSynced(t.Context(), r.store, Key(b.Cid()), b.RawData()))
		}
		allowed = true
		before(r)
		r.fs = countfs.New(mem.CrashClone(vfs.CrashCloneCfg{}))
		r.open(limits)
		r.store.PackSmallBlocksIf(func() bool { return false })
		added, data := smallBlock(0)
		r.must(errors.Join(r.store.Migrate(t.Context(), old), r.store.Put(t.Context(), added, data)))
		if !r.hybrid.inPackIndex(old) || !r.hybrid.inPackIndex(added) {
			t.Errorf("%s before the crash, but blocks stay in the database", name)
		}
		r.must(r.store.Close())
	}
}

func TestMigrationOutcomeIsLogged(t *testing.T) {
	r := &countedRepo{T: t, fs: countfs.New(vfs.NewMem())}
	r.open(nodeseam.Limits{})
	defer r.store.Close()
	var log strings.Builder
	r.store.corrupt.logger = slog.New(slog.NewTextHandler(&log, nil))
	file, allowed := gendag.File{Leaves: 8, LeafBytes: 16 << 10}, false
	r.store.PackSmallBlocksIf(func() bool { return allowed })
	r.add(64, file)
	for round, want := range []string{`moved=0 left=8 reason="the cluster version was below 18`, "moved=8\n", "moved=0\n"} {
		allowed = round > 0
		log.Reset()
		r.hybrid.migration.begin(packscrub.Round(round))
		for b := range file.All() {
			r.must(r.store.Migrate(t.Context(), Key(b.Cid())))
		}
		if r.store.EndRound(t.Context()); !strings.Contains(log.String(), want) {
			t.Errorf("round %d logged %q, want %q", round, log.String(), want)
		}
	}
}

// The last blocks of a migration are too few for a compaction on the way.
func TestEndOfMigrationFreesTheDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &countedRepo{T: t, fs: countfs.New(vfs.NewMem())}
		r.open(nodeseam.Limits{})
		defer func() { r.must(r.store.Close()) }()
		r.store.PackSmallBlocksIf(func() bool { return false })
		file := gendag.File{Leaves: 200, LeafBytes: 16 << 10}
		r.add(64, file)
		r.open(nodeseam.Limits{})
		time.Sleep(5 * time.Minute) // Pebble does not rewrite a new blob file
		for b := range file.All() {
			r.must(r.store.Migrate(t.Context(), Key(b.Cid())))
		}
		r.store.EndRound(t.Context())
		time.Sleep(5 * time.Minute)
		if used, size := blobAndPackBytes(r.fs), file.Leaves*file.LeafBytes; used > size*11/10 {
			t.Errorf("%d bytes of content take %d", size, used)
		}
		r.read(file)
	})
}
