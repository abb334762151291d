package blockrepo

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/internal/storage/pebbledb"
	"github.com/holdfast-ipfs/holdfast/node/internal/salvage"
)

// database is the directory of a Pebble database.
type database struct {
	fs  vfs.FS
	dir string
}

func (d database) path(names ...string) string {
	return d.fs.PathJoin(append([]string{d.dir}, names...)...)
}

// dataFile is a table, blob file or write-ahead log.
type dataFile struct {
	name, kind string
	number     uint64
}

const tableKind, blobKind, logKind = "sst", "blob", "log"

func parseDataFile(name string) (f dataFile, ok bool) {
	digits, kind, _ := strings.Cut(name, ".")
	number, err := strconv.ParseUint(digits, 10, 64)
	return dataFile{name, kind, number}, err == nil && (kind == tableKind || kind == blobKind || kind == logKind)
}

// dataFiles lists the files of the given kinds.
func (d database) dataFiles(kinds ...string) (files []dataFile, err error) {
	names, err := d.fs.List(d.dir)
	slices.Sort(names)
	for _, name := range names {
		if f, ok := parseDataFile(name); ok && slices.Contains(kinds, f.kind) {
			files = append(files, f)
		}
	}
	return files, err
}

// corruption describes a fault in a database's files. Other errors say nothing about the files.
type corruption struct {
	what string
	// opens means that Pebble can still open the database, and destroys nothing by doing so.
	opens bool
}

func (c *corruption) Error() string { return c.what }

// cannotOpen returns the corruption that the first line of an error of Pebble describes.
func cannotOpen(err error) *corruption { return &corruption{what: (&TableError{err}).Error()} }

// confirmed runs check twice if it fails, because data can also be corrupted on its way from the
// disk. It returns the corruption that both runs found, or an error if the result is unknown.
func (d database) confirmed(check func() error) (found *corruption, err error) {
	for range 2 {
		err = check()
		var failed *fs.PathError
		if errors.Is(err, syscall.EIO) && errors.As(err, &failed) {
			if _, bad, _ := salvage.ReadFile(d.fs, failed.Path); bad > 0 {
				err = &corruption{what: d.fs.PathBase(failed.Path) + " has unreadable sectors"}
			}
		}
		if !errors.As(err, &found) {
			return nil, err
		}
	}
	return found, nil
}

// diagnose looks for corruption in a closed database, without changing it. It reads the manifest, the
// logs and the footers of the other files, and all of the file that was reported while the database was open.
func (d database) diagnose(lock *pebble.Lock) error {
	desc, err := pebble.Peek(d.dir, d.fs) // fails for a newer format
	if err != nil {
		return err
	}
	firstLogged, err := d.checkLogs()
	if err != nil {
		return err
	}
	if !desc.Exists { // Pebble would create a database and delete the files
		tables, err := d.dataFiles(tableKind, blobKind)
		if err == nil && (len(tables) > 0 || firstLogged < math.MaxUint64) {
			err = &corruption{what: "the marker of the manifest is missing"}
		}
		return err
	}
	if err := d.checkOptions(desc.OptionsFilename); err != nil {
		return err
	}
	db, err := d.openReadOnly(lock)
	if err != nil {
		return err
	}
	defer db.Close()
	live, lastFlushed, err := liveTables(db)
	if err != nil {
		return err
	}
	if err = pebbledb.CheckManifest(d.fs, d.dir); errors.Is(err, pebbledb.ErrDamaged) {
		err = d.checkUnlisted(db, live, lastFlushed, firstLogged)
	}
	if err == nil {
		err = d.checkFooters(live, db.Metrics().BlobFiles.LiveCount)
	}
	if err == nil {
		err = d.checkSuspect(false)
	}
	return err
}

// checkLogs verifies the write-ahead logs, and returns their lowest sequence number. Pebble takes most
// corruption in the last log for its end, and silently drops the later writes.
func (d database) checkLogs() (first uint64, err error) {
	logs, err := d.dataFiles(logKind)
	if err != nil {
		return 0, err
	}
	first = math.MaxUint64
	for _, f := range logs {
		data, _, err := salvage.ReadFile(d.fs, d.path(f.name))
		if err != nil {
			return 0, err
		}
		entries, intact := salvage.Log(data, uint32(f.number))
		if !intact {
			return 0, &corruption{what: "the write-ahead log " + f.name + " is corrupt"}
		}
		if len(entries) > 0 && !entries[0].Unverified {
			first = min(first, entries[0].Seq)
		}
	}
	return first, nil
}

func (d database) checkOptions(path string) error {
	if path == "" {
		return nil // Pebble writes it again
	}
	data, err := atomicfile.Read(d.fs, path)
	if err != nil {
		return err
	}
	if err := pebbleOptions(new(atomic.Bool)).CheckCompatibility(d.dir, string(data)); err != nil {
		return &corruption{what: d.fs.PathBase(path) + " is corrupt"}
	}
	return nil
}

