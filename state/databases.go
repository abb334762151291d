package state

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/share"
)

// databases reference-counts the open Pebble databases (generations): the current one, and those
// that Restore replaced but that still have readers.
type databases struct {
	fs vfs.FS

	mu      sync.Mutex // guards gen, closed and changed
	gen     *generation
	closed  bool
	changed chan struct{}

	closing     atomic.Bool // aborts running listings
	generations sync.WaitGroup
	closeErr    error // from closing the last generation; set before generations.Done
}

func newDatabases(fs vfs.FS, g *generation) *databases {
	d := &databases{fs: fs, gen: g, changed: make(chan struct{})}
	d.generations.Add(1)
	return d
}

// close waits for all readers and closes the database. Only the first call returns the error.
func (d *databases) close() (first bool, err error) {
	d.mu.Lock()
	if d.closed {
		d.mu.Unlock()
		return false, nil
	}
	d.closed = true
	d.closing.Store(true)
	g := d.gen
	d.mu.Unlock()
	d.release(g)
	d.generations.Wait()
	return true, d.closeErr
}

// replace makes g the current generation. The old one, which the caller must have acquired, is
// deleted when its last reader releases it.
func (d *databases) replace(g *generation) {
	d.mu.Lock()
	old := d.gen
	d.gen = g
	d.generations.Add(1)
	old.obsolete = true
	d.mu.Unlock()
	d.release(old) // the reference held by d
	d.notify()
}

// acquire returns the current database generation, or an error after close. The caller must release it.
func (d *databases) acquire() (*generation, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		return nil, errClosed()
	}
	d.gen.refs++
	return d.gen, nil
}

// stopCheck returns a function that fails once ctx is done or the pinset is closing. It also yields
// the CPU for the request in ctx.
func (d *databases) stopCheck(ctx context.Context) func() error {
	request := share.Of(ctx)
	return func() error {
		request.Yield()
		if d.closing.Load() {
			return errClosed()
		}
		return ctx.Err()
	}
}

func errClosed() error { return api.Errorf(api.CodeUnavailable, "the pinset is closed") }

func (d *databases) release(g *generation) {
	d.mu.Lock()
	g.refs--
	last, obsolete := g.refs == 0, g.obsolete
	d.mu.Unlock()
	if !last {
		return
	}
	err := g.db.Close()
	if obsolete {
		// If this fails, the next Open removes the directory.
		_ = d.fs.RemoveAll(g.dir)
	} else if err != nil {
		d.closeErr = fmt.Errorf("close pinset: %w", err)
	}
	d.generations.Done()
}

// notify wakes the goroutines that wait on Changed.
func (d *databases) notify() {
	d.mu.Lock()
	defer d.mu.Unlock()
	close(d.changed)
	d.changed = make(chan struct{})
}

// Changed returns a channel that the next Apply or Restore closes. Call it before reading the
// pinset, or a change between the read and the call is missed.
func (d *databases) Changed() <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.changed
}

// current returns the current generation without a reference. Only its in-memory state may be used,
// which stays readable after the database is closed.
func (d *databases) current() *generation {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.gen
}
