package reserve

import (
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// FS is a file system whose writes are done once more when the disk was full: give
// makes room before that. A sync is not repeated, since what it could not write may be
// lost, and a second one would not say so.
type FS struct {
	vfs.FS
	give func()
}

// On returns a file system with the reserve behind it.
func (r *Reserve) On(fs vfs.FS) vfs.FS {
	if r == nil {
		return fs
	}
	return FS{FS: fs, give: r.Give}
}

// Again does a write, and once more after the disk was full.
func Again(give func(), write func() error) error {
	err := write()
	if Full(err) && give != nil {
		give()
		err = write()
	}
	return err
}

func (f FS) open(open func() (vfs.File, error)) (file vfs.File, err error) {
	if err = Again(f.give, func() error { file, err = open(); return err }); err != nil {
		return nil, err
	}
	return roomyFile{file, f.give}, nil
}

// Create makes a file.
func (f FS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return f.open(func() (vfs.File, error) { return f.FS.Create(name, category) })
}

// OpenReadWrite opens a file, or makes it.
func (f FS) OpenReadWrite(name string, category vfs.DiskWriteCategory, opts ...vfs.OpenOption) (vfs.File, error) {
	return f.open(func() (vfs.File, error) { return f.FS.OpenReadWrite(name, category, opts...) })
}

// ReuseForWrite renames a file and opens it.
func (f FS) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return f.open(func() (vfs.File, error) { return f.FS.ReuseForWrite(from, to, category) })
}

// Link gives a file a second name.
func (f FS) Link(from, to string) error {
	return Again(f.give, func() error { return f.FS.Link(from, to) })
}

// Rename gives a file another name.
func (f FS) Rename(from, to string) error {
	return Again(f.give, func() error { return f.FS.Rename(from, to) })
}

// MkdirAll makes a folder with its parents.
func (f FS) MkdirAll(dir string, perm os.FileMode) error {
	return Again(f.give, func() error { return f.FS.MkdirAll(dir, perm) })
}

// Unwrap gives Pebble the file system below.
func (f FS) Unwrap() vfs.FS { return f.FS }

type roomyFile struct {
	vfs.File
	give func()
}

func (f roomyFile) Write(data []byte) (done int, err error) {
	err = Again(f.give, func() error {
		n, err := f.File.Write(data[done:])
		done += n
		return err
	})
	return done, err
}

func (f roomyFile) WriteAt(data []byte, at int64) (done int, err error) {
	err = Again(f.give, func() error {
		n, err := f.File.WriteAt(data[done:], at+int64(done))
		done += n
		return err
	})
	return done, err
}

func (f roomyFile) Preallocate(offset, length int64) error {
	return Again(f.give, func() error { return f.File.Preallocate(offset, length) })
}
