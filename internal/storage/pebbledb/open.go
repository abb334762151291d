package pebbledb

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/internal/storage/fencefs"
)

// Config holds the settings of one database.
type Config struct {
	FS    vfs.FS
	Name  string // used in messages, such as "pinset"
	Cache *pebble.Cache
	// Format is the on-disk format, pinned so that older releases can read the database.
	Format pebble.FormatMajorVersion
	// Existing makes Open fail if the database does not exist.
	Existing bool
	// ReadOnly prevents all writes to the directory, even of the file that marks it as corrupt.
	ReadOnly bool
	Logger   *slog.Logger          // receives Pebble's log; may be nil
	Bursts   *Bursts               // if nil, bulk inserts defer no compactions
	Tune     func(*pebble.Options) // adjusts the options; may be nil
}

// MemTableBytes is the amount written between flushes, some tens of thousands of pins. It bounds
// memory use and WAL replay. Halving it doubles the compactions of a large bulk write.
const MemTableBytes = 16 << 20

// filterBits is the size of the Bloom filters, per key.
const filterBits = 10

// Open opens or creates the database in dir. Writers must check the fence's Err before relying on a
// write. Corruption is reported as ErrDamaged.
func Open(dir string, c Config) (*pebble.DB, *fencefs.Fence, error) {
	if !c.ReadOnly {
		if err := recheck(c.FS, dir); err != nil {
			return nil, nil, fmt.Errorf("open %s database %s: %w", c.Name, dir, err)
		}
	}
	fence := fencefs.New(c.FS, dir, c.Name)
	db, err := pebble.Open(dir, c.options(dir, fence))
	if err != nil {
		if err = errors.Join(fence.Err(), err); fence.Err() == nil {
			err = errors.Join(err, checkFooters(c.FS, dir, err))
		}
		return nil, nil, fencefs.NoSpace(dir, MarkCorrupt(fmt.Errorf("open %s database %s: %w", c.Name, dir, err)))
	}
	if err := fence.Err(); err != nil {
		return nil, nil, errors.Join(err, db.Close())
	}
	return db, fence, nil
}

func (c Config) options(dir string, fence *fencefs.Fence) *pebble.Options {
	o := &pebble.Options{
		FS: fence, Cache: c.Cache, FormatMajorVersion: c.Format, ErrorIfNotExists: c.Existing, ReadOnly: c.ReadOnly,
		MemTableSize: MemTableBytes,
		// Compact late, because with random keys each compaction rewrites the next level. Pebble starts at
		// half this threshold, 16 sublevels. For 1.5 million new pins, starting at 8 costs 20% more CPU
		// time and starting at 4 over 50% more; starting later slows reads, updates and unpins. Stall
		// writes much later still, because a stall blocks the entire peer and compaction catches up after a burst.
		L0CompactionThreshold: 2 * normalSublevels,
		L0StopWritesThreshold: 128,
		Logger:                logger{c, fence},
		EventListener: &pebble.EventListener{DataCorruption: func(info pebble.DataCorruptionInfo) {
			if fence.Err() != nil {
				return // the apparent corruption comes from writes dropped after that earlier failure
			}
			fence.Fail(fmt.Errorf("%s database is corrupt: %w", c.Name, info.Details))
			if !c.ReadOnly {
				// Best effort: without the mark, the corruption is detected again on a later read.
				_ = atomicfile.Replace(c.FS, c.FS.PathJoin(dir, markFile), nil)
			}
		}},
	}
	// Most lookups are for absent keys. Bloom filters answer them without reading a block.
	for i := range o.Levels {
		o.Levels[i].FilterPolicy = bloom.FilterPolicy(filterBits)
	}
	if c.Tune != nil {
		c.Tune(o)
	}
	cmp.Or(c.Bursts, NewBursts()).Install(o)
	return o
}

// logger forwards Pebble's log. Fatalf marks the database as failed instead of exiting, so that the
// peer shuts down cleanly.
type logger struct {
	config Config
	fence  *fencefs.Fence
}

func (l logger) log(level slog.Level, format string, args []any) {
	if l.config.Logger != nil {
		l.config.Logger.Log(context.Background(), level, l.config.Name+" database: "+fmt.Sprintf(format, args...))
	}
}

func (l logger) Infof(format string, args ...any)  { l.log(slog.LevelDebug, format, args) }
func (l logger) Errorf(format string, args ...any) { l.log(slog.LevelError, format, args) }

func (l logger) Fatalf(format string, args ...any) {
	l.Errorf(format, args...)
	l.fence.Fatalf(format, args...)
}

// Bytes returns the size of a database on disk. It corrects Pebble v2.1.6, whose DiskSpaceUsage
// omits the blob files that existed at open and underflows when they are deleted.
func Bytes(db *pebble.DB) uint64 {
	m := db.Metrics()
	return m.DiskSpaceUsage() - m.BlobFiles.Local.LiveSize + m.BlobFiles.LiveSize
}
