package blockrepo

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
	"github.com/multiformats/go-multihash"
	"golang.org/x/sync/errgroup"
)

const dbPath = "/repo"

// openTestHybrid opens a store whose packs hold a few blocks each.
func openTestHybrid(t *testing.T, fs vfs.FS) *hybridStore {
	t.Helper()
	s, err := openHybrid(fs, dbPath, 0, 4*largeBlockSize)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func seeded(t *testing.T) *rand.Rand {
	t.Helper()
	seed := uint64(time.Now().UnixNano())
	if s, err := strconv.ParseUint(os.Getenv("SEED"), 10, 64); err == nil {
		seed = s
	}
	t.Logf("SEED=%d", seed)
	return rand.New(rand.NewPCG(seed, 0))
}

// blockOf returns a block whose content is derived from its name.
func blockOf(name string, size int) (ds.Key, []byte) {
	const unknown = 0x300001 // a private-use hash function, which cannot be verified
	hash, err := multihash.Encode([]byte(name), unknown)
	if err != nil {
		panic(err)
	}
	return Key(cid.NewCidV1(cid.Raw, hash)), bytes.Repeat([]byte(name+" "), size/(len(name)+1)+1)
}

// A process or machine crash at any point preserves synced data, and leaves no record without its
// blocks. (INV-PINNED)
func TestHybridAfterCrashes(t *testing.T) {
	ctx := t.Context()
	r := seeded(t)
	fs := vfs.NewCrashableMem()
	s := openTestHybrid(t, fs)
	const writers, records = 2, 25
	var synced [writers]atomic.Int64
	record := func(w, i int) ds.Key { return ds.NewKey(fmt.Sprintf("/holdfast/pins/%d-%03d", w, i)) }
	var group errgroup.Group
	for w := range writers {
		own := rand.New(rand.NewPCG(r.Uint64(), 0))
		group.Go(func() error {
			last, _ := blockOf("none", 1)
			for i := range records {
				b, err := s.Batch(ctx)
				if err != nil {
					return err
				}
				var names []string
				for n := range 1 + own.IntN(6) {
					size := 100
					if own.IntN(3) > 0 {
						size = largeBlockSize + own.IntN(largeBlockSize)
					}
					name := fmt.Sprintf("%d-%d-%d-%d", w, i, n, size)
					key, value := blockOf(name, size)
					names = append(names, name)
					if err := b.Put(ctx, key, value); err != nil {
						return err
					}
				}
				if err := b.Commit(ctx); err != nil {
					return err
				}
				if err := s.Put(ctx, record(w, i), []byte(strings.Join(names, " "))); err != nil {
					return err
				}
				if own.IntN(4) == 0 {
					if err := s.Sync(ctx, ds.NewKey("/")); err != nil {
						return err
					}
					synced[w].Store(int64(i + 1))
				}
				if err := s.Delete(ctx, last); err != nil { // no record refers to it, so it leaves garbage
					return err
				}
				last, _ = blockOf(fmt.Sprint("garbage", w, i), 1)
				if err := s.Put(ctx, last, make([]byte, largeBlockSize)); err != nil {
					return err
				}
				if own.IntN(4) == 0 {
					if err := s.CollectGarbage(WithFullCompaction(ctx)); err != nil {
						return err
					}
				}
			}
			return nil
		})
	}
	done := make(chan error, 1)
	go func() { done <- group.Wait() }()
	packed := 0
	for running := true; running; {
		select {
		case err := <-done:
			if err != nil {
				t.Fatal(err)
			}
			running = false
		default:
		}
		var sure [writers]int64
		for w := range writers {
			sure[w] = synced[w].Load()
		}
		after := fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: []int{0, 50, 100}[r.IntN(3)], RNG: r})
		crashed := openTestHybrid(t, after)
		for w := range writers {
			for i := range records {
				names, err := crashed.Get(ctx, record(w, i))
				if errors.Is(err, ds.ErrNotFound) && int64(i) >= sure[w] {
					continue
				}
				if err != nil {
					t.Fatalf("record %d of %d, which was synced: %v", i, sure[w], err)
				}
				for _, name := range strings.Fields(string(names)) {
					size, _ := strconv.Atoi(name[strings.LastIndex(name, "-")+1:])
					key, want := blockOf(name, size)
					if got, err := crashed.Get(ctx, key); err != nil || !bytes.Equal(got, want) {
						t.Fatalf("record %d of %d is there, and its block %s has %d bytes: %v", i, sure[w], name, len(got), err)
					}
				}
			}
		}
		if lost, err := crashed.countLost(ctx); err != nil || lost > 0 {
			t.Fatalf("%d blocks are said to have been in packs that are away, %v", lost, err)
		}
		if p := crashed.packs.Load(); p != nil && p.Bytes() > 0 {
			packed++
		}
		if err := crashed.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if packed == 0 {
		t.Error("no block went to the packs")
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

// The database and the packs behave as one datastore.
func TestHybridIsOneStore(t *testing.T) {
	ctx := t.Context()
	r := seeded(t)
	fs := vfs.NewMem()
	s := openTestHybrid(t, fs)
	model := map[ds.Key][]byte{}
	check := func() {
		t.Helper()
		for _, prefix := range []string{"/", "/blocks", "/blocks/1", "/other"} {
			for _, order := range [][]query.Order{nil, {query.OrderByKeyDescending{}}} {
				found, err := s.Query(ctx, query.Query{Prefix: prefix, Orders: order})
				if err != nil {
					t.Fatal(err)
				}
				all, err := found.Rest()
				if err != nil {
					t.Fatal(err)
				}
				var want []string
				for _, key := range slices.SortedFunc(maps.Keys(model), func(a, b ds.Key) int { return strings.Compare(a.String(), b.String()) }) {
					if ds.NewKey(prefix).IsAncestorOf(key) {
						want = append(want, key.String())
					}
				}
				if order != nil {
					slices.Reverse(want)
				}
				var got []string
				for _, e := range all {
					got = append(got, e.Key)
					if !bytes.Equal(e.Value, model[ds.RawKey(e.Key)]) {
						t.Errorf("a query finds %d bytes of %s", len(e.Value), e.Key)
					}
				}
				if !slices.Equal(got, want) {
					t.Fatalf("under %s are %v, want %v", prefix, got, want)
				}
			}
		}
		for i := range 40 {
			key, _ := blockOf(strconv.Itoa(i), 1)
			value, there := model[key]
			got, err := s.Get(ctx, key)
			size, sizeErr := s.GetSize(ctx, key)
			has, hasErr := s.Has(ctx, key)
			if !there {
				if !errors.Is(err, ds.ErrNotFound) || !errors.Is(sizeErr, ds.ErrNotFound) || has || hasErr != nil {
					t.Fatalf("%s is not there, and reads %v, %v, %t, %v", key, err, sizeErr, has, hasErr)
				}
			} else if err != nil || sizeErr != nil || hasErr != nil || !bytes.Equal(got, value) || size != len(value) || !has {
				t.Fatalf("%s reads %d bytes, %v, %v, %v", key, len(got), err, sizeErr, hasErr)
			}
		}
	}
	for range 12 {
		b, err := s.Batch(ctx)
		if err != nil {
			t.Fatal(err)
		}
		for range 10 {
			i := r.IntN(40)
			key, value := blockOf(strconv.Itoa(i), 10+i%2*largeBlockSize)
			if i%10 == 0 {
				key = ds.NewKey("/other/" + strconv.Itoa(i))
			}
			if r.IntN(3) == 0 {
				err = b.Delete(ctx, key)
				delete(model, key)
			} else {
				err = b.Put(ctx, key, value)
				model[key] = value
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		if err := b.Commit(ctx); err != nil {
			t.Fatal(err)
		}
		check()
		if r.IntN(3) == 0 {
			if err := s.CollectGarbage(WithFullCompaction(ctx)); err != nil {
				t.Fatal(err)
			}
		}
		if r.IntN(3) == 0 {
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			s = openTestHybrid(t, fs)
			check()
		}
	}
	if s.packs.Load() == nil {
		t.Error("no block went to the packs")
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

// The repository keeps its ID while both the database and the packs exist. A release without packs sees no
// ID.
func TestHybridRepoID(t *testing.T) {
	ctx := t.Context()
	fs := vfs.NewMem()
	s := openTestHybrid(t, fs)
	is := func(when, want string) {
		t.Helper()
		got, err := s.Get(ctx, RepoIDKey)
		if string(got) != want || (want == "") != errors.Is(err, ds.ErrNotFound) {
			t.Errorf("%s the name is %q, %v", when, got, err)
		}
	}
	reopen := func(meanwhile func()) {
		t.Helper()
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		meanwhile()
		s = openTestHybrid(t, fs)
	}
	put := func(name string) {
		t.Helper()
		if err := WriteSynced(ctx, s, RepoIDKey, []byte(name)); err != nil {
			t.Fatal(err)
		}
	}
	is("at first", "")
	put("A")
	for i := range 4 {
		key, value := blockOf(strconv.Itoa(i), largeBlockSize)
		if err := s.Put(ctx, key, value); err != nil {
			t.Fatal(err)
		}
	}
	if s.packs.Load() == nil {
		t.Fatal("no block went to the packs")
	}
	is("with packs", "A")
	reopen(func() {
		old, err := openStore(fs, dbPath, 0)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := old.Get(ctx, RepoIDKey); !errors.Is(err, ds.ErrNotFound) {
			t.Errorf("an old program reads a name: %v", err)
		}
		if err := errors.Join(WriteSynced(ctx, old, RepoIDKey, []byte("B")), old.Close()); err != nil {
			t.Fatal(err)
		}
	})
	is("after an old program", "B")
	put("C")
	reopen(func() {})
	is("written anew", "C")
	reopen(func() {
		if err := fs.RemoveAll(dbPath + packsSuffix); err != nil {
			t.Fatal(err)
		}
	})
	is("without the packs", "")
	put("D")
	is("afterwards", "D")
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

// A failed sync returns an error and loses nothing once the disk recovers.
func TestHybridOnFullDisk(t *testing.T) {
	ctx := t.Context()
	full := &errorfs.Toggle{Injector: errorfs.InjectorFunc(func(op errorfs.Op) error {
		if (op.Kind == errorfs.OpFileSync || op.Kind == errorfs.OpFileSyncData) && strings.Contains(op.Path, packsSuffix) {
			return syscall.ENOSPC
		}
		return nil
	})}
	s := openTestHybrid(t, errorfs.Wrap(vfs.NewMem(), full))
	write := func(from int) {
		t.Helper()
		for i := range 4 {
			key, value := blockOf(strconv.Itoa(from+i), largeBlockSize)
			if err := s.Put(ctx, key, value); err != nil {
				t.Fatal(err)
			}
		}
	}
	write(0)
	if err := s.Sync(ctx, ds.NewKey("/")); err != nil {
		t.Fatal(err)
	}
	write(10)
	full.On()
	if err := s.Sync(ctx, ds.NewKey("/")); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("a sync on a full disk: %v", err)
	}
	if err := s.Put(ctx, ds.NewKey("/holdfast/pins/x"), nil); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("a record of blocks that are not on the disk: %v", err)
	}
	full.Off()
	if err := s.Sync(ctx, ds.NewKey("/")); err != nil {
		t.Errorf("with room again: %v", err)
	}
	for i := range 4 {
		key, want := blockOf(strconv.Itoa(10+i), largeBlockSize)
		if got, err := s.Get(ctx, key); err != nil || !bytes.Equal(got, want) {
			t.Errorf("with room again block %d has %d bytes: %v", i, len(got), err)
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}
