package mark

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// forest is random DAGs that share blocks, with garbage among them.
type forest struct {
	all   []blocks.Block
	roots []Root
	want  map[cid.Cid]bool
}

func newForest(t *testing.T, seed uint64) forest {
	r, f, links := rand.New(rand.NewPCG(seed, 5)), forest{want: map[cid.Cid]bool{}}, map[cid.Cid][]cid.Cid{}
	for i := range 120 {
		var to []cid.Cid
		for range min(i, r.IntN(5)) {
			to = append(to, f.all[r.IntN(i)].Cid())
		}
		b := blockOf(t, fmt.Sprint(seed, i), to...)
		f.all, links[b.Cid()] = append(f.all, b), to
	}
	for i := len(f.all) - 1; i >= 0; i-- {
		c := f.all[i].Cid()
		if i%10 == 9 {
			f.roots, f.want[c] = append(f.roots, Root{Cid: c, Complete: true}), true
		}
		for _, link := range links[c] {
			f.want[link] = f.want[link] || f.want[c]
		}
	}
	return f
}

func resume(t testing.TB, s *Scratch, from Store) *Set {
	t.Helper()
	m, err := s.Resume(t.Context(), from)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(m.Close)
	return m
}

// finish resumes, checks that exactly the reachable blocks are marked, and returns the number of reads.
func (f forest) finish(t *testing.T, s *Scratch) int {
	t.Helper()
	has := storeOf(f.all...)
	m := resume(t, s, has)
	defer m.Close()
	if stale, err := m.Stale(from(f.roots...)); stale || err != nil {
		t.Fatalf("stale with the same roots: %t, %v", stale, err)
	}
	f.check(t, m, m.Run(t.Context(), from(f.roots...)))
	return len(has.reads)
}

func (f forest) check(t *testing.T, m *Set, err error) {
	t.Helper()
	for _, b := range f.all {
		if err != nil || keeps(t, m, b.Cid()) != f.want[b.Cid()] {
			t.Fatalf("block %s is kept: %t, %v", b.Cid(), !f.want[b.Cid()], err)
		}
	}
}

// Marking resumes correctly after a power cut before any call to the file system. (INV-PINNED)
func TestPowerCuts(t *testing.T) {
	f, disk, r := newForest(t, 1), vfs.NewCrashableMem(), rand.New(rand.NewPCG(1, 2))
	var cuts []*vfs.MemFS
	all := f.finish(t, scratchOn(errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind != errorfs.OpFileReadAt {
			cuts = append(cuts, disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 50 * r.IntN(3), RNG: r}))
		}
		return nil
	})), 10))
	for i, cut := range cuts {
		if reads := f.finish(t, scratchOn(cut, 40)); i > len(cuts)/2 && reads > all*4/5 || i == len(cuts)-1 && reads > 0 {
			t.Errorf("after cut %d of %d, %d of %d blocks were read", i, len(cuts), reads, all)
		}
	}
}

// Damage to any file of a checkpoint makes marking start again. (INV-PINNED)
func TestDamagedCheckpoint(t *testing.T) {
	f, disk := newForest(t, 2), vfs.NewCrashableMem()
	all := f.finish(t, scratchOn(disk, 10))
	names, err := disk.List("/marks/pinned")
	if len(names) < 3 {
		t.Fatal(names, err)
	}
	for _, name := range names {
		for _, damage := range []string{"flip", "truncate", "remove"} {
			fs, path := disk.CrashClone(vfs.CrashCloneCfg{}), "/marks/pinned/"+name
			data, _ := atomicfile.Read(fs, path)
			switch damage {
			case "flip":
				data[len(data)/2] ^= 1
				err = atomicfile.Replace(fs, path, data)
			case "truncate":
				err = atomicfile.Replace(fs, path, data[:len(data)-shortKey])
			default:
				err = fs.Remove(path)
			}
			if reads := f.finish(t, scratchOn(fs, 10)); reads != all || err != nil {
				t.Errorf("%s %s: %d of %d blocks were read, %v", damage, name, reads, all, err)
			}
		}
	}
}

