package state

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/internal/storage/fencefs"
	"github.com/holdfast-ipfs/holdfast/internal/storage/pebbledb"
)

// Checkpoint writes a copy of the pinset to dir, which must not exist, using hard links where
// possible. On return both the checkpoint and the pinset are durable: after a crash, Applied is at
// least its value when Checkpoint was called (INV-APPLIED). The checkpoint includes a concurrent
// Apply either completely or not at all.
func (p *Pinset) Checkpoint(dir string) error {
	g, err := p.acquire()
	if err != nil {
		return err
	}
	defer p.release(g)
	if err := g.fence.Err(); err != nil {
		return err
	}
	applied := p.Applied()
	// Syncing the WAL makes both durable; the tables were synced when they were written.
	err = recoverError(func() error { return g.db.Checkpoint(dir, pebble.WithFlushedWAL()) })
	if err != nil {
		return fencefs.NoSpace(dir, fmt.Errorf("write checkpoint %s: %w", dir, err))
	}
	if err := errors.Join(g.fence.Err(), writeIndex(p.fs, dir, applied)); err != nil {
		_ = p.fs.RemoveAll(dir) // best effort; it may be incomplete
		return fencefs.NoSpace(dir, err)
	}
	return nil
}

// Restore replaces the pinset with the checkpoint in dir, which is not modified. A crash leaves
// either the old or the new pinset. Running listings continue on the old one.
//
// After an error the old pinset stays in use. If it is unknown which of the two a restart would
// open, Apply fails from then on.
func (p *Pinset) Restore(dir string) error { return p.RestoreChecked(dir, nil) }

// RestoreChecked is Restore, but first calls diverged if the checkpoint proves that this pinset
// applied an entry that the checkpoint's log does not have. diverged may read the pinset, and its
// error cancels the restore. If it is nil, nothing is checked.
func (p *Pinset) RestoreChecked(dir string, diverged func() error) error {
	p.writer.Lock()
	defer p.writer.Unlock()
	old, err := p.acquire()
	if err != nil {
		return err
	}
	defer p.release(old)
	// Never reuse a name, even after a failure: Pebble may still hold its lock.
	name, err := nextName(p.lastName)
	if err != nil {
		return err
	}
	p.lastName = name
	target := p.fs.PathJoin(p.dir, name)
	g, err := p.openCopy(dir, target)
	if err == nil && diverged != nil {
		// An old pinset that cannot be read proves nothing, and the restore repairs it.
		if conflict, _ := hasDiverged(g, old); conflict {
			if err = diverged(); err != nil {
				err = errors.Join(err, g.db.Close())
			}
		}
	}
	if err != nil {
		// Best effort: the next Open or Restore removes any leftovers.
		_ = p.fs.RemoveAll(target)
		return fencefs.NoSpace(dir, fmt.Errorf("restore %s: %w", dir, err))
	}
	if err := writeCurrent(p.fs, p.dir, name); err != nil {
		p.failed = fmt.Errorf("restore %s: the pinset must be reopened: %w", dir, err)
		return errors.Join(p.failed, g.db.Close())
	}
	p.failed = nil
	p.replace(g)
	return nil
}

// openCopy copies the checkpoint in dir to target, verifies it and opens it.
func (p *Pinset) openCopy(dir, target string) (*generation, error) {
	if err := p.fs.RemoveAll(target); err != nil {
		return nil, err
	}
	if err := copyCheckpoint(p.fs, dir, target); err != nil {
		return nil, err
	}
	if err := atomicfile.SyncDir(p.fs, p.dir); err != nil {
		return nil, err
	}
	// Check before opening, because an open database may be writing new tables.
	if err := pebbledb.CheckTables(p.fs, target); err != nil {
		return nil, err
	}
	g, err := openGeneration(p.fs, target, p.cache, false, p.maxVersion)
	if err != nil {
		return nil, err
	}
	if err := g.verify(dir); err != nil {
		return nil, errors.Join(err, g.db.Close())
	}
	return g, nil
}

// copyCheckpoint hard-links the tables, which are immutable, and copies the other files, which
// Pebble may modify.
func copyCheckpoint(fs vfs.FS, from, to string) error {
	names, err := fs.List(from)
	if err != nil {
		return err
	}
	if err := fs.MkdirAll(to, 0o700); err != nil {
		return err
	}
	for _, name := range names {
		source, target := fs.PathJoin(from, name), fs.PathJoin(to, name)
		if strings.HasSuffix(name, ".sst") && fs.Link(source, target) == nil {
			continue
		}
		if err := copyFile(fs, source, target); err != nil {
			return fmt.Errorf("copy %s: %w", name, err)
		}
	}
	return atomicfile.SyncDir(fs, to)
}

func copyFile(fs vfs.FS, from, to string) error {
	source, err := fs.Open(from, vfs.SequentialReadsOption)
	if err != nil {
		return err
	}
	defer source.Close()
	info, err := source.Stat()
	if err != nil {
		return err
	}
	target, err := fs.Create(to, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	n, err := io.Copy(target, source)
	if err == nil && n != info.Size() {
		err = fmt.Errorf("read only %d of %d bytes: %w", n, info.Size(), io.ErrUnexpectedEOF)
	}
	if err == nil {
		err = target.Sync()
	}
	return errors.Join(err, target.Close())
}

// recoverError returns a panic with an error value as an error. Pebble panics if it cannot sync the
// directory of a checkpoint.
func recoverError(fn func() error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			var ok bool
			if err, ok = cause.(error); !ok {
				panic(cause)
			}
		}
	}()
	return fn()
}
