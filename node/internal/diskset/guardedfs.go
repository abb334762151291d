package diskset

import (
	"cmp"
	"errors"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// guardedFS is Volume.FS. It guards the methods that the pack store uses. After an error, an abandoned
// call may still use the buffer that it was given.
type guardedFS struct {
	vfs.FS
	v *Volume
}

func (g guardedFS) Unwrap() vfs.FS { return g.FS }

func (g guardedFS) open(after func(error) error, open func() (vfs.File, error)) (vfs.File, error) {
	inner, err := call(g.v, open)
	if err != nil {
		return nil, after(err)
	}
	f := &guardedFile{File: inner, v: g.v}
	f.users.Store(1)
	return f, nil
}

func (g guardedFS) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	return g.open(g.v.afterRead, func() (vfs.File, error) { return g.FS.Open(name, options...) })
}

func (g guardedFS) OpenDir(name string) (vfs.File, error) {
	return g.open(g.v.afterWrite, func() (vfs.File, error) { return g.FS.OpenDir(name) })
}

// OpenReadWrite creates a file. It checks before and after that the disk is mounted, so that nothing
// is left on its mount point.
func (g guardedFS) OpenReadWrite(name string, category vfs.DiskWriteCategory, options ...vfs.OpenOption) (vfs.File, error) {
	if err := g.v.Verify(); err != nil {
		return nil, err
	}
	return g.open(g.v.afterWrite, func() (vfs.File, error) {
		file, err := g.FS.OpenReadWrite(name, category, options...)
		if err != nil {
			return nil, err
		}
		if _, err := g.FS.Stat(g.PathJoin(g.v.Dir, MarkerFile)); err != nil {
			return nil, errors.Join(err, file.Close(), g.FS.Remove(name))
		}
		return file, nil
	})
}

func (g guardedFS) Remove(name string) error {
	return g.v.afterWrite(g.v.Do(func() error { return g.FS.Remove(name) }))
}

func (g guardedFS) Stat(name string) (vfs.FileInfo, error) {
	info, err := call(g.v, func() (vfs.FileInfo, error) { return g.FS.Stat(name) })
	if errors.Is(err, syscall.EIO) && g.v.badSectors.add(name, -1) {
		return info, cmp.Or(g.v.Verify(), err)
	}
	return info, g.v.afterRead(err)
}

// ReadAt opens a file, reads from it and closes it, as one call to the disk rather than three.
func (v *Volume) ReadAt(path string, data []byte, at int64) (int, error) {
	n, err := call(v, func() (int, error) { return readAt(v.raw, path, data, at) })
	if v.own {
		return n, err
	}
	if err == nil {
		v.readErrors.Store(0)
	} else if errors.Is(err, syscall.EIO) && v.badSectors.add(path, at) {
		return n, cmp.Or(v.Verify(), err)
	}
	return n, v.afterRead(err)
}

// guardedFile is a file of a guardedFS.
type guardedFile struct {
	vfs.File
	v         *Volume
	users     atomic.Int32 // running calls, plus one until Close
	closeOnce sync.Once
}

// use runs op with the deadline, and keeps the file open until op returns.
func use[T any](f *guardedFile, op func() (T, error)) (T, error) {
	return call(f.v, func() (none T, _ error) {
		for n := f.users.Load(); n > 0; n = f.users.Load() {
			if f.users.CompareAndSwap(n, n+1) {
				defer f.release()
				return op()
			}
		}
		return none, ErrFenced // only the files of a fenced volume are closed while in use
	})
}

func (f *guardedFile) release() {
	if f.users.Add(-1) == 0 {
		_ = f.File.Close() // see Close
	}
}

// Close does not wait for the disk and reports no error. Whatever was written has been synced or given up.
func (f *guardedFile) Close() error {
	f.closeOnce.Do(func() { go f.release() })
	return nil
}

func (f *guardedFile) ReadAt(data []byte, at int64) (int, error) {
	n, err := use(f, func() (int, error) { return f.File.ReadAt(data, at) })
	if err == nil {
		f.v.readErrors.Store(0)
	}
	return n, f.v.afterRead(err)
}

func (f *guardedFile) Prefetch(at, length int64) error {
	_, err := use(f, func() (bool, error) { return true, f.File.Prefetch(at, length) })
	return err
}

func (f *guardedFile) WriteAt(data []byte, at int64) (int, error) {
	n, err := use(f, func() (int, error) { return f.File.WriteAt(data, at) })
	return n, f.v.afterWrite(err)
}

func (f *guardedFile) SyncTo(length int64) (bool, error) {
	all, err := use(f, func() (bool, error) { return f.File.SyncTo(length) })
	return all, f.v.afterWrite(err)
}

func (f *guardedFile) Sync() error { return f.sync(f.File.Sync) }

func (f *guardedFile) SyncData() error { return f.sync(f.File.SyncData) }

// sync also checks that the disk is mounted, because an open file outlives a lazy unmount.
func (f *guardedFile) sync(op func() error) error {
	if _, err := use(f, func() (bool, error) { return true, op() }); err != nil {
		return f.v.afterWrite(err)
	}
	return f.v.Verify()
}
