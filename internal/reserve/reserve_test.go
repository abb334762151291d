package reserve

import (
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// onFakeDisk returns a reserve on a fake disk, and a pointer to the disk's free space.
func onFakeDisk(t *testing.T, size, total uint64) (*Reserve, *uint64) {
	t.Helper()
	r := New(filepath.Join(t.TempDir(), "reserve"), size, slog.New(slog.DiscardHandler))
	free := total
	r.diskSpace = func(string) (uint64, uint64, error) { return free - min(free, r.Held()), total, nil }
	r.Check()
	if r.unsupported {
		t.Skip("this file system sets no space aside")
	}
	return r, &free
}

// The reserve is created when there is space, released when the disk is full, and recreated later.
func TestReserve(t *testing.T) {
	const mib = 1 << 20
	r, free := onFakeDisk(t, 4*mib, 1<<30)
	holds := func(when string, want uint64, full bool) {
		t.Helper()
		if got := r.Held(); got < want || got > want+want/8 {
			t.Errorf("%s it has %d bytes, want %d", when, got, want)
		}
		if missing := r.Missing(filepath.Dir(r.path)); missing != 4*mib-min(4*mib, r.Held()) {
			t.Errorf("%s %d bytes are missing", when, missing)
		}
		if alerts := r.Conditions(); full != (len(alerts) == 1) || full && !strings.Contains(alerts[0].Message, "is full") {
			t.Errorf("%s the alerts are %+v", when, alerts)
		}
	}
	holds("at the start", 4*mib, false)
	if info, err := os.Stat(r.path); err != nil || info.Size() != 0 {
		t.Errorf("who copies the folder copies %v, %v", info.Size(), err)
	}
	*free = 4*mib + lowSpace - 1
	r.Check()
	holds("on a full disk", 0, true)
	*free = 4*mib + createMargin(1<<30) - 1
	r.Check()
	holds("with a bit of space", 0, true)
	*free = 4*mib + createMargin(1<<30)
	r.Check()
	holds("with space", 4*mib, false)
	*free = 4 * mib
	r.Release()
	r.Release()
	holds("after a write that failed", 0, true)
}

// The reserve takes only a fraction of a small disk.
func TestSmallDisk(t *testing.T) {
	r, _ := onFakeDisk(t, 256<<20, 100<<20)
	if got := r.Held(); got > 11<<20 {
		t.Errorf("of a disk of 100 MiB it takes %d bytes", got)
	}
}

// The reserve does not take the space that repair and GC need, but does fit on a disk that stopped
// accepting blocks at the normal limit.
func TestDiskFullOfBlocks(t *testing.T) {
	const size, total = 64 << 20, 16 << 30
	r, free := onFakeDisk(t, size, total)
	*free = 0
	r.Release()
	*free = Headroom(total)
	r.Check()
	if got := r.Held(); got != 0 {
		t.Errorf("it takes %d bytes of the %d that stay free of blocks", got, *free)
	}
	*free += r.Missing(filepath.Dir(r.path))
	r.Check()
	if got := r.Held(); got < size {
		t.Errorf("it has %d bytes, want %d", got, size)
	}
}

// Lowering the setting frees space, and zero frees all. Offline commands use the reserve that the peer
// left.
func TestSmallerReserve(t *testing.T) {
	const mib = 1 << 20
	r, free := onFakeDisk(t, 16*mib, 1<<30)
	r.size = 4 * mib
	r.Check()
	if got := r.Held(); got < 4*mib || got > 5*mib {
		t.Errorf("it has %d bytes, want 4 MiB", got)
	}
	left := Existing(r.path, r.logger)
	left.diskSpace = r.diskSpace
	left.Check()
	if got := left.Held(); got < 4*mib || got > 5*mib {
		t.Errorf("on a disk with free space %d bytes are left, want 4 MiB", got)
	}
	*free = 0
	if left.Check(); left.Held() != 0 {
		t.Errorf("of a full disk %d bytes are held", left.Held())
	}
	if none := Existing(r.path, r.logger); none != nil {
		t.Errorf("without a file there is %+v", none)
	}
	*free = 1 << 30
	r.Check()
	for range 2 {
		if err := Drop(r.path); err != nil || r.Held() != 0 {
			t.Errorf("%d bytes stay: %v", r.Held(), err)
		}
	}
}

// On a nearly full disk a smaller setting leaves a smaller reserve.
func TestSmallerOnAFullDisk(t *testing.T) {
	const mib = 1 << 20
	r, free := onFakeDisk(t, 16*mib, 1<<30)
	r.size, *free = 4*mib, 16*mib+lowSpace
	r.Check()
	if got := r.Held(); got < 4*mib || got > 5*mib {
		t.Errorf("it has %d bytes, want 4 MiB", got)
	}
}

// If the quota does not allow a larger reserve, the old one is kept.
func TestLargerThanTheQuota(t *testing.T) {
	const mib = 1 << 20
	r, _ := onFakeDisk(t, 4*mib, 1<<30)
	var log strings.Builder
	r.logger = slog.New(slog.NewTextHandler(&log, nil))
	r.size = 16 * mib
	r.diskSpace = func(string) (uint64, uint64, error) {
		if r.Held() > 8*mib { // creation fails its final check
			return 0, 1 << 30, nil
		}
		return 1 << 29, 1 << 30, nil
	}
	for range 2 {
		if r.Check(); r.Held() < 4*mib || r.Held() > 5*mib {
			t.Errorf("it has %d bytes, want the 4 MiB that it had", r.Held())
		}
	}
	if said := log.String(); strings.Count(said, "\n") != 1 || !strings.Contains(said, "4.0 MiB") {
		t.Errorf("it says %q", said)
	}
}

// An exceeded quota, which free space does not show, is retried with backoff.
func TestQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := onFakeDisk(t, 4<<20, 1<<30)
		for _, pause := range []time.Duration{minBackoff, 2 * minBackoff} {
			r.Release() // a write has failed
			r.Release() // and another one
			if alerts := r.Conditions(); len(alerts) != 1 || !strings.Contains(alerts[0].Message, "quota") {
				t.Errorf("the alerts are %+v", alerts)
			}
			time.Sleep(pause - 1)
			if r.Check(); r.Held() != 0 {
				t.Errorf("it is made again before %s have passed", pause)
			}
			time.Sleep(time.Nanosecond)
			if r.Check(); r.Held() == 0 || len(r.Conditions()) != 0 {
				t.Errorf("after %s it has %d bytes and the alerts are %+v", pause, r.Held(), r.Conditions())
			}
		}
		time.Sleep(maxBackoff + 2*minBackoff)
		r.Release()
		time.Sleep(minBackoff)
		if r.Check(); r.Held() == 0 {
			t.Error("what was long ago counts")
		}
	})
}