// Damage to an open file is an error, and never an unmarked block. (INV-PINNED)
func TestDamageWhileOpen(t *testing.T) {
	f, s := newForest(t, 3), scratchOf(10)
	f.finish(t, s)
	m := resume(t, s, storeOf())
	file, err := s.FS.OpenReadWrite(m.dir.pathOf(m.marked.runs[0].runInfo), vfs.WriteCategoryUnspecified)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if _, err := file.WriteAt(make([]byte, m.marked.runs[0].Bytes), 0); err != nil {
		t.Fatal(err)
	}
	for c, want := range f.want {
		if has, err := m.Has(c); want && !has && err == nil {
			t.Errorf("%s is no longer marked", c)
		}
	}
	if _, err := m.dir.create(t.Context(), runInfo{}, shortKey, merged(t.Context(), m.marked.runs)); err == nil {
		t.Error("the damaged run was merged")
	}
}

// Marking succeeds if the disk is full or fails, always or at times, and leaves no wrong checkpoint.
func TestUnusableDisk(t *testing.T) {
	for seed := range uint64(90) {
		f, disk, r := newForest(t, seed), vfs.NewMem(), rand.New(rand.NewPCG(seed, 2))
		s := scratchOn(errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind != errorfs.OpFileReadAt && seed%3 == 0 && r.IntN(40) == 0 {
				return syscall.ENOSPC
			}
			return nil
		})), 6)
		s.Free = func() uint64 { return []uint64{math.MaxUint64, 0, r.Uint64N(1500)}[seed%3] }
		f.finish(t, s)
		f.finish(t, scratchOn(disk, 6))
	}
}

func TestStale(t *testing.T) {
	f, s := newForest(t, 4), scratchOf(10)
	f.finish(t, s)
	shallower := Root{Cid: f.roots[0].Cid, Complete: true, Levels: 2}
	for name, roots := range map[string][]Root{"added": append([]Root{{Cid: f.all[0].Cid()}}, f.roots...),
		"removed": f.roots[1:], "shallower": append([]Root{shallower}, f.roots[1:]...)} {
		if stale, err := resume(t, s, nil).Stale(from(roots...)); stale == (name == "added") || err != nil {
			t.Errorf("a root is %s: stale %t, %v", name, stale, err)
		}
	}
}

// slowStore takes ten seconds for each read.
type slowStore struct {
	*store
	done atomic.Int64
}

func (s *slowStore) Read(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(10 * time.Second):
		s.done.Add(1)
		return s.store.Read(ctx, c)
	}
}

// Runs that reach their deadline add up to a complete one, and write no file.
func TestHurriedRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newForest(t, 5)
		m, err := scratchOf(3).New(&slowStore{store: storeOf(f.all...)}, nil, nil), context.DeadlineExceeded
		for roots := f.roots; err != nil; roots = nil {
			ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
			err = m.RunHurried(ctx, from(roots...))
			cancel()
		}
		if f.check(t, m, nil); m.dir.last > 0 {
			t.Error("a file was written")
		}
	})
}

// A slow marking saves checkpoints although it fits in memory.
func TestCheckpointEachMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		chain := []blocks.Block{blockOf(t, "end")}
		for i := range 29 {
			chain = append(chain, blockOf(t, "", chain[i].Cid()))
		}
		s, slow, roots := scratchOf(0), &slowStore{store: storeOf(chain...)}, from(Root{Cid: chain[29].Cid(), Complete: true})
		ctx, cancel := context.WithTimeout(t.Context(), 205*time.Second)
		defer cancel()
		if resume(t, s, slow).Run(ctx, roots) == nil || resume(t, s, slow).Run(t.Context(), roots) != nil || slow.done.Load() != 32 {
			t.Errorf("%d reads, want 30 and the 2 after the last checkpoint", slow.done.Load())
		}
	})
}
