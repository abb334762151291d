package reserve

import (
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// FS is a file system that releases the reserve and retries once when a write finds the disk full.
// It does not retry a sync: the data may be lost, and a second sync would not report that.
type FS struct {
	vfs.FS
	release func()
}

// On wraps fs so that a write that finds the disk full frees the reserved space and is retried.
func (r *Reserve) On(fs vfs.FS) vfs.FS {
	if r == nil {
		return fs
	}
	return FS{FS: fs, release: r.Release}
}

// RetryIfFull calls write. If the disk is full and release is not nil, it calls release and retries once.
func RetryIfFull(release func(), write func() error) error {
	err := write()
	if Full(err) && release != nil {
		release()
		err = write()
	}
	return err
}

func (f FS) open(open func() (vfs.File, error)) (file vfs.File, err error) {
	if err = RetryIfFull(f.release, func() error { file, err = open(); return err }); err != nil {
		return nil, err
	}
	return retryFile{file, f.release}, nil
}

// Create implements vfs.FS.
func (f FS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return f.open(func() (vfs.File, error) { return f.FS.Create(name, category) })
}

// OpenReadWrite implements vfs.FS.
func (f FS) OpenReadWrite(name string, category vfs.DiskWriteCategory, opts ...vfs.OpenOption) (vfs.File, error) {
	return f.open(func() (vfs.File, error) { return f.FS.OpenReadWrite(name, category, opts...) })
}

// ReuseForWrite implements vfs.FS.
func (f FS) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return f.open(func() (vfs.File, error) { return f.FS.ReuseForWrite(from, to, category) })
}

// Link implements vfs.FS.
func (f FS) Link(from, to string) error {
	return RetryIfFull(f.release, func() error { return f.FS.Link(from, to) })
}

// Rename implements vfs.FS.
func (f FS) Rename(from, to string) error {
	return RetryIfFull(f.release, func() error { return f.FS.Rename(from, to) })
}

// MkdirAll implements vfs.FS.
func (f FS) MkdirAll(dir string, perm os.FileMode) error {
	return RetryIfFull(f.release, func() error { return f.FS.MkdirAll(dir, perm) })
}

// Unwrap returns the underlying file system.
func (f FS) Unwrap() vfs.FS { return f.FS }

type retryFile struct {
	vfs.File
	release func()
}

func (f retryFile) Write(data []byte) (done int, err error) {
	err = RetryIfFull(f.release, func() error {
		n, err := f.File.Write(data[done:])
		done += n
		return err
	})
	return done, err
}

func (f retryFile) WriteAt(data []byte, at int64) (done int, err error) {
	err = RetryIfFull(f.release, func() error {
		n, err := f.File.WriteAt(data[done:], at+int64(done))
		done += n
		return err
	})
	return done, err
}

func (f retryFile) Preallocate(offset, length int64) error {
	return RetryIfFull(f.release, func() error { return f.File.Preallocate(offset, length) })
}
