package state

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/internal/storage/fencefs"
	"github.com/holdfast-ipfs/holdfast/internal/storage/pebbledb"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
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
	g, err := openGeneration(p.fs, target, p.cache.Cache, false, p.maxVersion)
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

// recoverError calls fn and, if it panics with an error value, returns that error. Pebble panics if
// it cannot sync the directory of a checkpoint.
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

// indexFile records the minimum applied index of a checkpoint. Pebble treats a corrupt WAL as one
// that ends early, so only this file reveals the loss. Checkpoints of older releases do not have it.
const indexFile = "APPLIED"

func writeIndex(fsys vfs.FS, dir string, index uint64) error {
	if err := atomicfile.Replace(fsys, fsys.PathJoin(dir, indexFile), []byte(indexText(index))); err != nil {
		return fmt.Errorf("write checkpoint file %s: %w", indexFile, err)
	}
	return nil
}

func indexText(index uint64) string {
	text := fmt.Sprint(index)
	return fmt.Sprintf("%s %08x\n", text, crc32.ChecksumIEEE([]byte(text)))
}

// readIndex returns the index in a checkpoint's indexFile, or 0 if there is no such file.
func readIndex(fsys vfs.FS, dir string) (index uint64, err error) {
	data, err := atomicfile.Read(fsys, fsys.PathJoin(dir, indexFile))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("read %s: %w", indexFile, err)
	}
	if _, err := fmt.Sscan(string(data), &index); err != nil || string(data) != indexText(index) {
		return 0, fmt.Errorf("%s is corrupt: it contains %q", indexFile, data)
	}
	return index, nil
}

// verify checks that a database copied from a checkpoint has reached the checkpoint's index.
func (g *generation) verify(checkpoint string) error {
	index, err := readIndex(g.fs, checkpoint)
	if err != nil {
		return err
	}
	if g.meta.Applied < index {
		return fmt.Errorf("the checkpoint is corrupt: it should reach log entry %d but ends at %d", index, g.meta.Applied)
	}
	return nil
}

// Verify checks that the checkpoint in dir can be opened and is complete, and returns its applied
// index. If tables is set it also reads every table block, which is slow for a large pinset. The
// tables are shared with the live database.
func (p *Pinset) Verify(dir string, tables bool) (applied uint64, err error) {
	index, err := readIndex(p.fs, dir)
	if err != nil {
		return 0, fmt.Errorf("verify checkpoint %s: %w", dir, err)
	}
	c := databaseConfig(p.fs, nil)
	c.Name, c.ReadOnly, c.Existing = "checkpoint", true, true
	db, fence, err := pebbledb.Open(dir, c)
	if err != nil {
		return 0, fmt.Errorf("verify checkpoint %s: %w", dir, err)
	}
	meta, err := layout.LoadMeta(db)
	err = errors.Join(err, fence.Err(), db.Close())
	if err == nil && meta.Applied < index {
		err = fmt.Errorf("it should reach log entry %d but ends at %d", index, meta.Applied)
	}
	if err == nil && tables {
		err = pebbledb.CheckTables(p.fs, dir)
	}
	// Opening the checkpoint created the lock file.
	if err = errors.Join(err, p.fs.Remove(p.fs.PathJoin(dir, "LOCK"))); err != nil {
		return 0, fmt.Errorf("verify checkpoint %s: %w", dir, err)
	}
	return meta.Applied, nil
}
