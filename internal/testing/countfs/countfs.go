package countfs

import (
	"slices"
	"strings"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// near is the distance that a disk's read-ahead covers without a seek.
const near = 1 << 20

// Counts is the work of one or more disks. There is no page cache: every read reaches the disk.
type Counts struct {
	Seeks        int64 // reads that did not start near the end of the disk's previous read, in the same file
	Reads        int64
	BytesRead    int64
	BytesWritten int64
	Flushes      int64 // syncs of files and directories
	Stats, Lists int64
}

func (c *Counts) add(more Counts) {
	c.Seeks += more.Seeks
	c.Reads += more.Reads
	c.BytesRead += more.BytesRead
	c.BytesWritten += more.BytesWritten
	c.Flushes += more.Flushes
	c.Stats += more.Stats
	c.Lists += more.Lists
}

// Rest names the disk of all files outside the directories given to New.
const Rest = ""

// FS is a file system that counts. It is safe for concurrent use.
type FS struct {
	vfs.FS
	disks []*disk // Rest is last
}

type disk struct {
	dir string

	mu     sync.Mutex
	counts Counts
	file   string // with offset, where the last read ended
	offset int64
}

// New wraps a file system in which each of dirs is a disk.
func New(inner vfs.FS, dirs ...string) *FS {
	fs := &FS{FS: inner}
	for _, dir := range append(slices.Clone(dirs), Rest) {
		fs.disks = append(fs.disks, &disk{dir: dir})
	}
	return fs
}

// Counts returns the sum for the given disks, or for all, since the last Reset.
func (fs *FS) Counts(dirs ...string) (sum Counts) {
	for _, d := range fs.disks {
		if len(dirs) == 0 || slices.Contains(dirs, d.dir) {
			d.mu.Lock()
			sum.add(d.counts)
			d.mu.Unlock()
		}
	}
	return sum
}

// Reset sets all counts to zero. The next read of each disk is a seek.
func (fs *FS) Reset() {
	for _, d := range fs.disks {
		d.mu.Lock()
		d.counts, d.file = Counts{}, ""
		d.mu.Unlock()
	}
}

func (fs *FS) diskOf(path string) *disk {
	return fs.disks[slices.IndexFunc(fs.disks, func(d *disk) bool {
		rest, within := strings.CutPrefix(path, d.dir)
		return d.dir == Rest || within && (rest == "" || rest[0] == '/')
	})]
}

func (d *disk) count(more Counts) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.counts.add(more)
}

func (d *disk) countRead(file string, offset int64, bytes int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if file != d.file || max(offset-d.offset, d.offset-offset) > near {
		d.counts.Seeks++
	}
	d.counts.add(Counts{Reads: 1, BytesRead: int64(bytes)})
	d.file, d.offset = file, offset+int64(bytes)
}

func (fs *FS) wrap(name string, inner vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return &file{File: inner, name: name, on: fs.diskOf(name)}, nil
}

func (fs *FS) Unwrap() vfs.FS { return fs.FS }

func (fs *FS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := fs.FS.Create(name, category)
	return fs.wrap(name, f, err)
}

func (fs *FS) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	f, err := fs.FS.Open(name, options...)
	return fs.wrap(name, f, err)
}

func (fs *FS) OpenReadWrite(name string, category vfs.DiskWriteCategory, options ...vfs.OpenOption) (vfs.File, error) {
	f, err := fs.FS.OpenReadWrite(name, category, options...)
	return fs.wrap(name, f, err)
}

func (fs *FS) OpenDir(name string) (vfs.File, error) {
	f, err := fs.FS.OpenDir(name)
	return fs.wrap(name, f, err)
}

func (fs *FS) ReuseForWrite(old, name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := fs.FS.ReuseForWrite(old, name, category)
	return fs.wrap(name, f, err)
}

func (fs *FS) Stat(name string) (vfs.FileInfo, error) {
	fs.diskOf(name).count(Counts{Stats: 1})
	return fs.FS.Stat(name)
}

func (fs *FS) List(dir string) ([]string, error) {
	fs.diskOf(dir).count(Counts{Lists: 1})
	return fs.FS.List(dir)
}

type file struct {
	vfs.File
	name   string
	on     *disk
	offset int64 // of the next Read
}

func (f *file) Read(data []byte) (int, error) {
	n, err := f.File.Read(data)
	f.on.countRead(f.name, f.offset, n)
	f.offset += int64(n)
	return n, err
}

func (f *file) ReadAt(data []byte, offset int64) (int, error) {
	n, err := f.File.ReadAt(data, offset)
	f.on.countRead(f.name, offset, n)
	return n, err
}

func (f *file) Write(data []byte) (int, error) {
	n, err := f.File.Write(data)
	f.on.count(Counts{BytesWritten: int64(n)})
	return n, err
}

func (f *file) WriteAt(data []byte, offset int64) (int, error) {
	n, err := f.File.WriteAt(data, offset)
	f.on.count(Counts{BytesWritten: int64(n)})
	return n, err
}

func (f *file) Sync() error {
	f.on.count(Counts{Flushes: 1})
	return f.File.Sync()
}

func (f *file) SyncData() error {
	f.on.count(Counts{Flushes: 1})
	return f.File.SyncData()
}
