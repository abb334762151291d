package blockrepo

import (
	"bufio"
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/reserve"
)

// diskFullRetry is the delay between attempts to write a table on a full disk. Pebble retries
// without a delay, which would saturate the CPU and flood the log.
const fullRest = time.Second

var errFull = api.Errorf(api.CodeNoSpace, "the disk is completely full, and garbage collection needs a few MiB to reclaim space: "+
	"delete or move another file on the disk and collect garbage again")

// diskFullFS detects that Pebble cannot write a table because the disk is full. Pebble retries
// forever and does not report this to waiting callers.
type roomFS struct {
	vfs.FS
	lately *atomic.Int64 // time of the last such failure, in Unix nanoseconds
	failed chan struct{} // signalled on each failure; capacity 1
}

func newRoomFS(fs vfs.FS) roomFS {
	return roomFS{FS: fs, lately: new(atomic.Int64), failed: make(chan struct{}, 1)}
}

// Unwrap returns the underlying file system.
func (f roomFS) Unwrap() vfs.FS { return f.FS }

// Create creates a file. It delays a table after a recent failure, and retries a write-ahead log
// until there is space, because Pebble exits if it cannot create one.
func (f roomFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	table := strings.HasSuffix(name, ".sst") || strings.HasSuffix(name, ".blob")
	if table && time.Since(time.Unix(0, f.lately.Load())) < fullRest {
		time.Sleep(fullRest)
	}
	file, err := f.FS.Create(name, category)
	for strings.HasSuffix(name, ".log") && reserve.Full(err) {
		_ = f.note(err)
		time.Sleep(fullRest)
		file, err = f.FS.Create(name, category)
	}
	if !table {
		return file, err
	}
	if f.note(err) != nil {
		return nil, err
	}
	buffer := tableBuffer
	if usage, err := f.GetDiskUsage(f.PathDir(name)); err == nil && usage.AvailBytes < reserve.Least {
		buffer = 1 // unbuffered: Pebble cannot recover if the final flush of a table fails
	}
	return tableFile{file, f, bufio.NewWriterSize(file, buffer), new(atomic.Bool)}, nil
}

func (f roomFS) note(err error) error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		f.lately.Store(time.Now().UnixNano())
		select {
		case f.failed <- struct{}{}:
		default:
		}
	}
	return err
}

// cancelIfFull runs do, and cancels it with errDiskFull if a table write fails for lack of space.
func (f roomFS) whileRoom(ctx context.Context, do func(context.Context) error) error {
	f.forget()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		select {
		case <-f.failed:
			cancel(errFull)
		case <-ctx.Done():
		}
	}()
	err := do(ctx)
	if err != nil && errors.Is(context.Cause(ctx), errFull) {
		return errFull
	}
	return err
}

// abandonIfFull runs do, and stops waiting for it if a table write fails for lack of space.
func (f roomFS) unlessFull(do func() error) error {
	f.forget()
	done := make(chan error, 1)
	go func() { done <- do() }()
	select {
	case err := <-done:
		return err
	case <-f.failed:
		return nil
	}
}

// reset discards an earlier failure signal.
func (f roomFS) forget() {
	select {
	case <-f.failed:
	default:
	}
}

// tableBufferSize batches Pebble's 4 KiB writes to a table.
const tableBuffer = 128 << 10

// tableFile is a table or blob file that is being written.
type tableFile struct {
	vfs.File
	fs   roomFS
	out  *bufio.Writer // buffers File
	told *atomic.Bool
}

// noteError signals only the file's first error, because the buffer keeps returning it even after
// space is freed.
func (t tableFile) note(err error) error {
	if err == nil || t.told.Swap(true) {
		return err
	}
	return t.fs.note(err)
}

func (t tableFile) Write(p []byte) (int, error) {
	n, err := t.out.Write(p)
	return n, t.note(err)
}

// afterFlush flushes the buffer and then calls do.
func (t tableFile) flushed(do func() error) error {
	err := t.out.Flush()
	if err == nil {
		err = do()
	}
	return t.note(err)
}

// Sync implements vfs.File.
func (t tableFile) Sync() error { return t.flushed(t.File.Sync) }

// SyncData implements vfs.File.
func (t tableFile) SyncData() error { return t.flushed(t.File.SyncData) }

// SyncTo implements vfs.File.
func (t tableFile) SyncTo(length int64) (all bool, err error) {
	err = t.flushed(func() error {
		all, err = t.File.SyncTo(length)
		return err
	})
	return all, err
}

// Close flushes and closes the file.
func (t tableFile) Close() error {
	return errors.Join(t.flushed(func() error { return nil }), t.File.Close())
}
