package blockrepo

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	ds "github.com/ipfs/go-datastore"
)

// faulty returns a store whose packs fail the given operations while fault is on.
func faulty(t *testing.T, err error, suffix string, kinds ...errorfs.OpKind) (s *hybridStore, fault *errorfs.Toggle) {
	t.Helper()
	fault = &errorfs.Toggle{Injector: errorfs.InjectorFunc(func(op errorfs.Op) error {
		for _, kind := range kinds {
			if op.Kind == kind && strings.Contains(op.Path, packsSuffix) && strings.HasSuffix(op.Path, suffix) {
				return err
			}
		}
		return nil
	})}
	s = openTestHybrid(t, errorfs.Wrap(vfs.NewMem(), fault))
	t.Cleanup(func() {
		fault.Off()
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s, fault
}

// putMany writes large blocks with scattered keys.
func putMany(t *testing.T, s *hybridStore, from, count int) {
	t.Helper()
	for i := from; i < from+count; i++ {
		key, value := blockOf(fmt.Sprintf("%03d", i*619%1000), largeBlockSize)
		if err := s.Put(t.Context(), key, value); err != nil {
			t.Fatal(err)
		}
	}
}

// Unreadable packs block neither writes nor database reads, however often their compaction fails.
func TestHybridWithUnreadablePacks(t *testing.T) {
	ctx := t.Context()
	s, damaged := faulty(t, syscall.EIO, ".car", errorfs.OpFileReadAt, errorfs.OpFileRead)
	small, value := blockOf("500-small", 100)
	if err := s.Put(ctx, small, value); err != nil {
		t.Fatal(err)
	}
	damaged.On()
	for i := range 60 {
		putMany(t, s, 4*i, 4)
		if err := s.Sync(ctx, ds.NewKey("/")); err != nil {
			t.Fatalf("sync %d: %v", i, err)
		}
	}
	if got, err := s.Get(ctx, small); err != nil || !bytes.Equal(got, value) {
		t.Errorf("a block of the database reads %q, %v", got, err)
	}
	large, _ := blockOf("857", 1)
	if _, err := s.Get(ctx, large); !errors.Is(err, syscall.EIO) {
		t.Errorf("a large block reads %v", err)
	}
}

// On a disk that stays full, every sync fails promptly.
func TestHybridOnDiskThatStaysFull(t *testing.T) {
	ctx := t.Context()
	s, full := faulty(t, syscall.ENOSPC, "", errorfs.OpFileSync, errorfs.OpFileSyncData)
	putMany(t, s, 0, 4)
	full.On()
	for i := range 200 {
		if err := s.Sync(ctx, ds.NewKey("/")); !errors.Is(err, syscall.ENOSPC) {
			t.Fatalf("sync %d: %v", i, err)
		}
	}
}
