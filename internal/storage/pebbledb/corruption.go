package pebbledb

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// ErrDamaged is returned by Open if the database is corrupt. The data may have been corrupted only
// in transit from the disk, so callers retry once.
var ErrDamaged = errors.New("the database is corrupt")

// MarkCorrupt wraps a read error in ErrDamaged if it indicates corruption. Besides checksum errors,
// that includes a missing table, which a truncated manifest can refer to, and ErrDBNotPristine,
// which Pebble returns when the format marker is lost.
func MarkCorrupt(err error) error {
	if isCorruption(err) && !errors.Is(err, ErrDamaged) {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return err
}

func isCorruption(err error) bool {
	return pebble.IsCorruptionError(err) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, pebble.ErrDBNotPristine)
}

// markFile is created in a database directory when corruption is detected, because opening the
// database reads too little to detect it again.
const markFile = "DAMAGED"

// recheck verifies all tables if markFile exists, and removes the file if they are intact.
func recheck(fsys vfs.FS, dir string) error {
	mark := fsys.PathJoin(dir, markFile)
	if _, err := fsys.Stat(mark); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	if err := CheckTables(fsys, dir); err != nil {
		return MarkCorrupt(err)
	}
	return fsys.Remove(mark)
}

// CheckTables verifies the checksum of every block of every table in dir, which must not be written
// concurrently.
func CheckTables(fsys vfs.FS, dir string) error {
	return eachTable(fsys, dir, (*sstable.Reader).ValidateBlockChecksums)
}

// checkFooters looks for tables with an invalid footer after Open has failed. Pebble rejects a
// table of the wrong size with an untyped error. System call errors may be temporary, so they are
// not investigated.
func checkFooters(fsys vfs.FS, dir string, failed error) error {
	var errno syscall.Errno
	if isCorruption(failed) || errors.As(failed, &errno) {
		return nil
	}
	if err := eachTable(fsys, dir, func(*sstable.Reader) error { return nil }); isCorruption(err) {
		return err
	}
	return nil
}

func eachTable(fsys vfs.FS, dir string, check func(*sstable.Reader) error) error {
	names, err := fsys.List(dir)
	if err != nil {
		return err
	}
	o := &pebble.Options{}
	o.EnsureDefaults()
	opts := o.MakeReaderOptions()
	for _, name := range names {
		if !strings.HasSuffix(name, ".sst") {
			continue
		}
		if err := readTable(fsys, fsys.PathJoin(dir, name), opts, check); err != nil {
			return fmt.Errorf("check %s: %w", name, err)
		}
	}
	return nil
}

func readTable(fsys vfs.FS, path string, opts sstable.ReaderOptions, check func(*sstable.Reader) error) error {
	f, err := fsys.Open(path, vfs.SequentialReadsOption)
	if err != nil {
		return err
	}
	source, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return errors.Join(err, f.Close())
	}
	r, err := sstable.NewReader(context.Background(), source, opts)
	if err != nil {
		return errors.Join(err, source.Close())
	}
	return errors.Join(check(r), r.Close())
}

// CheckManifest reads the complete manifest of a closed database. Pebble opens a corrupt manifest
// as if it were an older one, silently losing the writes between it and the latest WAL. A record
// torn by a power failure loses nothing but is indistinguishable, and is also reported. Call
// CheckManifest before Open, which writes a new manifest.
func CheckManifest(fsys vfs.FS, dir string) error {
	at, err := pebble.Peek(dir, fsys)
	if errors.Is(err, fs.ErrNotExist) || err == nil && !at.Exists {
		return nil
	}
	if err != nil {
		return fmt.Errorf("find database manifest in %s: %w", dir, err)
	}
	f, err := fsys.Open(at.ManifestFilename)
	if err != nil {
		return MarkCorrupt(fmt.Errorf("read database manifest: %w", err))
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
