package blockrepo

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	ds "github.com/ipfs/go-datastore"
)

// Blocks recorded as lost are present again once their packs return.
func TestLostBlocksReappear(t *testing.T) {
	ctx := t.Context()
	fs := vfs.NewMem()
	lost, back := dbPath+packsSuffix, dbPath+".away"
	key := Key(rawBlock(t, bytes.Repeat([]byte("x"), largeBlockSize)).Cid())
	for _, step := range []struct {
		from, to string
		damaged  int
	}{{"", "", 0}, {lost, back, 1}, {back, lost, 0}} {
		if step.from != "" {
			if err := fs.Rename(step.from, step.to); err != nil {
				t.Fatal(err)
			}
		}
		s := openTestHybrid(t, fs)
		if step.from == "" {
			putMany(t, s, 0, 4)
			if err := s.Put(ctx, key, bytes.Repeat([]byte("x"), largeBlockSize)); err != nil {
				t.Fatal(err)
			}
		}
		d, err := OpenCorruptBlocks(ctx, s, make(chan struct{}, 1), slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		if step.damaged > 0 {
			if err := d.RecordMissing(ctx, key); err != nil {
				t.Fatal(err)
			}
		}
		if got := len(d.List()); got != step.damaged {
			t.Errorf("%d blocks are damaged, want %d", got, step.damaged)
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// watchedStore lets a test answer or observe calls.
type watchedStore struct {
	ds.Datastore
	has  func() (bool, error)
	sync func()
}

func (s watchedStore) Has(context.Context, ds.Key) (bool, error) { return s.has() }
func (s watchedStore) Sync(ctx context.Context, key ds.Key) error {
	s.sync()
	return s.Datastore.Sync(ctx, key)
}

// A block is recorded as missing only if the disk confirms it. It may have arrived meanwhile, and a
// read error proves nothing.
func TestRecordMissingNeedsCertainty(t *testing.T) {
	for _, test := range []struct {
		name string
		has  bool
		err  error
		gone int
	}{{"gone", false, nil, 1}, {"came meanwhile", true, nil, 0}, {"cannot tell", false, syscall.EMFILE, 0}} {
		t.Run(test.name, func(t *testing.T) {
			inner := openTestHybrid(t, vfs.NewMem())
			defer inner.Close()
			store := watchedStore{inner, func() (bool, error) { return test.has, test.err }, func() {}}
			key, _ := blockOf("x", 20)
			for _, again := range []bool{false, true} { // and after a restart
				d, err := OpenCorruptBlocks(t.Context(), store, make(chan struct{}, 1), slog.New(slog.DiscardHandler))
				if err != nil {
					t.Fatal(err)
				}
				if !again {
					if err := d.RecordMissing(t.Context(), key); !errors.Is(err, test.err) {
						t.Error(err)
					}
				}
				if got := len(d.List()); got != test.gone {
					t.Errorf("%d blocks are gone, want %d", got, test.gone)
				}
			}
		})
	}
}

// A block recorded as lost is cleared once the disk shows it, even if the lookup failed at start.
// It stays lost while lookups fail.
func TestRecordMissingRechecks(t *testing.T) {
	inner := openTestHybrid(t, vfs.NewMem())
	defer inner.Close()
	key, _ := blockOf("x", 20)
	has, cannot := false, error(nil)
	store := watchedStore{inner, func() (bool, error) { return has, cannot }, func() {}}
	var d *CorruptBlocks
	for _, step := range []struct {
		restart, has bool
		cannot       error
		gone         int
	}{{true, false, nil, 1}, {true, false, syscall.EMFILE, 1}, {false, false, syscall.EMFILE, 1}, {false, true, nil, 0}} {
		has, cannot = step.has, step.cannot
		if step.restart {
			var err error
			if d, err = OpenCorruptBlocks(t.Context(), store, make(chan struct{}, 1), slog.New(slog.DiscardHandler)); err != nil {
				t.Fatal(err)
			}
		}
		if err := d.RecordMissing(t.Context(), key); err != nil {
			t.Error(err)
		}
		if got := len(d.List()); got != step.gone {
			t.Errorf("%+v: %d blocks are gone", step, got)
		}
	}
}

// Recording a corrupt block does not block readers or other recorders.
func TestRecordingDoesNotBlockReaders(t *testing.T) {
	inner := openTestHybrid(t, vfs.NewMem())
	defer inner.Close()
	var d *CorruptBlocks
	synced := 0
	store := watchedStore{inner, nil, func() {
		synced++
		for _, lock := range []interface {
			TryLock() bool
			Unlock()
		}{&d.mu, &d.recordsMu} {
			if !lock.TryLock() {
				t.Error("a lock is held while the disk syncs")
				continue
			}
			lock.Unlock()
		}
	}}
	d, err := OpenCorruptBlocks(t.Context(), store, make(chan struct{}, 1), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	key, _ := blockOf("x", 20)
	if err := d.Add(t.Context(), key, "why"); !IsMissing(err) || synced != 1 {
		t.Errorf("%v, after %d syncs", err, synced)
	}
}

// A read may fetch a lost block, after which its pin counts as complete without being pinned again. (INV-PINNED)
func TestRepairSurvivesAPowerCut(t *testing.T) {
	for _, size := range []int{20, largeBlockSize} {
		ctx, fs := t.Context(), vfs.NewCrashableMem()
		inner := openTestHybrid(t, fs)
		d, err := OpenCorruptBlocks(ctx, inner, make(chan struct{}, 1), slog.New(slog.DiscardHandler))
		must(t, err)
		block := rawBlock(t, bytes.Repeat([]byte("x"), size))
		key := Key(block.Cid())
		must(t, d.RecordMissing(ctx, key))
		must(t, NewStore(inner, spaceFor(t, 1<<30), d, true).Put(ctx, key, block.RawData()))
		must(t, d.Check(key))
		restarted := openTestHybrid(t, fs.CrashClone(vfs.CrashCloneCfg{}))
		if got, err := restarted.Get(ctx, key); err != nil || !bytes.Equal(got, block.RawData()) {
			t.Errorf("a block of %d bytes has %d: %v", size, len(got), err)
		}
		must(t, errors.Join(inner.Close(), restarted.Close()))
	}
}
