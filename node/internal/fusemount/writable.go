package fusemount

import (
	"context"
	"sync"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fuse"
	"github.com/ipfs/boxo/mfs"
)

// writableFS is the MFS file system. Kubo excludes GC only during single requests; writableFS also
// holds it off while a file has writes that are not linked into MFS yet.
type writableFS struct {
	*guardedFS

	mu     sync.Mutex
	leases map[uint64]func() // GC leases of files with unflushed writes, by file handle
}

func newWritableFS(files *guardedFS) *writableFS {
	return &writableFS{guardedFS: files, leases: map[uint64]func(){}}
}

func (w *writableFS) mutate(c <-chan struct{}, handle func(cancel <-chan struct{}) fuse.Status) fuse.Status {
	status := w.do(c, handle)
	if status.Ok() {
		w.host.Changed()
	}
	return status
}

func (w *writableFS) SetAttr(c <-chan struct{}, in *fuse.SetAttrIn, out *fuse.AttrOut) fuse.Status {
	return w.mutate(c, func(c <-chan struct{}) fuse.Status { return w.RawFileSystem.SetAttr(c, in, out) })
}

func (w *writableFS) Mkdir(c <-chan struct{}, in *fuse.MkdirIn, name string, out *fuse.EntryOut) fuse.Status {
	return w.mutate(c, func(c <-chan struct{}) fuse.Status { return w.RawFileSystem.Mkdir(c, in, name, out) })
}

func (w *writableFS) Unlink(c <-chan struct{}, header *fuse.InHeader, name string) fuse.Status {
	defer w.host.AllowCleanup()()
	return w.mutate(c, func(c <-chan struct{}) fuse.Status { return w.RawFileSystem.Unlink(c, header, name) })
}

func (w *writableFS) Rmdir(c <-chan struct{}, header *fuse.InHeader, name string) fuse.Status {
	defer w.host.AllowCleanup()()
	return w.mutate(c, func(c <-chan struct{}) fuse.Status { return w.RawFileSystem.Rmdir(c, header, name) })
}

func (w *writableFS) Rename(c <-chan struct{}, in *fuse.RenameIn, from, to string) fuse.Status {
	return w.mutate(c, func(c <-chan struct{}) fuse.Status { return w.RawFileSystem.Rename(c, in, from, to) })
}

func (w *writableFS) Symlink(c <-chan struct{}, header *fuse.InHeader, target, name string, out *fuse.EntryOut) fuse.Status {
	return w.mutate(c, func(c <-chan struct{}) fuse.Status { return w.RawFileSystem.Symlink(c, header, target, name, out) })
}

func (w *writableFS) Create(c <-chan struct{}, in *fuse.CreateIn, name string, out *fuse.CreateOut) fuse.Status {
	return w.mutate(c, func(c <-chan struct{}) fuse.Status { return w.RawFileSystem.Create(c, in, name, out) })
}

func (w *writableFS) Open(c <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	if in.Flags&syscall.O_TRUNC == 0 {
		return w.guardedFS.Open(c, in, out)
	}
	return w.do(c, func(c <-chan struct{}) fuse.Status {
		status := w.RawFileSystem.Open(c, in, out)
		if status.Ok() && w.acquireLease(&fuse.Context{Cancel: c}, out.Fh) != nil {
			w.host.Logger.Debug("cannot protect a truncated file from garbage collection") // it has no data to lose
		}
		return status
	})
}

func (w *writableFS) Write(c <-chan struct{}, in *fuse.WriteIn, data []byte) (written uint32, _ fuse.Status) {
	status := w.do(c, func(c <-chan struct{}) (status fuse.Status) {
		if w.acquireLease(&fuse.Context{Cancel: c}, in.Fh) != nil {
			return fuse.EINTR
		}
		written, status = w.RawFileSystem.Write(c, in, data)
		return status
	})
	return written, status
}

// Writev makes go-fuse fall back to Write, which holds off GC.
func (*writableFS) Writev(<-chan struct{}, *fuse.WriteIn, [][]byte) (uint32, fuse.Status) {
	return 0, fuse.ENOSYS
}

// Flush is called when a file is closed.
func (w *writableFS) Flush(c <-chan struct{}, in *fuse.FlushIn) fuse.Status {
	return w.releaseLease(in.Fh, w.do(c, func(c <-chan struct{}) fuse.Status { return w.RawFileSystem.Flush(c, in) }))
}

// Fsync makes the file durable. Kubo's Fsync does not wait for the MFS root to reach the disk.
func (w *writableFS) Fsync(c <-chan struct{}, in *fuse.FsyncIn) fuse.Status {
	return w.releaseLease(in.Fh, w.do(c, func(c <-chan struct{}) fuse.Status {
		if status := w.RawFileSystem.Fsync(c, in); !status.Ok() {
			return status
		}
		return w.sync(&fuse.Context{Cancel: c})
	}))
}

// FsyncDir makes a directory's entries durable.
func (w *writableFS) FsyncDir(c <-chan struct{}, _ *fuse.FsyncIn) fuse.Status {
	return w.do(c, func(c <-chan struct{}) fuse.Status { return w.sync(&fuse.Context{Cancel: c}) })
}

func (w *writableFS) Release(c <-chan struct{}, in *fuse.ReleaseIn) {
	w.guardedFS.Release(c, in)
	w.releaseLease(in.Fh, fuse.OK)
}

func (w *writableFS) sync(ctx context.Context) fuse.Status {
	node := w.host.Core
	defer node.Blockstore.PinLock(ctx).Unlock(ctx)
	if _, err := mfs.FlushPath(ctx, node.FilesRoot, "/"); err != nil {
		return fuse.ENOSYS // guardedFS.do maps this to EIO or ENOSPC
	}
	return fuse.OK
}

// acquireLease holds off GC from the first write to a file until releaseLease.
func (w *writableFS) acquireLease(ctx context.Context, file uint64) error {
	w.mu.Lock()
	_, held := w.leases[file]
	w.mu.Unlock()
	if held {
		return nil
	}
	release, err := w.host.Lease(ctx)
	if err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if _, held := w.leases[file]; held {
		release() // a concurrent write got the lease first
		return nil
	}
	w.leases[file] = release
	return nil
}

// releaseLease ends a file's lease if status shows that its writes are linked into MFS.
func (w *writableFS) releaseLease(file uint64, status fuse.Status) fuse.Status {
	if !status.Ok() {
		return status
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if release := w.leases[file]; release != nil {
		release()
		delete(w.leases, file)
		w.host.Changed()
	}
	return status
}
