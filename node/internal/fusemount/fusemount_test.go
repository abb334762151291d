package fusemount

import (
	"context"
	"errors"
	"log/slog"
	"reflect"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
)

// host is a fake node that records its calls.
type host struct {
	closing         chan struct{} // nil: never
	closed          bool
	full            bool
	leases, changes int
}

func (h *host) host() Host {
	return Host{Logger: slog.New(slog.DiscardHandler), Full: func() bool { return h.full }, Changed: func() { h.changes++ }, AllowCleanup: func() func() { return func() {} },
		Begin: func() (context.Context, func(), error) {
			ctx, cancel := context.WithCancel(context.Background())
			if h.closed {
				cancel()
				return nil, nil, errors.New("closed")
			}
			if h.closing != nil {
				go func() {
					select {
					case <-h.closing:
					case <-ctx.Done():
					}
					cancel()
				}()
			}
			return ctx, cancel, nil
		},
		Lease: func(context.Context) (func(), error) {
			h.leases++
			return func() { h.leases-- }, nil
		}}
}

// files is a file system with scripted responses.
type files struct {
	fuse.RawFileSystem
	answer func(cancel <-chan struct{}) fuse.Status
}

func (f files) Lookup(c <-chan struct{}, _ *fuse.InHeader, _ string, _ *fuse.EntryOut) fuse.Status {
	return f.answer(c)
}

func (f files) Write(c <-chan struct{}, _ *fuse.WriteIn, data []byte) (uint32, fuse.Status) {
	return uint32(len(data)), f.answer(c)
}

func (f files) Writev(c <-chan struct{}, in *fuse.WriteIn, data [][]byte) (uint32, fuse.Status) {
	return f.Write(c, in, data[0])
}

func (f files) Flush(c <-chan struct{}, _ *fuse.FlushIn) fuse.Status { return f.answer(c) }
func (f files) Release(<-chan struct{}, *fuse.ReleaseIn)             {}

// A request for unavailable content does not hang.
func TestRequestsEnd(t *testing.T) {
	hang := func(c <-chan struct{}) fuse.Status {
		<-c
		return fuse.EINTR
	}
	soon := func(after time.Duration) <-chan struct{} {
		c := make(chan struct{})
		go func() {
			time.Sleep(after)
			close(c)
		}()
		return c
	}
	for name, test := range map[string]struct {
		interrupted func() <-chan struct{}
		closing     bool
		answer      func(<-chan struct{}) fuse.Status
		want        fuse.Status
		took        time.Duration
	}{
		"nobody has it":      {answer: hang, want: fuse.Status(syscall.ETIMEDOUT), took: requestTimeout},
		"who asked gives up": {interrupted: func() <-chan struct{} { return soon(time.Second) }, answer: hang, want: fuse.EINTR, took: time.Second + interruptGrace},
		"an interruption in passing": {interrupted: func() <-chan struct{} { return soon(0) }, want: fuse.OK, took: interruptGrace / 2,
			answer: func(c <-chan struct{}) fuse.Status {
				select {
				case <-c:
					return fuse.EINTR
				case <-time.After(interruptGrace / 2):
					return fuse.OK
				}
			}},
		"the node closes": {closing: true, answer: hang, want: fuse.EINTR, took: time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := &host{}
				if test.closing {
					h.closing = make(chan struct{})
					time.AfterFunc(time.Second, func() { close(h.closing) })
				}
				var interrupted <-chan struct{}
				if test.interrupted != nil {
					interrupted = test.interrupted()
				}
				g := &guardedFS{files{fuse.NewDefaultRawFileSystem(), test.answer}, h.host()}
				begun := time.Now()
				if got := g.Lookup(interrupted, &fuse.InHeader{}, "name", &fuse.EntryOut{}); got != test.want || time.Since(begun) != test.took {
					t.Errorf("%v after %s, want %v after %s", got, time.Since(begun), test.want, test.took)
				}
			})
		})
	}
}

// The kernel never gets ENOSYS, which would make it stop sending that request.
func TestENOSYSIsMapped(t *testing.T) {
	h := &host{}
	status := fuse.ENOSYS
	lookup := func() fuse.Status {
		g := &guardedFS{files{fuse.NewDefaultRawFileSystem(), func(<-chan struct{}) fuse.Status { return status }}, h.host()}
		return g.Lookup(nil, &fuse.InHeader{}, "name", &fuse.EntryOut{})
	}
	if got := lookup(); got != fuse.EIO {
		t.Errorf("some error: %v", got)
	}
	if h.full = true; lookup() != fuse.Status(syscall.ENOSPC) {
		t.Errorf("a full disk: %v", lookup())
	}
	if status = fuse.ENOENT; lookup() != fuse.ENOENT {
		t.Errorf("what is not there: %v", lookup())
	}
	if h.closed = true; lookup() != fuse.EIO {
		t.Errorf("a closed node: %v", lookup())
	}
}

// Writes hold off GC until they are linked into MFS, and the change is then reported.
func TestWritesHoldOffGC(t *testing.T) {
	h := &host{}
	status := fuse.OK
	w := newWritableFS(&guardedFS{files{fuse.NewDefaultRawFileSystem(), func(<-chan struct{}) fuse.Status { return status }}, h.host()})
	write := func(file uint64) {
		t.Helper()
		n, status := w.Writev(nil, &fuse.WriteIn{Fh: file}, [][]byte{[]byte("some")})
		if status == fuse.ENOSYS { // as go-fuse's server does
			n, status = w.Write(nil, &fuse.WriteIn{Fh: file}, []byte("some"))
		}
		if n != 4 || !status.Ok() {
			t.Fatalf("write: %d %v", n, status)
		}
	}
	expect := func(when string, leases, changes int) {
		t.Helper()
		if h.leases != leases || h.changes != changes {
			t.Errorf("%s: %d leases and %d changes, want %d and %d", when, h.leases, h.changes, leases, changes)
		}
	}
	write(1)
	write(1)
	write(2)
	expect("two files are written", 2, 0)
	status = fuse.EIO
	w.Flush(nil, &fuse.FlushIn{Fh: 1})
	expect("one cannot be flushed", 2, 0)
	status = fuse.OK
	w.Flush(nil, &fuse.FlushIn{Fh: 1})
	expect("it is flushed", 1, 1)
	w.Flush(nil, &fuse.FlushIn{Fh: 1})
	expect("and again", 1, 1)
	w.Release(nil, &fuse.ReleaseIn{Fh: 2})
	expect("the other is closed", 0, 2)
}

// A hanging mount does not block Conditions.
func TestConditionsDoNotWait(t *testing.T) {
	m := New((&host{}).host())
	if m.mountConfigured("nowhere") {
		t.Error("a path that is not absolute was mounted")
	}
	m.mu.Lock() // as during a mount
	defer m.mu.Unlock()
	if told := m.Conditions(); len(told) != 1 || !strings.Contains(told[0].Message, "not an absolute path") {
		t.Errorf("it says %+v", told)
	}
}

// The wrappers embed the file system, so a request that go-fuse adds would bypass them.
func TestEveryRequestIsReviewed(t *testing.T) {
	if got, reviewed := reflect.TypeFor[fuse.RawFileSystem]().NumMethod(), 44; got != reviewed {
		t.Errorf("fuse.RawFileSystem has %d methods, not %d; check whether guardedFS and writableFS must wrap the new ones", got, reviewed)
	}
}
