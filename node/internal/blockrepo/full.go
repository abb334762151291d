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

// fullRest is the time between two tries to write a table on a full disk. Pebble itself
// takes none, and would fill processor and log.
const fullRest = time.Second

var errFull = api.Errorf(api.CodeNoSpace, "the disk is full to the last byte, and some must be written before the space of removed blocks is given back: delete or move another file on it, some MiB are enough, and collect garbage again")

// roomFS notices that Pebble's tables cannot be written for want of space, which Pebble
// tries again for ever and tells nobody who waits for it.
type roomFS struct {
	vfs.FS
	lately *atomic.Int64 // when it was so last, in Unix nanoseconds
	failed chan struct{} // receives each time; has room for one
}

func newRoomFS(fs vfs.FS) roomFS {
	return roomFS{FS: fs, lately: new(atomic.Int64), failed: make(chan struct{}, 1)}
}

// Unwrap gives Pebble the file system below.
func (f roomFS) Unwrap() vfs.FS { return f.FS }

// Create makes a file, after a rest if the last table did not fit. A log waits until there is room
// for it: without the next one Pebble ends the process.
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
		buffer = 1 // none: Pebble does not survive that the end of a table has no room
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

// whileRoom runs do, which is called off when a table does not fit.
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

// unlessFull runs do, and does not wait for it any longer when a table does not fit.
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

// forget takes no account of what did not fit before.
func (f roomFS) forget() {
	select {
	case <-f.failed:
	default:
	}
}

// tableBuffer gathers what is written to a table: Pebble hands it over by 4 KiB.
const tableBuffer = 128 << 10

// tableFile is a table, or values of one, that is being written.
type tableFile struct {
	vfs.File
	fs   roomFS
	out  *bufio.Writer // to File
	told *atomic.Bool
}

// note tells once that the table does not fit. The buffer has the same error for all that comes
// after it, also when there is room again.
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

// flushed does what needs all that was written to be in the file.
func (t tableFile) flushed(do func() error) error {
	err := t.out.Flush()
	if err == nil {
		err = do()
	}
	return t.note(err)
}

// Sync returns when all is on the disk.
func (t tableFile) Sync() error { return t.flushed(t.File.Sync) }

// SyncData is Sync without the times of the file.
func (t tableFile) SyncData() error { return t.flushed(t.File.SyncData) }

// SyncTo begins to bring the first bytes to the disk.
func (t tableFile) SyncTo(length int64) (all bool, err error) {
	err = t.flushed(func() error {
		all, err = t.File.SyncTo(length)
		return err
	})
	return all, err
}

// Close ends the file.
func (t tableFile) Close() error {
	return errors.Join(t.flushed(func() error { return nil }), t.File.Close())
}
