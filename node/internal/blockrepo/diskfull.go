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
	"github.com/holdfast-ipfs/holdfast/internal/reserve"
)

// diskFullRetry is the delay between attempts to write a table on a full disk. Pebble retries
// without a delay, which would saturate the CPU and flood the log.
const diskFullRetry = time.Second

var errDiskFull = api.Errorf(api.CodeNoSpace, "the disk is completely full, and garbage collection needs a few MiB to reclaim space: "+
	"delete or move another file on the disk and collect garbage again")

// diskFullFS detects that Pebble cannot write a table because the disk is full. Pebble retries
// forever and does not report this to waiting callers.
type diskFullFS struct {
	vfs.FS
	lastFailure *atomic.Int64 // time of the last such failure, in Unix nanoseconds
	failed      chan struct{} // signalled on each failure; capacity 1
}

func newDiskFullFS(fs vfs.FS) diskFullFS {
	return diskFullFS{FS: fs, lastFailure: new(atomic.Int64), failed: make(chan struct{}, 1)}
}

func (f diskFullFS) Unwrap() vfs.FS { return f.FS }

// Create creates a file. It delays a table after a recent failure, and retries a write-ahead log
// until there is space, because Pebble exits if it cannot create one.
func (f diskFullFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	table := strings.HasSuffix(name, ".sst") || strings.HasSuffix(name, ".blob")
	if table && time.Since(time.Unix(0, f.lastFailure.Load())).Abs() < diskFullRetry {
		time.Sleep(diskFullRetry)
	}
	file, err := f.FS.Create(name, category)
	for strings.HasSuffix(name, ".log") && reserve.Full(err) {
		_ = f.noteError(err)
		time.Sleep(diskFullRetry)
		file, err = f.FS.Create(name, category)
	}
	if !table {
		return file, err
	}
	if f.noteError(err) != nil {
		return nil, err
	}
	buffer := tableBufferSize
	if usage, err := f.GetDiskUsage(f.PathDir(name)); err == nil && usage.AvailBytes < reserve.MinFree {
		buffer = 1 // unbuffered: Pebble cannot recover if the final flush of a table fails
	}
	return tableFile{file, f, bufio.NewWriterSize(file, buffer), new(atomic.Bool)}, nil
}

func (f diskFullFS) noteError(err error) error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		f.lastFailure.Store(time.Now().UnixNano())
		signal(f.failed)
	}
	return err
}

// cancelIfFull runs do, and cancels it with errDiskFull if a table write fails for lack of space.
func (f diskFullFS) cancelIfFull(ctx context.Context, do func(context.Context) error) error {
	f.reset()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		select {
		case <-f.failed:
			cancel(errDiskFull)
		case <-ctx.Done():
		}
	}()
	err := do(ctx)
	if err != nil && errors.Is(context.Cause(ctx), errDiskFull) {
		return errDiskFull
	}
	return err
}

// abandonIfFull runs do. If a table write fails for lack of space, it returns nil and leaves do running.
func (f diskFullFS) abandonIfFull(do func() error) error {
	f.reset()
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
func (f diskFullFS) reset() {
	select {
	case <-f.failed:
	default:
	}
}

// tableBufferSize batches Pebble's 4 KiB writes to a table.
const tableBufferSize = 128 << 10

// tableFile is a table or blob file that is being written.
type tableFile struct {
	vfs.File
	fs       diskFullFS
	out      *bufio.Writer // buffers File
	reported *atomic.Bool
}

// noteError signals only the file's first error, because the buffer keeps returning it even after
// space is freed.
func (t tableFile) noteError(err error) error {
	if err == nil || t.reported.Swap(true) {
		return err
	}
	return t.fs.noteError(err)
}

func (t tableFile) Write(p []byte) (int, error) {
	n, err := t.out.Write(p)
	return n, t.noteError(err)
}

func (t tableFile) afterFlush(do func() error) error {
	err := t.out.Flush()
	if err == nil {
		err = do()
	}
	return t.noteError(err)
}

func (t tableFile) Sync() error { return t.afterFlush(t.File.Sync) }

func (t tableFile) SyncData() error { return t.afterFlush(t.File.SyncData) }

func (t tableFile) SyncTo(length int64) (all bool, err error) {
	err = t.afterFlush(func() error {
		all, err = t.File.SyncTo(length)
		return err
	})
	return all, err
}

func (t tableFile) Close() error {
	return errors.Join(t.afterFlush(func() error { return nil }), t.File.Close())
}
