package fencefs

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Fence wraps the file system under one Pebble database. Pebble does not tolerate write errors:
// depending on the operation it panics, possibly in the background, exits, or retries forever.
//
// The first failed write trips the fence. From then on every write is dropped but appears to
// succeed, so Pebble can be closed normally and the disk looks as if the process had crashed at
// that moment. The owner must check Err before relying on a write, and must route Pebble's Fatalf
// to the fence.
type Fence struct {
	vfs.FS
	dir, name string
	failure   atomic.Pointer[error]
	tripped   atomic.Bool
}

// New returns a Fence for the database in dir. what names the database in errors, such as "pinset".
func New(fs vfs.FS, dir, what string) *Fence { return &Fence{FS: fs, dir: dir, name: what} }

// Fail marks the database as failed. Only the first error is kept.
func (f *Fence) Fail(err error) {
	err = NoSpace(f.dir, err)
	f.failure.CompareAndSwap(nil, &err)
}

// Err returns the first failure, or nil. After a failure, any write since the last nil result may be lost.
func (f *Fence) Err() error {
	if err := f.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// Fatalf implements the method of pebble.Logger by marking the database as failed. Pebble's default
// logger would exit the process.
func (f *Fence) Fatalf(format string, args ...any) {
	for _, arg := range args {
		if err, ok := arg.(error); ok {
			f.Fail(fmt.Errorf("%s database: %w", f.name, err))
			return
		}
	}
	f.Fail(fmt.Errorf(f.name+" database: "+format, args...))
}

// NoSpace adds the code no_space to an error caused by a full disk or an exceeded quota.
func NoSpace(dir string, err error) error {
	if vfs.IsNoSpaceError(err) || errors.Is(err, syscall.EDQUOT) {
		return api.Errorf(api.CodeNoSpace, "the disk under %s is full; free some space and restart the peer: %w", dir, err)
	}
	return err
}

var errFenced = errors.New("the file was not written because an earlier write failed")

// covers reports whether path is the database directory or a file in it.
func (f *Fence) covers(path string) bool {
	return path == f.dir || f.FS.PathDir(path) == f.dir
}

// do runs write. For a covered path it records and hides an error, and skips the write once the
// fence has tripped.
func (f *Fence) do(path, what string, write func() error) error {
	if !f.covers(path) {
		return write()
	}
	if f.tripped.Load() {
		return nil
	}
	if err := write(); err != nil {
		f.Fail(fmt.Errorf("%s in the %s database: %w", what, f.name, err))
		f.tripped.Store(true)
	}
	return nil
}

// create calls open to open a file for writing. If that or an earlier write in the database
// directory has failed, it returns a file that discards writes.
func (f *Fence) create(path string, open func() (vfs.File, error)) (vfs.File, error) {
	file := vfs.File(nullFile{})
	err := f.do(path, "create a file", func() error {
		opened, err := open()
		if err == nil {
			file = opened
		}
		return err
	})
	if err != nil || !f.covers(path) {
		return file, err
	}
	return &fencedFile{File: file, fence: f}, nil
}

// Create creates a fenced file. Before a marker file it syncs the directory. Pebble's markers name
// the current manifest and format, and Pebble syncs a marker together with the file it names. A
// crash could keep only the marker and leave a database that never opens again.
func (f *Fence) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if strings.HasPrefix(f.FS.PathBase(name), "marker.") && f.covers(name) {
		if err := f.do(name, "sync the directory", f.syncDir); err != nil {
			return nil, err
		}
	}
	return f.create(name, func() (vfs.File, error) {
		file, err := f.FS.Create(name, category)
		if err == nil && strings.HasSuffix(name, ".sst") {
			file = newBufferedFile(file)
		}
		return file, err
	})
}

// OpenReadWrite opens a file whose write errors are hidden from Pebble and reported by Err.
func (f *Fence) OpenReadWrite(name string, category vfs.DiskWriteCategory, opts ...vfs.OpenOption) (vfs.File, error) {
	return f.create(name, func() (vfs.File, error) { return f.FS.OpenReadWrite(name, category, opts...) })
}

// ReuseForWrite renames a file and opens it so that its write errors are reported only by Err.
func (f *Fence) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return f.create(to, func() (vfs.File, error) { return f.FS.ReuseForWrite(from, to, category) })
}

