package fusemount

import (
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
)

const (
	// requestTimeout bounds a FUSE request, so that reading an unavailable CID fails instead of hanging.
	requestTimeout = time.Minute
	// interruptGrace is how long an interrupted request may continue. Go programs are interrupted
	// constantly by their own runtime and retry, so cancelling at once would starve them.
	interruptGrace = time.Second
)

// guardedFS passes requests to a file system while the node is open, with a timeout.
type guardedFS struct {
	fuse.RawFileSystem
	host Host
}

// do runs handle for one request. The channel passed to handle is closed to cancel it. It stays
// open after a response, because open files keep using it.
func (g *guardedFS) do(interrupted <-chan struct{}, handle func(cancel <-chan struct{}) fuse.Status) fuse.Status {
	ctx, done, err := g.host.Begin()
	if err != nil {
		return fuse.EIO
	}
	defer done()
	cancel, answered, watched := make(chan struct{}), make(chan struct{}), make(chan struct{})
	timedOut := false
	go func() {
		defer close(watched)
		limit := time.NewTimer(requestTimeout)
		defer limit.Stop()
		select {
		case <-answered:
			return
		case <-interrupted:
			limit.Reset(interruptGrace)
			select {
			case <-answered:
				return
			case <-limit.C:
			case <-ctx.Done():
			}
		case <-limit.C:
			timedOut = true
		case <-ctx.Done():
		}
		close(cancel)
	}()
	status := handle(cancel)
	close(answered)
	<-watched
	switch {
	case status.Ok():
		return status
	case timedOut:
		return fuse.Status(syscall.ETIMEDOUT)
	case status == fuse.ENOSYS:
		// go-fuse reports errors without an errno as ENOSYS. The kernel would conclude that the operation
		// is unsupported, and report every later flush and sync as successful.
		if g.host.Full() {
			return fuse.Status(syscall.ENOSPC)
		}
		return fuse.EIO
	}
	return status
}

func (g *guardedFS) Lookup(c <-chan struct{}, header *fuse.InHeader, name string, out *fuse.EntryOut) fuse.Status {
	return g.do(c, func(c <-chan struct{}) fuse.Status { return g.RawFileSystem.Lookup(c, header, name, out) })
}

func (g *guardedFS) GetAttr(c <-chan struct{}, in *fuse.GetAttrIn, out *fuse.AttrOut) fuse.Status {
	return g.do(c, func(c <-chan struct{}) fuse.Status { return g.RawFileSystem.GetAttr(c, in, out) })
}

func (g *guardedFS) Access(c <-chan struct{}, in *fuse.AccessIn) fuse.Status {
	return g.do(c, func(c <-chan struct{}) fuse.Status { return g.RawFileSystem.Access(c, in) })
}

func (g *guardedFS) GetXAttr(c <-chan struct{}, header *fuse.InHeader, name string, to []byte) (size uint32, _ fuse.Status) {
	status := g.do(c, func(c <-chan struct{}) (status fuse.Status) {
		size, status = g.RawFileSystem.GetXAttr(c, header, name, to)
		return status
	})
	return size, status
}

func (g *guardedFS) Open(c <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	return g.do(c, func(c <-chan struct{}) fuse.Status { return g.RawFileSystem.Open(c, in, out) })
}

func (g *guardedFS) Read(c <-chan struct{}, in *fuse.ReadIn, to []byte) (result fuse.ReadResult, _ fuse.Status) {
	status := g.do(c, func(c <-chan struct{}) (status fuse.Status) {
		result, status = g.RawFileSystem.Read(c, in, to)
		return status
	})
	return result, status
}

func (g *guardedFS) Release(c <-chan struct{}, in *fuse.ReleaseIn) {
	g.do(c, func(c <-chan struct{}) fuse.Status {
		g.RawFileSystem.Release(c, in)
		return fuse.OK
	})
}

func (g *guardedFS) OpenDir(c <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	return g.do(c, func(c <-chan struct{}) fuse.Status { return g.RawFileSystem.OpenDir(c, in, out) })
}

func (g *guardedFS) ReadDir(c <-chan struct{}, in *fuse.ReadIn, out *fuse.DirEntryList) fuse.Status {
	return g.do(c, func(c <-chan struct{}) fuse.Status { return g.RawFileSystem.ReadDir(c, in, out) })
}

func (g *guardedFS) ReadDirPlus(c <-chan struct{}, in *fuse.ReadIn, out *fuse.DirEntryList) fuse.Status {
	return g.do(c, func(c <-chan struct{}) fuse.Status { return g.RawFileSystem.ReadDirPlus(c, in, out) })
}
