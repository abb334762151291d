package pebbledb

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// ErrDamaged is what Open says of a database whose bytes are not what was written
// to it. Other errors of a disk may pass; this one does only if the bytes were
// wrong on their way, so whoever gets it opens once more.
var ErrDamaged = errors.New("the database is damaged")

// Damage marks an error of reading, if it is one that does not pass: bytes that
// are wrong, or tables that are not there. The list of tables is read up to where it
// is damaged, and what it says up to there may name some that are gone since. A
// database without the file that names its format passes for one that was never
// finished, but for what is in it.
func Damage(err error) error {
	if isDamage(err) && !errors.Is(err, ErrDamaged) {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return err
}

func isDamage(err error) bool {
	return pebble.IsCorruptionError(err) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, pebble.ErrDBNotPristine)
}

// markFile stands in the folder of a database after wrong bytes were met in it:
// most of them lie where opening does not look.
const markFile = "DAMAGED"

// recheck reads all of a database in which wrong bytes were met before. If they
// were wrong on their way from the disk, and not there, it is as good as any.
func recheck(fsys vfs.FS, dir string) error {
	mark := fsys.PathJoin(dir, markFile)
	if _, err := fsys.Stat(mark); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	if err := CheckTables(fsys, dir); err != nil {
		return Damage(err)
	}
	return fsys.Remove(mark)
}

// CheckTables checks the checksum of every block of every table in a folder that
// nobody writes to.
func CheckTables(fsys vfs.FS, dir string) error {
	return eachTable(fsys, dir, (*sstable.Reader).ValidateBlockChecksums)
}

// wrongSize finds tables that do not end as tables do, after opening has failed.
// Pebble refuses a database with one that is longer or shorter than it was, and has
// no type for that error. What the system refuses has a type, and may pass.
func wrongSize(fsys vfs.FS, dir string, failed error) error {
	var refused syscall.Errno
	if isDamage(failed) || errors.As(failed, &refused) {
		return nil
	}
	if err := eachTable(fsys, dir, func(*sstable.Reader) error { return nil }); isDamage(err) {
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
	how := o.MakeReaderOptions()
	for _, name := range names {
		if !strings.HasSuffix(name, ".sst") {
			continue
		}
		if err := readTable(fsys, fsys.PathJoin(dir, name), how, check); err != nil {
			return fmt.Errorf("check %s: %w", name, err)
		}
	}
	return nil
}

func readTable(fsys vfs.FS, path string, how sstable.ReaderOptions, check func(*sstable.Reader) error) error {
	f, err := fsys.Open(path, vfs.SequentialReadsOption)
	if err != nil {
		return err
	}
	source, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return errors.Join(err, f.Close())
	}
	r, err := sstable.NewReader(context.Background(), source, how)
	if err != nil {
		return errors.Join(err, source.Close())
	}
	return errors.Join(check(r), r.Close())
}
