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

// indexFile is a file of a checkpoint with the log index that it contains at
// least. The end of a database's log is where it cannot be read any further, so
// a log that was damaged is a shorter one, and only this file tells. Checkpoints
// of earlier versions have none.
const indexFile = "APPLIED"

func writeIndex(fsys vfs.FS, dir string, index uint64) error {
	if err := atomicfile.Replace(fsys, fsys.PathJoin(dir, indexFile), []byte(indexText(index))); err != nil {
		return fmt.Errorf("write %s of a checkpoint: %w", indexFile, err)
	}
	return nil
}

func indexText(index uint64) string {
	text := fmt.Sprint(index)
	return fmt.Sprintf("%s %08x\n", text, crc32.ChecksumIEEE([]byte(text)))
}

// readIndex is 0 for a checkpoint without the file.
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
		return 0, fmt.Errorf("%s is damaged: it says %q", indexFile, data)
	}
	return index, nil
}

// verify compares a database that was made of a checkpoint with what that should
// contain, before it takes the place of another.
func (g *generation) verify(checkpoint string) error {
	index, err := readIndex(g.fs, checkpoint)
	if err != nil {
		return err
	}
	if g.meta.Applied < index {
		return fmt.Errorf("the checkpoint is damaged: it contains entry %d, and only %d of them can be read", index, g.meta.Applied)
	}
	return nil
}

// Verify reads a checkpoint, and says what is wrong with it or up to which entry
// it goes: all that a restore needs to begin with, and with tables every block of
// them. (The tables are those of the pinset itself; reading them takes as long as
// it takes.)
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
		err = fmt.Errorf("it contains entry %d, and only %d of them can be read", index, meta.Applied)
	}
	if err == nil && tables {
		err = pebbledb.CheckTables(p.fs, dir)
	}
	// The lock is no part of a checkpoint.
	if err = errors.Join(err, p.fs.Remove(p.fs.PathJoin(dir, "LOCK"))); err != nil {
		return 0, fmt.Errorf("verify checkpoint %s: %w", dir, err)
	}
	return meta.Applied, nil
}