// A failed creation is retried with backoff.
func TestMakeFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := onFakeDisk(t, 4<<20, 1<<30)
		dir := filepath.Dir(r.path)
		r.path = filepath.Join(dir, "none", "reserve")
		r.Check()
		if err := os.Mkdir(filepath.Join(dir, "none"), 0o700); err != nil {
			t.Fatal(err)
		}
		if r.Check(); r.Held() != 0 {
			t.Error("it is tried again at once")
		}
		time.Sleep(minBackoff)
		if r.Check(); r.Held() == 0 {
			t.Error("it is not tried again")
		}
	})
}

// A file system that counts replicas reports more than the requested size.
func TestReplicas(t *testing.T) {
	r, _ := onFakeDisk(t, 4<<20, 1<<30)
	file, err := vfs.Default.OpenReadWrite(r.path, vfs.WriteCategoryUnspecified)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(file.Preallocate(0, 8<<20), file.Close()); err != nil {
		t.Fatal(err)
	}
	if r.Check(); r.Held() < 8<<20 {
		t.Errorf("it was made again, with %d bytes", r.Held())
	}
}

// A write that finds the disk full is retried and completes.
func TestWriteOnAFullDisk(t *testing.T) {
	full, given := false, 0
	why := syscall.ENOSPC
	mem := vfs.NewMem()
	disk := FS{FS: errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if full && op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
			return why
		}
		return nil
	})), release: func() { full = false; given++ }}
	full = true
	file, err := disk.Create("file", vfs.WriteCategoryUnspecified)
	if err != nil {
		t.Fatal(err)
	}
	for _, word := range []string{"one ", "two"} {
		full = true
		if n, err := io.WriteString(file, word); err != nil || n != len(word) {
			t.Errorf("%q: %d bytes, %v", word, n, err)
		}
	}
	full, why = true, syscall.EDQUOT // quota exceeded
	if err := disk.Rename("file", "renamed"); err != nil {
		t.Error(err)
	}
	if err := file.Close(); err != nil {
		t.Error(err)
	}
	read, err := mem.Open("renamed")
	if err != nil {
		t.Fatal(err)
	}
	if data, err := io.ReadAll(read); err != nil || string(data) != "one two" || given != 4 {
		t.Errorf("the file has %q, %v; the reserve was released %d times", data, err, given)
	}
}
