package pack

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/datastore/dshelp"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipld/go-car/v2"
	"github.com/multiformats/go-multihash"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

const (
	packsDir = "/packs"
	testFile = 10_000 // bytes; about ten blocks
)

// open opens packs on a file system, with their index.
func open(t *testing.T, fs vfs.FS) *Store {
	t.Helper()
	index, err := pebble.Open("/index", &pebble.Options{FS: fs, Logger: quiet{}})
	if err == nil {
		err = fs.MkdirAll(packsDir, 0o700)
	}
	if err != nil {
		t.Fatal(err)
	}
	disks, err := diskset.Load(fs, "/", packsDir)
	if err != nil {
		t.Fatal(err)
	}
	s, err := Open(disks, index, testFile)
	if err == nil {
		err = s.CheckFiles(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// quiet discards Pebble's log.
type quiet struct{}

func (quiet) Infof(string, ...any)           {}
func (quiet) Errorf(string, ...any)          {}
func (quiet) Fatalf(format string, a ...any) { panic(fmt.Sprintf(format, a...)) }

func shut(t *testing.T, s *Store) {
	t.Helper()
	if err := errors.Join(s.Close(), s.index.Close()); err != nil {
		t.Fatal(err)
	}
}

func blockOf(t *testing.T, i int) Change {
	t.Helper()
	data := bytes.Repeat(fmt.Appendf(nil, "block %d ", i), 100)
	hash, err := multihash.Sum(data, multihash.SHA2_256, -1)
	if err != nil {
		t.Fatal(err)
	}
	return Change{blockstore.BlockPrefix.Child(dshelp.MultihashToDsKey(hash)), data}
}

func put(t *testing.T, s *Store, from, to int) {
	t.Helper()
	for i := from; i < to; i++ {
		if err := s.Apply(t.Context(), []Change{blockOf(t, i)}); err != nil {
			t.Fatal(err)
		}
	}
}

func remove(t *testing.T, s *Store, blocks ...int) {
	t.Helper()
	for _, i := range blocks {
		if err := s.Apply(t.Context(), []Change{{Key: blockOf(t, i).Key}}); err != nil {
			t.Fatal(err)
		}
	}
}

// has fails unless exactly the selected blocks below limit are present and intact.
func has(t *testing.T, s *Store, limit int, blocks func(int) bool) {
	t.Helper()
	for i := range limit {
		c := blockOf(t, i)
		data, err := s.Get(c.Key)
		if !blocks(i) {
			if !errors.Is(err, ds.ErrNotFound) {
				t.Fatalf("block %d went, and reads %d bytes, %v", i, len(data), err)
			}
			continue
		}
		if err != nil || !bytes.Equal(data, c.Data) {
			t.Fatalf("block %d reads %d bytes, %v", i, len(data), err)
		}
		if size, err := s.Size(c.Key); err != nil || size != len(data) {
			t.Fatalf("block %d has %d bytes: %v", i, size, err)
		}
	}
}

// A standard CAR reader can read and verify a pack.
func TestFilesAreArchives(t *testing.T) {
	fs := vfs.NewMem()
	s := open(t, fs)
	put(t, s, 0, 30)
	shut(t, s)
	names, err := fs.List(packsDir)
	if err != nil || len(names) < 3 {
		t.Fatal(names, err)
	}
	found := map[string]bool{}
	for _, name := range names {
		file, err := fs.Open(fs.PathJoin(packsDir, name))
		if err != nil {
			t.Fatal(err)
		}
		blocks, err := car.NewBlockReader(file)
		if err != nil {
			t.Fatal(err)
		}
		for {
			block, err := blocks.Next()
			if err != nil {
				break // the block count is checked below
			}
			found[string(block.RawData())] = true
		}
		file.Close()
	}
	for i := range 30 {
		if !found[string(blockOf(t, i).Data)] {
			t.Errorf("block %d is in no archive", i)
		}
	}
}

// lateFS yields between creating a file and using it.
type lateFS struct{ vfs.FS }

func (f lateFS) OpenReadWrite(name string, category vfs.DiskWriteCategory, options ...vfs.OpenOption) (vfs.File, error) {
	file, err := f.FS.OpenReadWrite(name, category, options...)
	for range 100 {
		runtime.Gosched()
	}
	return file, err
}

// Compaction reclaims space during concurrent writes, reads and deletions, and its result survives a
// restart.
func TestCollect(t *testing.T) {
	const blocks, most = 400, 1000
	fs := lateFS{vfs.NewMem()}
	s := open(t, fs)
	put(t, s, 0, blocks)
	gone := map[int]bool{}
	for i := range blocks {
		if i < blocks/2 || i%3 == 0 { // entire files, and parts of others
			gone[i] = true
		}
	}
	remove(t, s, slices.Sorted(maps.Keys(gone))...)
	var group errgroup.Group
	group.Go(func() error {
		for range 30 { // some of them while a file is being created
			if err := s.CollectGarbage(t.Context()); err != nil {
				return err
			}
		}
		return nil
	})
	group.Go(func() error {
		for i := blocks; i < most; i++ {
			c := blockOf(t, i)
			if err := s.Apply(t.Context(), []Change{c}); err != nil {
				return err
			}
			if i%2 == 0 {
				if err := s.Apply(t.Context(), []Change{{Key: c.Key}}); err != nil {
					return err
				}
			}
		}
		return nil
	})
	group.Go(func() error {
		for i := range blocks {
			c := blockOf(t, i)
			if data, err := s.Get(c.Key); gone[i] != errors.Is(err, ds.ErrNotFound) || !gone[i] && !bytes.Equal(data, c.Data) {
				return fmt.Errorf("meanwhile block %d reads %d bytes, %w", i, len(data), err)
			}
		}
		return nil
	})
	if err := group.Wait(); err != nil {
		t.Fatal(err)
	}
	is := func(i int) bool { return i < blocks && !gone[i] || i >= blocks && i%2 == 1 }
	left := uint64(0)
	for i := range most {
		if is(i) {
			left += uint64(len(blockOf(t, i).Data))
		}
	}
	for _, again := range []bool{false, true} {
		if again {
			shut(t, s)
			s = open(t, fs)
		}
		has(t, s, most, is)
		if err := s.CollectGarbage(t.Context()); err != nil {
			t.Fatal(err)
		}
		if bytes := s.Bytes(); bytes > 2*left {
			t.Errorf("%d bytes of blocks take %d", left, bytes)
		}
	}
	shut(t, s)
}

// Compaction without garbage writes nothing.
func TestCollectNothing(t *testing.T) {
	fs := vfs.NewMem()
	s := open(t, fs)
	put(t, s, 0, 2)
	var before []string
	for i := range 3 {
		if err := s.CollectGarbage(t.Context()); err != nil {
			t.Fatal(err)
		}
		names, err := fs.List(packsDir)
		if err != nil || i > 0 && !slices.Equal(names, before) {
			t.Errorf("the files were %v and are %v, %v", before, names, err)
		}
		before = names
	}
	has(t, s, 2, func(int) bool { return true })
	shut(t, s)
}

// A block is not written twice unless its copy is corrupt.
func TestDuplicateWrite(t *testing.T) {
	s := open(t, vfs.NewMem())
	put(t, s, 0, 20)
	before := s.Bytes()
	put(t, s, 0, 20)
	if after := s.Bytes(); after != before {
		t.Errorf("the same blocks again take %d bytes", after-before)
	}
	c := blockOf(t, 0)
	if err := s.Apply(t.Context(), []Change{{Key: c.Key}, c}); err != nil {
		t.Fatal(err)
	}
	if err := s.Apply(t.Context(), []Change{blockOf(t, 1), {Key: blockOf(t, 1).Key}}); err != nil {
		t.Fatal(err)
	}
	has(t, s, 20, func(i int) bool { return i != 1 })
	shut(t, s)
}

// A file with an unreadable live block is kept.
func TestUnreadableFilesAreKept(t *testing.T) {
	for name, spoil := range map[string]func([]byte) []byte{
		"a flipped bit": func(data []byte) []byte { data[len(data)-1] ^= 1; return data },
		"a lost end":    func(data []byte) []byte { return data[:len(data)-1] },
		"half of it":    func(data []byte) []byte { return data[:len(data)/2] },
		"nothing":       func([]byte) []byte { return nil },
	} {
		t.Run(name, func(t *testing.T) {
			fs := vfs.NewMem()
			s := open(t, fs)
			put(t, s, 0, 9)
			shut(t, s)
			s = open(t, fs) // starts a new file
			at, err := s.find(blockOf(t, 8).Key)
			if err != nil {
				t.Fatal(err)
			}
			shut(t, s)
			path := pathOn(s.disks.Own(), at.file)
			rewrite(t, fs, path, spoil)
			s = open(t, fs)
			remove(t, s, 0, 1, 2, 3, 4, 5, 6, 7)
			if err := s.CollectGarbage(t.Context()); err == nil || !strings.Contains(err.Error(), path) {
				t.Errorf("a collection says %v", err)
			}
			if _, err := fs.Stat(path); err != nil {
				t.Errorf("the file: %v", err)
			}
			put(t, s, 8, 9) // as after a repair
			if err := s.CollectGarbage(t.Context()); err != nil {
				t.Error(err)
			}
			if _, err := fs.Stat(path); err == nil {
				t.Error("the file is still there when nothing needs it")
			}
			has(t, s, 9, func(i int) bool { return i == 8 })
			shut(t, s)
		})
	}
}

func rewrite(t *testing.T, fs vfs.FS, path string, change func([]byte) []byte) {
	t.Helper()
	file, err := fs.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	info, err := file.Stat()
	if err != nil {
		t.Fatal(err)
	}
	data := make([]byte, info.Size())
	if _, err := file.ReadAt(data, 0); err != nil {
		t.Fatal(err)
	}
	file.Close()
	to, err := fs.Create(path, vfs.WriteCategoryUnspecified)
	if err == nil {
		_, err = to.Write(change(data)) // not Write, which may modify data
	}
	if err = errors.Join(err, to.Close()); err != nil {
		t.Fatal(err)
	}
}

// Reading from a deleted file is an I/O error.
func TestDeletedFile(t *testing.T) {
	fs := vfs.NewMem()
	s := open(t, fs)
	put(t, s, 0, 30)
	if err := s.Sync(t.Context()); err != nil {
		t.Fatal(err)
	}
	at, err := s.find(blockOf(t, 0).Key)
	if err != nil {
		t.Fatal(err)
	}
	if err := fs.Remove(pathOn(s.disks.Own(), at.file)); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Get(blockOf(t, 0).Key); !errors.Is(err, syscall.EIO) {
		t.Errorf("a block of it reads %v", err)
	}
	shut(t, s)
}

// Changes are applied in order.
func TestChangesInAnyOrder(t *testing.T) {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	r := rand.New(rand.NewPCG(seed, 0))
	fs := vfs.NewMem()
	s := open(t, fs)
	present := map[int]bool{}
	for range 200 {
		var changes []Change
		for range 1 + r.IntN(5) {
			i := r.IntN(30)
			c := blockOf(t, i)
			if present[i] = r.IntN(2) == 0; !present[i] {
				c.Data = nil
			}
			changes = append(changes, c)
		}
		if err := s.Apply(t.Context(), changes); err != nil {
			t.Fatal(err)
		}
		switch r.IntN(8) {
		case 0:
			if err := s.Sync(t.Context()); err != nil {
				t.Fatal(err)
			}
		case 1:
			if err := s.CollectGarbage(t.Context()); err != nil {
				t.Fatal(err)
			}
		case 2:
			shut(t, s)
			s = open(t, fs)
		}
		has(t, s, 30, func(i int) bool { return present[i] })
	}
	shut(t, s)
}

// Failed writes on a full disk leak no files.
func TestFullDiskLeavesNoFiles(t *testing.T) {
	full := &errorfs.Toggle{Injector: errorfs.InjectorFunc(func(op errorfs.Op) error {
		if strings.HasSuffix(op.Path, suffix) && (op.Kind == errorfs.OpFileWrite || op.Kind == errorfs.OpFileWriteAt) {
			return syscall.ENOSPC
		}
		return nil
	})}
	s := open(t, errorfs.Wrap(vfs.NewMem(), full))
	put(t, s, 0, 60)
	if err := s.Sync(t.Context()); err != nil {
		t.Fatal(err)
	}
	full.On()
	for i := range 100 {
		if err := s.Apply(t.Context(), []Change{blockOf(t, 100+i)}); !errors.Is(err, syscall.ENOSPC) {
			t.Fatalf("on a full disk: %v", err)
		}
	}
	full.Off()
	s.mu.RLock()
	left := len(s.unsynced)
	s.mu.RUnlock()
	if left > 2 {
		t.Errorf("%d files are open", left)
	}
	shut(t, s)
}
