package fusemount

import (
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
)

const (
	// answerTime is how long a request of the kernel may take. Whoever asks for a CID that
	// nobody has gets an error then, and does not hang.
	answerTime = time.Minute
	// interruptTime is how long an interrupted request may go on. Programs in Go interrupt
	// theirs all the time and try again, while somebody who gives up waits no longer.
	interruptTime = time.Second
)

// guarded lets requests through to a file system while the node is open.
type guarded struct {
	fuse.RawFileSystem
	host Host
}

// do has a request answered. answer gets a channel that is closed when it is to end; it
// stays open after an answer, as open files keep it.
func (g *guarded) do(interrupted <-chan struct{}, answer func(cancel <-chan struct{}) fuse.Status) fuse.Status {
	ctx, done, err := g.host.Begin()
	if err != nil {
		return fuse.EIO
	}
	defer done()
	cancel, answered, watched := make(chan struct{}), make(chan struct{}), make(chan struct{})
	late := false
	go func() {
		defer close(watched)
		limit := time.NewTimer(answerTime)
		defer limit.Stop()
		select {
		case <-answered:
			return
		case <-interrupted:
			limit.Reset(interruptTime)
			select {
			case <-answered:
				return
			case <-limit.C:
			case <-ctx.Done():
			}
		case <-limit.C:
			late = true
		case <-ctx.Done():
		}
		close(cancel)
	}()
	status := answer(cancel)
	close(answered)
	<-watched
	switch {
	case status.Ok():
		return status
	case late:
		return fuse.Status(syscall.ETIMEDOUT)
	case status == fuse.ENOSYS:
		// Errors that are no numbers come as this one, which the kernel takes for "there is no
		// such request": from then on it would say itself that files are flushed and synced.
		if g.host.Full() {
			return fuse.Status(syscall.ENOSPC)
		}
		return fuse.EIO
	}
	return status
}

func (g *guarded) Lookup(c <-chan struct{}, header *fuse.InHeader, name string, out *fuse.EntryOut) fuse.Status {
	return g.do(c, func(c <-chan struct{}) fuse.Status { return g.RawFileSystem.Lookup(c, header, name, out) })
}

func (g *guarded) GetAttr(c <-chan struct{}, in *fuse.GetAttrIn, out *fuse.AttrOut) fuse.Status {
	return g.do(c, func(c <-chan struct{}) fuse.Status { return g.RawFileSystem.GetAttr(c, in, out) })
}

func (g *guarded) Access(c <-chan struct{}, in *fuse.AccessIn) fuse.Status {
	return g.do(c, func(c <-chan struct{}) fuse.Status { return g.RawFileSystem.Access(c, in) })
}

func (g *guarded) GetXAttr(c <-chan struct{}, header *fuse.InHeader, name string, to []byte) (size uint32, _ fuse.Status) {
	status := g.do(c, func(c <-chan struct{}) (status fuse.Status) {
		size, status = g.RawFileSystem.GetXAttr(c, header, name, to)
		return status
	})
	return size, status
}

func (g *guarded) Open(c <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	return g.do(c, func(c <-chan struct{}) fuse.Status { return g.RawFileSystem.Open(c, in, out) })
}

func (g *guarded) Read(c <-chan struct{}, in *fuse.ReadIn, to []byte) (result fuse.ReadResult, _ fuse.Status) {
	status := g.do(c, func(c <-chan struct{}) (status fuse.Status) {
		result, status = g.RawFileSystem.Read(c, in, to)
		return status
	})
	return result, status
}

func (g *guarded) Release(c <-chan struct{}, in *fuse.ReleaseIn) {
	g.do(c, func(c <-chan struct{}) fuse.Status {
		g.RawFileSystem.Release(c, in)
		return fuse.OK
	})
}

func (g *guarded) OpenDir(c <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	return g.do(c, func(c <-chan struct{}) fuse.Status { return g.RawFileSystem.OpenDir(c, in, out) })
}

func (g *guarded) ReadDir(c <-chan struct{}, in *fuse.ReadIn, out *fuse.DirEntryList) fuse.Status {
	return g.do(c, func(c <-chan struct{}) fuse.Status { return g.RawFileSystem.ReadDir(c, in, out) })
}

func (g *guarded) ReadDirPlus(c <-chan struct{}, in *fuse.ReadIn, out *fuse.DirEntryList) fuse.Status {
	return g.do(c, func(c <-chan struct{}) fuse.Status { return g.RawFileSystem.ReadDirPlus(c, in, out) })
}
