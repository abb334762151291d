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

// CheckManifest reads the complete manifest of a closed database. Pebble opens a corrupt manifest
// as if it were an older one, silently losing the writes between it and the latest WAL. A record
// torn by a power failure loses nothing but is indistinguishable, and is also reported. Call
// CheckManifest before Open, which writes a new manifest.
func CheckList(fsys vfs.FS, dir string) error {
	at, err := pebble.Peek(dir, fsys)
	if errors.Is(err, fs.ErrNotExist) || err == nil && !at.Exists {
		return nil
	}
	if err != nil {
		return fmt.Errorf("find database manifest in %s: %w", dir, err)
	}
	f, err := fsys.Open(at.ManifestFilename)
	if err != nil {
		return Damage(fmt.Errorf("read database manifest: %w", err))
	}
	err = readRecords(f)
	if record.IsInvalidRecord(err) {
		err = fmt.Errorf("%w: the manifest %s ends in an incomplete record", ErrDamaged, at.ManifestFilename)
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
