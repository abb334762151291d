package blockrepo

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/api"
)

// recordStore counts the lookups of records and the reads of blocks, and can fail or observe calls.
type recordStore struct {
	ds.Batching
	lookups, reads int
	getErr, putErr error // for records
	sync, put      func()
}

func (s *recordStore) Get(ctx context.Context, key ds.Key) ([]byte, error) {
	if isBlock(key) {
		s.reads++
	} else if s.lookups++; s.getErr != nil {
		return nil, s.getErr
	}
	return s.Batching.Get(ctx, key)
}

func (s *recordStore) Put(ctx context.Context, key ds.Key, value []byte) error {
	if !isBlock(key) && s.putErr != nil {
		return s.putErr
	}
	defer s.put()
	return s.Batching.Put(ctx, key, value)
}

func (s *recordStore) Sync(context.Context, ds.Key) error {
	s.sync()
	return nil
}

// badDisk is a store with more blocks than its set of corrupt blocks holds in memory.
type badDisk struct {
	*Store
	t      *testing.T
	inner  *recordStore
	blocks []blocks.Block
}

func newBadDisk(t *testing.T, extra int) *badDisk {
	d := &badDisk{t: t, inner: &recordStore{Batching: ds.NewMapDatastore(), sync: func() {}, put: func() {}}}
	for i := range maxCorruptBlocks + extra {
		d.blocks = append(d.blocks, blocks.NewBlock(fmt.Append(nil, "block ", i)))
	}
	d.restart()
	return d
}

func (d *badDisk) restart() {
	corrupt, err := OpenCorruptBlocks(d.t.Context(), d.inner, make(chan struct{}, 1), slog.New(slog.DiscardHandler))
	must(d.t, err)
	d.Store = NewStore(d.inner, spaceFor(d.t, 1<<30), corrupt, false)
}

// rot corrupts blocks and reads them.
func (d *badDisk) rot(some ...blocks.Block) {
	d.t.Helper()
	for _, b := range some {
		must(d.t, d.inner.Put(d.t.Context(), Key(b.Cid()), []byte("rot")))
		if _, err := d.Get(d.t.Context(), Key(b.Cid())); !IsMissing(err) {
			d.t.Fatalf("read of %s: %v", b.RawData(), err)
		}
	}
}

func (d *badDisk) expectStored(want bool, some ...blocks.Block) {
	d.t.Helper()
	for _, b := range some {
		has, err := d.Has(d.t.Context(), Key(b.Cid()))
		_, sizeErr := d.GetSize(d.t.Context(), Key(b.Cid()))
		if has != want || err != nil || IsMissing(sizeErr) == want {
			d.t.Fatalf("%s is stored: %v, %v; its size is read with %v", b.RawData(), has, err, sizeErr)
		}
	}
}

func (d *badDisk) expectCount(want int) {
	d.t.Helper()
	_, _, now := d.corrupt.Counts()
	if listed := len(d.corrupt.List()); now != want || listed > min(want, maxCorruptBlocks) || listed == 0 && want > 0 {
		d.t.Fatalf("%d blocks are counted and %d listed, of %d", now, listed, want)
	}
}

// INV-PINNED
func TestCorruptBlocksBeyondTheLimitCountAsMissing(t *testing.T) {
	ctx, d := t.Context(), newBadDisk(t, 5)
	last := d.blocks[len(d.blocks)-1]
	d.rot(d.blocks[:len(d.blocks)-1]...)
	<-d.corrupt.changed
	if d.rot(last); len(d.corrupt.changed) == 0 {
		t.Error("the last block is not signalled")
	}
	for range 2 {
		d.inner.reads, d.rereads.next = 0, time.Now().Add(time.Hour) // as after a slow reread
		if d.expectStored(false, d.blocks...); d.inner.reads > 0 {
			t.Errorf("lookups read %d blocks", d.inner.reads)
		}
		_ = d.corrupt.Add(ctx, Key(last.Cid()), "again") // it always returns an error
		d.expectCount(len(d.blocks))
		alerts := d.corrupt.Conditions(time.Now())
		if got := alerts[len(alerts)-1].Count; int(got) != len(d.blocks)-maxBlockAlerts {
			t.Errorf("the last alert counts %d blocks", got)
		}
		d.restart()
	}
	must(t, d.Delete(ctx, Key(last.Cid())))
	for i, b := range d.blocks[:len(d.blocks)-1] {
		must(t, d.Put(ctx, Key(b.Cid()), b.RawData()))
		if left := len(d.blocks) - 2 - i; left < 10 || i%2000 == 0 {
			d.expectCount(left)
		}
	}
	d.inner.lookups = 0
	if d.expectStored(true, d.blocks[:len(d.blocks)-1]...); d.inner.lookups > 0 {
		t.Errorf("a healthy store looks up %d records", d.inner.lookups)
	}
}

