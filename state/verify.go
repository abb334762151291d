package state

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/internal/storage/pebbledb"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
)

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
	f, err := fsys.Open(fsys.PathJoin(dir, indexFile))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("read %s: %w", indexFile, err)
	}
	data, err := io.ReadAll(f)
	if err = errors.Join(err, f.Close()); err != nil {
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
