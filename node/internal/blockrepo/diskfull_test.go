package blockrepo

import (
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// On a completely full disk, compaction fails instead of hanging, and works once there is some
// space. Close does not hang either.
func TestCollectOnFullDisk(t *testing.T) {
	slow.Test(t)
	full := &errorfs.Toggle{Injector: errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileWrite && strings.HasSuffix(op.Path, ".sst") {
			return syscall.ENOSPC
		}
		return nil
	})}
	ctx := WithFullCompaction(t.Context())
	s := openTestHybrid(t, errorfs.Wrap(vfs.NewMem(), full))
	for n := range 40 {
		key, value := blockOf(fmt.Sprint(n), 100+n%2*largeBlockSize)
		if err := errors.Join(s.Put(ctx, key, value), s.Delete(ctx, key)); err != nil {
			t.Fatal(err)
		}
	}
	full.On()
	if err := s.CollectGarbage(ctx); api.CodeOf(err) != api.CodeNoSpace {
		t.Error(err)
	}
	full.Off()
	if err := s.CollectGarbage(ctx); err != nil {
		t.Errorf("with some room: %v", err)
	}
	key, value := blockOf("last", 100)
	full.On()
	if err := errors.Join(s.Put(ctx, key, value), s.Close()); err != nil {
		t.Errorf("closed on a full disk: %v", err)
	}
	full.Off()
	<-s.db.done
}

// A table that does not fit signals once, and not again on Close, which could cancel a later compaction.
func TestDiskFullIsSignalledOnce(t *testing.T) {
	full := &errorfs.Toggle{Injector: errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileWrite {
			return syscall.ENOSPC
		}
		return nil
	})}
	fs := newDiskFullFS(errorfs.Wrap(vfs.NewMem(), full))
	table, err := fs.Create("1.sst", vfs.WriteCategoryUnspecified)
	if err != nil {
		t.Fatal(err)
	}
	full.On()
	if _, err := table.Write(make([]byte, 2*tableBufferSize)); !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
	<-fs.failed
	full.Off()
	if err := table.Close(); err == nil {
		t.Error("a table without its end was closed without an error")
	}
	select {
	case <-fs.failed:
		t.Error("it was told again")
	default:
	}
}

// If the disk refuses new files, creating a write-ahead log signals the failure and retries.
func TestLogWaitsForSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		full := &errorfs.Toggle{Injector: errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind == errorfs.OpCreate {
				return syscall.ENOSPC
			}
			return nil
		})}
		fs := newDiskFullFS(errorfs.Wrap(vfs.NewMem(), full))
		full.On()
		made := make(chan error)
		go func() {
			file, err := fs.Create("1.log", vfs.WriteCategoryUnspecified)
			if err == nil {
				err = file.Close()
			}
			made <- err
		}()
		<-fs.failed
		select {
		case err := <-made:
			t.Fatalf("without room: %v", err)
		case <-time.After(time.Hour):
		}
		full.Off()
		if err := <-made; err != nil {
			t.Error(err)
		}
	})
}