// The list shows the other blocks once those on it are repaired.
func TestCorruptListIsRefilled(t *testing.T) {
	ctx, d := t.Context(), newBadDisk(t, 5)
	d.rot(d.blocks...)
	<-d.corrupt.changed
	for _, c := range d.corrupt.List() {
		must(t, d.Delete(ctx, Key(c)))
	}
	if listed := len(d.corrupt.List()); listed != 5 || len(d.corrupt.changed) == 0 {
		t.Errorf("%d blocks are listed, with %d signals", listed, len(d.corrupt.changed))
	}
}

func TestCorruptBlocksBeyondTheLimitWithFailingRecords(t *testing.T) {
	ctx, d := t.Context(), newBadDisk(t, 2)
	unlisted, unwritten := d.blocks[maxCorruptBlocks], d.blocks[maxCorruptBlocks+1]
	d.rot(d.blocks[:maxCorruptBlocks+1]...)

	d.inner.getErr = syscall.EMFILE
	if has, err := d.Has(ctx, Key(unlisted.Cid())); has || !errors.Is(err, syscall.EMFILE) {
		t.Errorf("a block whose record is unreadable is stored: %v, %v", has, err)
	}
	d.inner.getErr, d.inner.putErr = nil, syscall.EIO
	d.rot(unwritten)
	d.inner.putErr = nil
	d.expectStored(false, unwritten)

	d.rereads.next = time.Now().Add(time.Hour)                // a reread would wait for the sync that calls it
	d.inner.sync = func() { d.expectStored(false, unlisted) } // until the repair is durable
	must(t, d.Put(ctx, Key(unlisted.Cid()), unlisted.RawData()))
	d.expectStored(true, unlisted)
}

// A reread finds the new bytes of a block before their sync ends.
func TestRereadWaitsForTheSyncOfARepair(t *testing.T) {
	ctx, d := t.Context(), newBadDisk(t, 0)
	block := d.blocks[0]
	d.rot(block)
	var reader sync.WaitGroup
	var durable atomic.Bool
	d.inner.sync = sync.OnceFunc(func() {
		rewritten := make(chan struct{})
		d.inner.put = func() { close(rewritten) }
		reader.Go(func() {
			if has, err := d.Has(ctx, Key(block.Cid())); !has || err != nil || !durable.Load() {
				t.Errorf("stored: %v, %v; durable: %v", has, err, durable.Load())
			}
		})
		<-rewritten
		runtime.Gosched() // a reader that does not wait can finish now
		durable.Store(true)
	})
	must(t, d.Put(ctx, Key(block.Cid()), block.RawData()))
	reader.Wait()
	d.expectCount(0)
}

func TestLostBlocksBeyondTheLimitReturn(t *testing.T) {
	for name, notice := range map[string]func(*badDisk){
		"at start":      (*badDisk).restart,
		"while running": func(d *badDisk) { must(d.t, d.corrupt.clearReturned(d.t.Context())) },
	} {
		t.Run(name, func(t *testing.T) {
			ctx, d := t.Context(), newBadDisk(t, 5)
			d.corrupt.absentDisks = func() []string { return nil }
			for _, b := range d.blocks {
				must(t, d.corrupt.RecordMissing(ctx, Key(b.Cid())))
			}
			if got := d.corrupt.Conditions(time.Now()); len(got) != 1 || got[0].Name != api.AlertPinsLost || int(got[0].Count) != len(d.blocks) {
				t.Errorf("the alerts are %+v", got)
			}
			for _, b := range d.blocks[1:] {
				must(t, d.inner.Put(ctx, Key(b.Cid()), b.RawData()))
			}
			notice(d)
			d.expectStored(true, d.blocks[1:]...)
			d.expectCount(1)
		})
	}
}
