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

// Checkpoint writes the pinset into dir, which must not exist, with hard links
// where the file system has them. When it returns, the checkpoint is on disk,
// and so is everything up to it in the pinset itself: after any crash Applied
// is at least what it was when Checkpoint was called (INV-APPLIED). What is applied while it
// runs may be in it or not; each Apply is in it whole or not at all.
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
	// The sync of the log is what both promises rest on: the tables that it does
	// not cover were synced when they were written.
	err = guard(func() error { return g.db.Checkpoint(dir, pebble.WithFlushedWAL()) })
	if err != nil {
		return fencefs.NoSpace(dir, fmt.Errorf("write checkpoint %s: %w", dir, err))
	}
	if err := errors.Join(g.fence.Err(), writeIndex(p.fs, dir, applied)); err != nil {
		_ = p.fs.RemoveAll(dir) // best effort: it may lack the end
		return fencefs.NoSpace(dir, err)
	}
	return nil
}

// Restore discards everything and becomes the checkpoint in dir, which stays
// as it is. A crash at any moment leaves either the old pinset or the new one.
// Listings that are under way go on with the old one.
//
// After an error the old pinset is still there; only when it is unknown which
// of the two a restart would find, further Applies are refused as well.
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
	// A name that was tried is not tried again: Pebble may still hold its lock.
	name, err := nextName(p.lastName)
	if err != nil {
		return err
	}
	p.lastName = name
	target := p.fs.PathJoin(p.dir, name)
	g, err := p.prepare(dir, target)
	if err == nil && diverged != nil {
		// An old pinset that cannot be read proves nothing, and the restore repairs it.
		if conflict, _ := contradicts(g, old); conflict {
			if err = diverged(); err != nil {
				err = errors.Join(err, g.db.Close())
			}
		}
	}
	if err != nil {
		// Best effort: what stays is removed at the next start or restore.
		_ = p.fs.RemoveAll(target)
		return fencefs.NoSpace(dir, fmt.Errorf("restore %s: %w", dir, err))
	}
	if err := writeCurrent(p.fs, p.dir, name); err != nil {
		p.broken = fmt.Errorf("restore %s: the pinset must be opened again: %w", dir, err)
		return errors.Join(p.broken, g.db.Close())
	}
	p.broken = nil
	p.replace(g)
	return nil
}

// prepare makes a complete database in target out of a checkpoint.
func (p *Pinset) prepare(dir, target string) (*generation, error) {
	if err := p.fs.RemoveAll(target); err != nil {
		return nil, err
	}
	if err := copyCheckpoint(p.fs, dir, target); err != nil {
		return nil, err
	}
	if err := atomicfile.SyncDir(p.fs, p.dir); err != nil {
		return nil, err
	}
	// Before it is opened: then it may write tables of its own.
	if err := pebbledb.CheckTables(p.fs, target); err != nil {
		return nil, err
	}
	g, err := openGeneration(p.fs, target, p.cache, false, p.known)
	if err != nil {
		return nil, err
	}
	if err := g.verify(dir); err != nil {
		return nil, errors.Join(err, g.db.Close())
	}
	return g, nil
}

// copyCheckpoint links the tables, which are never written again, and copies
// all other files, which Pebble may write to.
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
		err = fmt.Errorf("%d of %d bytes could be read: %w", n, info.Size(), io.ErrUnexpectedEOF)
	}
	if err == nil {
		err = target.Sync()
	}
	return errors.Join(err, target.Close())
}

// guard turns a panic of Pebble, which it raises when it cannot sync the folder
// of a checkpoint, into the error that it is.
func guard(fn func() error) (err error) {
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
