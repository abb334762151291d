package blockrepo

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/internal/testing/faultfs"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// outage simulates a power loss before each disk write, and checks the state after a restart.
type outage struct {
	t   *testing.T
	rng *rand.Rand

	mu   sync.Mutex
	disk *vfs.MemFS
	off  bool            // stop checking
	met  map[string]int  // power losses, by what was being written
	sure map[string]bool // records that must be present or absent after any crash
}

// pinsPrefix is the prefix of the test's records, each of which refers to blocks.
const pinsPrefix = "/holdfast/pins/"

func kept(name string) (record ds.Key, blocks []string) {
	for i, size := range []int{100, largeBlockSize / 2, largeBlockSize, 2 * largeBlockSize} {
		blocks = append(blocks, fmt.Sprintf("%s-%d-%d", name, i, size))
	}
	return ds.NewKey(pinsPrefix + name), blocks
}

// namedBlock returns the block for a name from kept.
func namedBlock(name string) (ds.Key, []byte) {
	size, _ := strconv.Atoi(name[strings.LastIndex(name, "-")+1:])
	return blockOf(name, size)
}

// wrapFS returns the file system that triggers the power losses.
func (o *outage) wrapFS() vfs.FS {
	return errorfs.Wrap(faultfs.Clonable(o.disk), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind.ReadOrWrite() == errorfs.OpIsRead || op.Kind == errorfs.OpLock || op.Kind == errorfs.OpFileClose {
			return nil
		}
		o.mu.Lock()
		defer o.mu.Unlock()
		if o.off || o.t.Failed() {
			return nil
		}
		file := path.Ext(op.Path)
		if file == "" {
			file, _, _ = strings.Cut(path.Base(op.Path), "-")
		}
		o.met[file]++
		if err := o.verify(o.crash()); err != nil {
			o.t.Errorf("the power goes before operation %d on %s: %v", op.Kind, op.Path, err)
		}
		return nil
	}))
}

// crash returns the disk's state after a crash. If Pebble switches its manifest before syncing the
// directory, all of the directory survives or none does, because real file systems persist names in order.
func (o *outage) crash() *vfs.MemFS {
	for {
		after := o.disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: []int{0, 50, 100}[o.rng.IntN(3)], RNG: o.rng})
		names, err := after.List(dbPath)
		if err != nil { // not created yet
			return after
		}
		slices.Sort(names)
		last := ""
		for _, name := range names {
			if strings.HasPrefix(name, "marker.manifest.") {
				last = name[strings.LastIndex(name, ".")+1:]
			}
		}
		if last == "" || slices.Contains(names, last) {
			return after
		}
	}
}

// verify opens and checks the state after a crash. The caller holds mu.
func (o *outage) verify(after vfs.FS) error {
	ctx := context.Background()
	s, err := openHybrid(after, dbPath, 0, 4*largeBlockSize)
	if err != nil {
		return err
	}
	for record, there := range o.sure {
		if is, err := s.Has(ctx, ds.NewKey(pinsPrefix+record)); err != nil || is != there {
			return fmt.Errorf("%s is there: %v, want %v (%v)", record, is, there, err)
		}
	}
	if len(o.sure) > 0 {
		if id, err := s.Get(ctx, RepoIDKey); err != nil || string(id) != "its name" {
			return fmt.Errorf("it is called %q, %v", id, err)
		}
	}
	for i := range rounds {
		record, blocks := kept(strconv.Itoa(i))
		is, err := s.Has(ctx, record)
		if err != nil {
			return err
		}
		for _, name := range blocks {
			key, want := namedBlock(name)
			got, err := s.Get(ctx, key)
			if lost := errors.Is(err, ds.ErrNotFound); lost && !is {
				continue // there is no record of it
			}
			if err != nil || !bytes.Equal(got, want) {
				return fmt.Errorf("record %d is there: %v, and its block %s has %d bytes, %v", i, is, name, len(got), err)
			}
		}
	}
	if lost, err := s.countLost(ctx); err != nil || lost > 0 {
		return fmt.Errorf("%d blocks are said to have been in packs that are away, %v", lost, err)
	}
	key, value := blockOf("written afterwards", largeBlockSize)
	err = errors.Join(s.Put(ctx, key, value), s.Sync(ctx, ds.NewKey("/")))
	if got, failed := s.Get(ctx, key); err != nil || failed != nil || !bytes.Equal(got, value) {
		return fmt.Errorf("a new block has %d bytes, %v, %v", len(got), err, failed)
	}
	return s.Close()
}

// promise notes that a record's state is durable.
func (o *outage) promise(record int, there bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.sure[strconv.Itoa(record)] = there
}

// doubt notes that a record is about to change.
func (o *outage) doubt(record int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.sure, strconv.Itoa(record))
}

const rounds = 8

// work exercises all operations of a store.
func (o *outage) work(s *hybridStore, round int) error {
	ctx := o.t.Context()
	record, blocks := kept(strconv.Itoa(round))
	b, err := s.Batch(ctx)
	if err != nil {
		return err
	}
	to := []ds.Write{b, s, s}[round%3] // a small block that is written alone moves from the database to a pack
	for _, name := range blocks {
		key, value := namedBlock(name)
		if err := to.Put(ctx, key, value); err != nil {
			return err
		}
	}
	// Later writes push the record to disk before the sync.
	loose, value := blockOf("loose", largeBlockSize*3/4)
	if err := errors.Join(b.Commit(ctx), s.Put(ctx, record, nil), s.Put(ctx, loose, value), s.Sync(ctx, ds.NewKey("/"))); err != nil {
		return err
	}
	o.promise(round, true)
	if round%2 == 0 {
		return nil
	}
	o.doubt(round - 1)
	record, blocks = kept(strconv.Itoa(round - 1))
	if err := s.Delete(ctx, record); err != nil {
		return err
	}
	for _, name := range blocks {
		key, _ := namedBlock(name)
		if err := s.Delete(ctx, key); err != nil {
			return err
		}
	}
	if err := errors.Join(s.CollectGarbage(WithFullCompaction(ctx)), s.Sync(ctx, ds.NewKey("/"))); err != nil {
		return err
	}
	o.promise(round-1, false)
	return nil
}

// Power can be lost before any write of a new, cleanly closed or crashed store. Synced data
// survives, and no record lacks its blocks. (INV-PINNED)
func TestPowerLoss(t *testing.T) {
	slow.Test(t)
	o := &outage{t: t, rng: seeded(t), disk: vfs.NewCrashableMem(), met: map[string]int{}, sure: map[string]bool{}}
	for round := 0; round < rounds; {
		s, err := openHybrid(o.wrapFS(), dbPath, 0, 4*largeBlockSize)
		if err != nil {
			t.Fatal(err)
		}
		if round == 0 {
			if err := WriteSynced(t.Context(), s, RepoIDKey, []byte("its name")); err != nil {
				t.Fatal(err)
			}
		}
		for range 2 {
			if err := o.work(s, round); err != nil {
				t.Fatal(err)
			}
			round++
		}
		next := o.disk
		if round%4 == 0 { // otherwise it is closed cleanly
			o.mu.Lock()
			next, o.off = o.crash(), true
			o.mu.Unlock()
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		o.disk, o.off = next, false
	}
	t.Logf("the power went while this was written: %v", o.met)
	for _, file := range []string{".car", ".log", ".sst", "MANIFEST", ".tmp"} {
		if o.met[file] == 0 {
			t.Errorf("it never went while a file %q was written", file)
		}
	}
}
