package diskset

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/reserve"
)

const (
	// Deadline is how long one call to a disk may take before the disk is fenced.
	Deadline = 15 * time.Second
	// listDeadline replaces Deadline for listing a directory, which takes thousands of seeks if it is large
	// and not cached. The regular checks still fence a disk that hangs meanwhile.
	listDeadline = 10 * time.Minute
	// deadlineGrace is the last part of Deadline. It is timed separately, so that a process that was
	// suspended does not fence its disks when it resumes.
	deadlineGrace = time.Second
	// maxReadErrors is how many reads in a row must fail to fence a disk. Fewer are bad sectors, which
	// cost only their blocks.
	maxReadErrors = 32
)

// ErrFenced is wrapped by the errors of a fenced Volume.
var ErrFenced = errors.New("the disk is out of use")

// Volume is a disk from when it is opened until it is fenced. A disk that comes back is a new Volume,
// so work that began before it left cannot affect it.
type Volume struct {
	Dir   string
	ID    string       // from the marker; empty for the repository's own directory
	FS    vfs.FS       // bounds each call by Deadline, and fences the volume when it fails
	Bytes atomic.Int64 // size of the packs; kept by the pack store

	set *Set
	raw vfs.FS
	own bool // the repository's directory, which is never fenced: the peer cannot run without that disk

	fenceOnce sync.Once
	fenced    chan struct{}
	cause     atomic.Pointer[fault]     // set when fenced
	stalledAt atomic.Pointer[time.Time] // when the disk first missed a deadline since it was in use; see InGrace
	running   atomic.Int64              // calls that have not returned from the disk

	stampSyncedAt atomic.Pointer[time.Time] // nil until SetStamp

	attached   atomic.Bool           // the pack store may have its blocks
	ready      atomic.Bool           // its packs are indexed
	wanted     atomic.Bool           // it is meant to get new packs
	full       atomic.Bool           // a write has failed for lack of space since the last measurement
	readOnly   atomic.Pointer[fault] // why writes are rejected, or nil
	readErrors atomic.Int32          // in a row
	badSectors badSectors
	space      atomic.Pointer[space]
	probedAt   time.Time // last write test; used only by the disk's check
}

func (s *Set) newVolume(dir string) *Volume {
	v := &Volume{Dir: dir, set: s, raw: s.fs, fenced: make(chan struct{})}
	v.FS = guardedFS{s.fs, v}
	v.space.Store(&space{})
	return v
}

// Fenced reports whether the volume is out of use. Its blocks then count as absent.
func (v *Volume) Fenced() bool { return v.cause.Load() != nil }

// Err returns nil, or an error that wraps ErrFenced.
func (v *Volume) Err() error {
	if cause := v.cause.Load(); cause != nil {
		return api.Errorf(api.CodeUnavailable, "%s: %w: %s", v.Dir, ErrFenced, cause.text)
	}
	return nil
}

// Ready reports whether the volume has finished opening. No pack is created on it before.
func (v *Volume) Ready() bool { return v.ready.Load() }

// Writable reports whether the volume's packs are all indexed and can be removed.
func (v *Volume) Writable() bool { return v.ready.Load() && !v.Fenced() && v.readOnly.Load() == nil }

// Accepts reports whether new blocks may be written to the volume.
func (v *Volume) Accepts() bool { return v.Writable() && v.wanted.Load() && !v.full.Load() }

// fence takes the volume out of use and fails the calls that wait for it (INV-DISK).
func (v *Volume) fence(cause *fault) {
	v.fenceOnce.Do(func() {
		defer close(v.fenced)
		if !v.attached.Load() || cause == errEmptied {
			v.cause.Store(cause)
			return
		}
		// Increment the counter before and after the state changes, as a seqlock does, so that a reader that
		// overlaps the change reads two different values.
		v.set.losses.Add(1)
		v.cause.Store(cause)
		v.set.losses.Add(1)
		signal(v.set.changed)
	})
}

// Do runs op, which uses the disk, like a call to FS. op may still run after Do has returned an error.
func (v *Volume) Do(op func() error) error {
	_, err := call(v, func() (struct{}, error) { return struct{}{}, op() })
	return err
}

// List returns the names in the volume's directory, and fences the volume if it cannot be listed. The listing
// is abandoned when ctx ends.
func (v *Volume) List(ctx context.Context) ([]string, error) {
	var names []string
	done := make(chan error, 1)
	go func() {
		var err error
		names, err = callWithin(v, listDeadline, func() ([]string, error) { return v.raw.List(v.Dir) })
		if v.Verify() == nil && err != nil && !v.own && !isProcessLimit(err) { // a bare mount point lists as empty
			v.fence(faultOf(err))
		}
		done <- cmp.Or(v.Err(), err)
	}()
	select {
	case err := <-done:
		return names, err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

func call[T any](v *Volume, op func() (T, error)) (T, error) { return callWithin(v, Deadline, op) }

// callWithin runs op in a goroutine of its own, because a system call on a hung disk cannot be interrupted.
func callWithin[T any](v *Volume, deadline time.Duration, op func() (T, error)) (none T, _ error) {
	if v.own {
		return op()
	}
	if v.Fenced() {
		return none, v.Err()
	}
	var value T
	done := make(chan error, 1)
	v.running.Add(1)
	go func() {
		var err error
		value, err = op()
		v.running.Add(-1)
		done <- err
	}()
	timer := time.NewTimer(deadline - deadlineGrace)
	defer timer.Stop()
	for late := false; ; late = true {
		select {
		case err := <-done:
			return value, err
		case <-v.fenced:
			return none, v.Err()
		case <-timer.C:
		}
		if late {
			v.stalledAt.CompareAndSwap(nil, new(time.Now()))
			v.fence(faultf(api.DiskFailed, "it did not respond within %s", deadline))
		}
		timer.Reset(deadlineGrace)
	}
}

// afterRead examines the disk if a read has failed, and returns the error to report.
func (v *Volume) afterRead(err error) error {
	if err == nil || errors.Is(err, io.EOF) || isProcessLimit(err) {
		return err
	}
	if !errors.Is(err, os.ErrNotExist) && v.readErrors.Add(1) >= maxReadErrors {
		v.fence(faultf(api.DiskFailed, "%d reads in a row failed: %v", maxReadErrors, err))
	}
	if fenced := v.Verify(); fenced != nil {
		return fenced
	}
	return err
}

// afterWrite records what a failed write or sync says about the disk, and returns the error to report.
func (v *Volume) afterWrite(err error) error {
	switch {
	case err == nil || isProcessLimit(err):
		return err
	case v.Verify() != nil, errors.Is(err, os.ErrNotExist):
	case reserve.Full(err):
		v.full.Store(true)
	case isReadOnly(err):
		v.readOnly.Store(faultf(api.DiskReadOnly, "%v; %s", err, writableHint))
	default:
		v.fence(faultOf(fmt.Errorf("a write failed: %w", err)))
	}
	if v.Fenced() {
		return v.Err()
	}
	return err
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
