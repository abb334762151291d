package pebbledb

import (
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// CheckList reads the list of tables of a database that is not open, to its end.
// Opening takes a damaged one for a whole one of an earlier time: what was written
// between that and the latest log is gone then, and nobody is told. So does a list
// whose last entry was being written when the power failed, which loses nothing, but
// cannot be told from the other; ask before opening, which writes a new list.
func CheckList(fsys vfs.FS, dir string) error {
	at, err := pebble.Peek(dir, fsys)
	if errors.Is(err, fs.ErrNotExist) || err == nil && !at.Exists {
		return nil
	}
	if err != nil {
		return fmt.Errorf("look for the list of tables in %s: %w", dir, err)
	}
	f, err := fsys.Open(at.ManifestFilename)
	if err != nil {
		return Damage(fmt.Errorf("read the list of tables: %w", err))
	}
	err = readRecords(f)
	if record.IsInvalidRecord(err) {
		err = fmt.Errorf("%w: the list of tables in %s ends in the middle of an entry", ErrDamaged, at.ManifestFilename)
	}
	return errors.Join(err, f.Close())
}

func readRecords(r io.Reader) error {
	records := record.NewReader(r, 0)
	for {
		entry, err := records.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			_, err = io.Copy(io.Discard, entry)
		}
		if err != nil {
			return err
		}
	}
}
