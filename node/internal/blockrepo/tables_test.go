package blockrepo

import (
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// Many small blocks cause few files and few writes.
func TestSmallBlocksShareFiles(t *testing.T) {
	slow.Test(t)
	var made, writes atomic.Int64
	count := errorfs.InjectorFunc(func(op errorfs.Op) error {
		switch {
		case !strings.HasSuffix(op.Path, ".blob"):
		case op.Kind == errorfs.OpCreate:
			made.Add(1)
		case op.Kind == errorfs.OpFileWrite:
			writes.Add(1)
		}
		return nil
	})
	s := openTestHybrid(t, errorfs.Wrap(vfs.NewMem(), count))
	defer s.Close()
	const blocks, size = 10_000, 5 << 10
	for begin := 0; begin < blocks; begin += 100 {
		b, err := s.Batch(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for n := range 100 {
			key, _ := blockOf(fmt.Sprint(begin+n), 0)
			if err := b.Put(t.Context(), key, random(size)); err != nil {
				t.Fatal(err)
			}
		}
		if err := b.Commit(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.db.DB.Flush(); err != nil {
		t.Fatal(err)
	}
	const total = blocks * size
	if n := made.Load(); n > total/(4<<20) {
		t.Errorf("%d MiB of small blocks are in %d files", total>>20, n)
	}
	if n := writes.Load(); n > total/(64<<10) {
		t.Errorf("%d MiB of small blocks took %d writes", total>>20, n)
	}
}

// A failed blob file rewrite is not retried immediately.
func TestBlobRewriteBacksOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(blobRewriteRetry)
		o := pebbleOptions(new(atomic.Bool))
		rewrites := func() bool { return o.Experimental.ValueSeparationPolicy().TargetGarbageRatio < 1 }
		o.EventListener.BlobFileRewriteEnd(pebble.BlobFileRewriteInfo{})
		if !rewrites() {
			t.Error("none is rewritten after one that went well")
		}
		o.EventListener.BlobFileRewriteEnd(pebble.BlobFileRewriteInfo{Err: syscall.ENOSPC})
		if rewrites() {
			t.Error("it goes on at once after one that failed")
		}
		time.Sleep(blobRewriteRetry)
		if !rewrites() {
			t.Error("none is rewritten a while later")
		}
	})
}
