package fusemount

import (
	"context"
	"sync"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fuse"
	"github.com/ipfs/boxo/mfs"
)

// writable is the file system of the tree of files. Kubo's own keeps a collection of
// garbage away from single requests alone; here it also waits for what is written and
// does not hang on the tree yet.
type writable struct {
	*guarded

	mu     sync.Mutex
	leases map[uint64]func() // of files that were written to and not flushed, by handle
}

func newWritable(files *guarded) *writable {
	return &writable{guarded: files, leases: map[uint64]func(){}}
}

// change has a request answered that changes the tree.
func (w *writable) change(c <-chan struct{}, answer func(cancel <-chan struct{}) fuse.Status) fuse.Status {
	status := w.do(c, answer)
	if status.Ok() {
		w.host.Changed()
	}
	return status
}

func (w *writable) SetAttr(c <-chan struct{}, in *fuse.SetAttrIn, out *fuse.AttrOut) fuse.Status {
	return w.change(c, func(c <-chan struct{}) fuse.Status { return w.RawFileSystem.SetAttr(c, in, out) })
}

func (w *writable) Mkdir(c <-chan struct{}, in *fuse.MkdirIn, name string, out *fuse.EntryOut) fuse.Status {
	return w.change(c, func(c <-chan struct{}) fuse.Status { return w.RawFileSystem.Mkdir(c, in, name, out) })
}

func (w *writable) Unlink(c <-chan struct{}, header *fuse.InHeader, name string) fuse.Status {
	defer w.host.MakeRoom()()
	return w.change(c, func(c <-chan struct{}) fuse.Status { return w.RawFileSystem.Unlink(c, header, name) })
}

func (w *writable) Rmdir(c <-chan struct{}, header *fuse.InHeader, name string) fuse.Status {
	defer w.host.MakeRoom()()
	return w.change(c, func(c <-chan struct{}) fuse.Status { return w.RawFileSystem.Rmdir(c, header, name) })
}

func (w *writable) Rename(c <-chan struct{}, in *fuse.RenameIn, from, to string) fuse.Status {
	return w.change(c, func(c <-chan struct{}) fuse.Status { return w.RawFileSystem.Rename(c, in, from, to) })
}

func (w *writable) Symlink(c <-chan struct{}, header *fuse.InHeader, target, name string, out *fuse.EntryOut) fuse.Status {
	return w.change(c, func(c <-chan struct{}) fuse.Status { return w.RawFileSystem.Symlink(c, header, target, name, out) })
}

func (w *writable) Create(c <-chan struct{}, in *fuse.CreateIn, name string, out *fuse.CreateOut) fuse.Status {
	return w.change(c, func(c <-chan struct{}) fuse.Status { return w.RawFileSystem.Create(c, in, name, out) })
}

func (w *writable) Open(c <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	if in.Flags&syscall.O_TRUNC == 0 {
		return w.guarded.Open(c, in, out)
	}
	return w.do(c, func(c <-chan struct{}) fuse.Status {
		status := w.RawFileSystem.Open(c, in, out)
		if status.Ok() && w.hold(&fuse.Context{Cancel: c}, out.Fh) != nil {
			w.host.Logger.Debug("an emptied file is not guarded from garbage collection") // it has nothing to lose
		}
		return status
	})
}

func (w *writable) Write(c <-chan struct{}, in *fuse.WriteIn, data []byte) (written uint32, _ fuse.Status) {
	status := w.do(c, func(c <-chan struct{}) (status fuse.Status) {
		if w.hold(&fuse.Context{Cancel: c}, in.Fh) != nil {
			return fuse.EINTR
		}
		written, status = w.RawFileSystem.Write(c, in, data)
		return status
	})
	return written, status
}

// Flush is what closing a file does.
func (w *writable) Flush(c <-chan struct{}, in *fuse.FlushIn) fuse.Status {
	return w.settle(in.Fh, w.do(c, func(c <-chan struct{}) fuse.Status { return w.RawFileSystem.Flush(c, in) }))
}

// Fsync returns when a crash leaves the file as it is. Kubo's own does not wait until the
// tree is on the disk.
func (w *writable) Fsync(c <-chan struct{}, in *fuse.FsyncIn) fuse.Status {
	return w.settle(in.Fh, w.do(c, func(c <-chan struct{}) fuse.Status {
		if status := w.RawFileSystem.Fsync(c, in); !status.Ok() {
			return status
		}
		return w.sync(&fuse.Context{Cancel: c})
	}))
}

// FsyncDir does so for the names in a folder.
func (w *writable) FsyncDir(c <-chan struct{}, _ *fuse.FsyncIn) fuse.Status {
	return w.do(c, func(c <-chan struct{}) fuse.Status { return w.sync(&fuse.Context{Cancel: c}) })
}

func (w *writable) Release(c <-chan struct{}, in *fuse.ReleaseIn) {
	w.guarded.Release(c, in)
	w.settle(in.Fh, fuse.OK)
}

// sync writes the tree to the disk.
func (w *writable) sync(ctx context.Context) fuse.Status {
	node := w.host.Core
	defer node.Blockstore.PinLock(ctx).Unlock(ctx)
	if _, err := mfs.FlushPath(ctx, node.FilesRoot, "/"); err != nil {
		return fuse.ENOSYS // do makes it the right one
	}
	return fuse.OK
}

// hold keeps garbage collection off from the first write to a file until it is settled.
func (w *writable) hold(ctx context.Context, file uint64) error {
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
		release() // another write to it was faster
		return nil
	}
	w.leases[file] = release
	return nil
}

// settle ends that once what was written hangs on the tree.
func (w *writable) settle(file uint64, status fuse.Status) fuse.Status {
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