// OpenDir opens a directory. For the database directory, Sync errors are reported only by Err.
func (f *Fence) OpenDir(name string) (vfs.File, error) {
	dir, err := f.FS.OpenDir(name)
	if err != nil || !f.covers(name) {
		return dir, err
	}
	return &fencedFile{File: dir, fence: f}, nil
}

// Link creates a hard link. In the database directory it does nothing once a write has failed.
func (f *Fence) Link(from, to string) error {
	return f.do(to, "link a file", func() error { return f.FS.Link(from, to) })
}

// Remove removes a file. In the database directory it does nothing once a write has failed.
func (f *Fence) Remove(name string) error {
	return f.do(name, "remove a file", func() error { return f.FS.Remove(name) })
}

// RemoveAll removes a tree. In the database directory it does nothing once a write has failed.
func (f *Fence) RemoveAll(name string) error {
	return f.do(name, "remove files", func() error { return f.FS.RemoveAll(name) })
}

// Rename renames a file. In the database directory it does nothing once a write has failed.
func (f *Fence) Rename(from, to string) error {
	return f.do(to, "rename a file", func() error { return f.FS.Rename(from, to) })
}

func (f *Fence) syncDir() error {
	dir, err := f.FS.OpenDir(f.dir)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// Unwrap returns the underlying file system.
func (f *Fence) Unwrap() vfs.FS { return f.FS }

// fencedFile is a database file or directory whose writes go through the fence.
type fencedFile struct {
	vfs.File
	fence *Fence
}

func (f *fencedFile) do(what string, write func() error) error {
	return f.fence.do(f.fence.dir, what, write)
}

func (f *fencedFile) Write(data []byte) (int, error) {
	return len(data), f.do("write to a file", func() error {
		_, err := f.File.Write(data)
		return err
	})
}

func (f *fencedFile) WriteAt(data []byte, at int64) (int, error) {
	return len(data), f.do("write to a file", func() error {
		_, err := f.File.WriteAt(data, at)
		return err
	})
}

func (f *fencedFile) Preallocate(offset, length int64) error {
	return f.do("allocate a file", func() error { return f.File.Preallocate(offset, length) })
}

func (f *fencedFile) Sync() error { return f.do("sync", f.File.Sync) }

func (f *fencedFile) SyncData() error { return f.do("sync", f.File.SyncData) }

func (f *fencedFile) SyncTo(length int64) (full bool, err error) {
	err = f.do("sync", func() (err error) {
		full, err = f.File.SyncTo(length)
		return err
	})
	return full, err
}

// Stat hides errors as Write does, because Pebble panics if it cannot stat a WAL that it will write.
func (f *fencedFile) Stat() (info vfs.FileInfo, err error) {
	info = nullInfo{}
	err = f.do("stat a file", func() error {
		got, err := f.File.Stat()
		if err == nil {
			info = got
		}
		return err
	})
	return info, err
}

// Close closes the file, even after a failed write. An error is reported only by Fence.Err.
func (f *fencedFile) Close() error {
	err := f.File.Close()
	return f.do("close a file", func() error { return err })
}

// nullFile replaces a file that could not be created. It discards writes.
type nullFile struct{}

func (nullFile) Close() error                              { return nil }
func (nullFile) Read([]byte) (int, error)                  { return 0, errFenced }
func (nullFile) ReadAt([]byte, int64) (int, error)         { return 0, errFenced }
func (nullFile) Write(data []byte) (int, error)            { return len(data), nil }
func (nullFile) WriteAt(data []byte, _ int64) (int, error) { return len(data), nil }
func (nullFile) Preallocate(int64, int64) error            { return nil }
func (nullFile) Stat() (vfs.FileInfo, error)               { return nullInfo{}, nil }
func (nullFile) Sync() error                               { return nil }
func (nullFile) SyncTo(int64) (bool, error)                { return false, nil }
func (nullFile) SyncData() error                           { return nil }
func (nullFile) Prefetch(int64, int64) error               { return nil }
func (nullFile) Fd() uintptr                               { return vfs.InvalidFd }

// nullInfo describes an empty file.
type nullInfo struct{}

func (nullInfo) Name() string           { return "" }
func (nullInfo) Size() int64            { return 0 }
func (nullInfo) Mode() fs.FileMode      { return 0 }
func (nullInfo) ModTime() time.Time     { return time.Time{} }
func (nullInfo) IsDir() bool            { return false }
func (nullInfo) Sys() any               { return nil }
func (nullInfo) DeviceID() vfs.DeviceID { return vfs.DeviceID{} }
