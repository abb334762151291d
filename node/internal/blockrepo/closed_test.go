package blockrepo

import (
	"bytes"
	"errors"
	"log/slog"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	ds "github.com/ipfs/go-datastore"
)

// Reading a block after Close returns an error instead of panicking.
func TestReadAfterClose(t *testing.T) {
	ctx := t.Context()
	s := openTestHybrid(t, vfs.NewMem())
	d, err := OpenCorruptBlocks(ctx, s, make(chan struct{}, 1), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	guarded := NewStore(s, nil, d, true)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	key, _ := blockOf("late", 100)
	if _, err := guarded.Has(ctx, key); !errors.Is(err, errStoreClosed) {
		t.Errorf("it said %v", err)
	}
}

// Bitswap may still read while the node closes. Pebble panics if it is closed during the read of a table.
func TestCloseWaitsForReads(t *testing.T) {
	var armed atomic.Bool
	reading, proceed := make(chan struct{}), make(chan struct{})
	s := openTestHybrid(t, errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileReadAt && strings.HasSuffix(op.Path, ".sst") && armed.CompareAndSwap(true, false) {
			close(reading)
			<-proceed
		}
		return nil
	})))
	key, value := blockOf("in a table", 100)
	if err := errors.Join(s.Put(t.Context(), key, value), s.db.DB.Flush()); err != nil {
		t.Fatal(err)
	}
	for !s.db.DB.Metrics().Table.InitialStatsCollectionComplete || s.db.DB.Metrics().Table.PendingStatsCollectionCount > 0 {
		runtime.Gosched() // Pebble reads new tables too
	}
	armed.Store(true)
	read, closed := make(chan error), make(chan error)
	go func() {
		_, err := s.Get(t.Context(), key)
		read <- err
	}()
	<-reading
	go func() { closed <- s.Close() }()
	for {
		if _, err := s.Has(t.Context(), ds.NewKey("/other")); errors.Is(err, errStoreClosed) {
			break
		}
		runtime.Gosched()
	}
	close(proceed)
	if err := errors.Join(<-read, <-closed); err != nil {
		t.Error(err)
	}
}

func TestCloseWithAnOpenIteratorLosesNothing(t *testing.T) {
	fs := vfs.NewMem()
	s := openTestHybrid(t, fs)
	key, value := blockOf("in a table", 100)
	if err := errors.Join(s.Put(t.Context(), key, value), s.db.DB.Flush()); err != nil {
		t.Fatal(err)
	}
	if iter, err := s.db.DB.NewIter(nil); err != nil || !iter.First() {
		t.Fatal("the table has no key:", err)
	}
	if err := s.Close(); err == nil {
		t.Error("Close did not report the iterator")
	}
	s = openTestHybrid(t, fs)
	defer s.Close()
	if got, err := s.Get(t.Context(), key); err != nil || !bytes.Equal(got, value) {
		t.Errorf("the block has %d bytes, %v", len(got), err)
	}
}