// quietLogger discards Pebble's log.
type quietLogger struct{}

func (quietLogger) Infof(string, ...any)              {}
func (quietLogger) Errorf(string, ...any)             {}
func (quietLogger) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }

func (d database) openReadOnly(lock *pebble.Lock) (db *pebble.DB, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = cannotOpen(fmt.Errorf("%v", r))
		}
	}()
	o := pebbleOptions(new(atomic.Bool))
	o.FS, o.ReadOnly, o.Lock, o.Logger = blobFS{d.fs}, true, lock, quietLogger{}
	db, err = pebble.Open(d.dir, o)
	var errno syscall.Errno
	if err == nil || errors.As(err, &errno) && errno != syscall.ENOENT {
		return db, err
	}
	if errors.Is(pebbledb.MarkCorrupt(err), pebbledb.ErrDamaged) {
		return nil, cannotOpen(err)
	}
	// The error for a table of the wrong size has no type, but goes away without that check.
	o.DisableConsistencyCheck = true
	if unchecked, failed := pebble.Open(d.dir, o); failed == nil {
		return nil, errors.Join(cannotOpen(err), unchecked.Close())
	}
	return nil, err
}

// liveTables returns the numbers of the tables in the manifest, and their highest sequence number.
func liveTables(db *pebble.DB) (live map[uint64]bool, last uint64, err error) {
	levels, err := db.SSTables()
	live = map[uint64]bool{}
	for _, table := range slices.Concat(levels...) {
		live[uint64(table.BackingSSTNum)], last = true, max(last, uint64(table.LargestSeqNum))
	}
	return live, last, err
}

// checkUnlisted decides whether a manifest that ends in an invalid record is corrupt, or was only
// being written during a power cut. Pebble deletes the tables that the readable part does not list.
// After a power cut, their entries are still in the listed tables or in a log.
func (d database) checkUnlisted(db *pebble.DB, live map[uint64]bool, lastFlushed, firstLogged uint64) error {
	tables, err := d.dataFiles(tableKind)
	if err != nil {
		return err
	}
	onlyCopy := func(e salvage.Entry) bool {
		if e.Seq > 0 {
			return e.Seq > lastFlushed && e.Seq < firstLogged
		}
		iter, err := db.NewIter(nil) // a compaction has erased its sequence number
		if err != nil {
			return true
		}
		defer iter.Close()
		return !iter.SeekPrefixGE(e.Key)
	}
	for _, f := range slices.DeleteFunc(tables, func(f dataFile) bool { return live[f.number] }) {
		data, _, err := salvage.ReadFile(d.fs, d.path(f.name))
		if err != nil {
			return err
		}
		if entries, _ := salvage.Table(data); slices.ContainsFunc(entries, onlyCopy) {
			return &corruption{what: "the manifest is corrupt"}
		}
	}
	return nil
}

// checkFooters checks that the tables and blob files in use can be opened. A crash leaves unfinished
// files that are not in use. Pebble does not list its blob files, so those are counted.
func (d database) checkFooters(live map[uint64]bool, liveBlobs uint64) error {
	files, err := d.dataFiles(tableKind, blobKind)
	if err != nil {
		return err
	}
	blobs, options := uint64(0), salvage.ReaderOptions()
	for _, f := range files {
		if f.kind == tableKind && !live[f.number] {
			continue
		}
		file, err := d.fs.Open(d.path(f.name))
		if err != nil {
			return err
		}
		if f.kind == tableKind {
			if err := checkTableFooter(file, options); pebble.IsCorruptionError(err) {
				return &corruption{what: "the table " + f.name + " is corrupt", opens: true}
			} else if err != nil {
				return err
			}
			continue
		}
		var failed *fs.PathError
		if err := errors.Join(checkBlobFooter(file), file.Close()); err == nil {
			blobs++
		} else if errors.As(err, &failed) || !errors.Is(err, syscall.EIO) { // the read failed
			return err
		}
	}
	if blobs < liveBlobs {
		return &corruption{what: fmt.Sprintf("%d of %d blob files are missing or have a corrupt footer", liveBlobs-blobs, liveBlobs), opens: true}
	}
	return nil
}

// checkTableFooter closes file.
func checkTableFooter(file vfs.File, options sstable.ReaderOptions) error {
	source, err := sstable.NewSimpleReadable(file)
	if err != nil {
		return errors.Join(err, file.Close())
	}
	r, err := sstable.NewReader(context.Background(), source, options)
	if err != nil {
		return errors.Join(err, source.Close())
	}
	return r.Close()
}
