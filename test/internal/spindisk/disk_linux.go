package spindisk

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

// Disk is an image that is being served. The serving process must not unmount the file system on it, or
// start a command in a directory there: both can wait for this server while they block it.
type Disk struct {
	// Delayed makes requests take the time of a spinning disk. They are counted either way.
	Delayed atomic.Bool
	// Path is the file to attach to a loop device.
	Path string

	image *os.File

	mu    sync.Mutex
	drive drive
	owed  time.Duration // negative after a delay that was too long
}

// Serve mounts the simulated disk for the image at path in the directory dir, until Close. It needs root.
func Serve(path, dir string) (*Disk, error) {
	image, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	d, root := &Disk{Path: filepath.Join(dir, "disk"), image: image}, &fs.Inode{}
	options := &fs.Options{MountOptions: fuse.MountOptions{Name: "spindisk", DirectMountStrict: true, DisableSplice: true, MaxWrite: trackBytes}}
	if _, err := fs.Mount(dir, root, options); err != nil {
		return nil, errors.Join(err, image.Close())
	}
	root.AddChild(filepath.Base(d.Path), root.NewPersistentInode(context.Background(), &file{disk: d}, fs.StableAttr{}), false)
	return d, nil
}

// Close ends the simulation. It unmounts lazily, because a loop device releases its file in the background.
func (d *Disk) Close() error {
	return errors.Join(unix.Unmount(filepath.Dir(d.Path), unix.MNT_DETACH), d.image.Close())
}

// Counts returns the work done so far.
func (d *Disk) Counts() Counts {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.drive.Counts
}

// serve runs one request at a time, and extends it to the time of the work that it has counted.
func (d *Disk) serve(request func() error) syscall.Errno {
	d.mu.Lock()
	defer d.mu.Unlock()
	began, before := time.Now(), d.drive.Counts
	err := request()
	if d.Delayed.Load() {
		end := began.Add(d.owed + d.drive.Since(before).Busy())
		time.Sleep(time.Until(end))
		d.owed = max(time.Until(end), -seekTime)
	}
	return fs.ToErrno(err)
}

// file is the FUSE node of a Disk.
type file struct {
	fs.Inode
	disk *Disk
}

func (f *file) Getattr(_ context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	info, err := f.disk.image.Stat()
	if err == nil {
		out.Attr = *fuse.ToAttr(info)
	}
	return fs.ToErrno(err)
}

// Open bypasses the page cache, which would hide requests.
func (f *file) Open(context.Context, uint32) (fs.FileHandle, uint32, syscall.Errno) {
	return nil, fuse.FOPEN_DIRECT_IO, fs.OK
}

func (f *file) Read(_ context.Context, _ fs.FileHandle, into []byte, offset int64) (fuse.ReadResult, syscall.Errno) {
	return fuse.ReadResultData(into), f.disk.serve(func() error {
		f.disk.drive.read(offset, int64(len(into)))
		_, err := f.disk.image.ReadAt(into, offset)
		return err
	})
}

func (f *file) Write(_ context.Context, _ fs.FileHandle, data []byte, offset int64) (uint32, syscall.Errno) {
	return uint32(len(data)), f.disk.serve(func() error {
		f.disk.drive.write(offset, int64(len(data)))
		_, err := f.disk.image.WriteAt(data, offset)
		return err
	})
}

func (f *file) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno {
	return f.disk.serve(func() error {
		f.disk.drive.Flushes++
		return nil
	})
}
