package pebbledb

import (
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

// Config says how one database differs from the others.
type Config struct {
	FS    vfs.FS
	Name  string // what messages call it, such as "pinset"
	Cache *pebble.Cache
	// Format is what must be able to read the database: a Pebble of an older
	// release, say.
	Format pebble.FormatMajorVersion
	// Existing refuses to make a new database where there is none.
	Existing bool
	// ReadOnly writes nothing into the folder, not even that it is damaged.
	ReadOnly bool
	Logger   *slog.Logger          // hears what Pebble does; nil: nobody does
	Bursts   *Bursts               // nil: compaction never waits
	Tune     func(*pebble.Options) // what only this one needs; may be nil
}

// MemTableBytes is how much is written between two flushes: some tens of thousands of
// pins. It bounds both memory and the log to replay. Half as much doubles how often a
// large bulk write is compacted.
const MemTableBytes = 16 << 20

// Open opens the database in dir, or makes one. Whoever writes to it must ask the
// fence for failures before believing in a write. An error that is ErrDamaged does
// not pass by itself.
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
			err = errors.Join(err, wrongSize(c.FS, dir, err))
		}
		return nil, nil, fencefs.NoSpace(dir, Damage(fmt.Errorf("open %s database %s: %w", c.Name, dir, err)))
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
		// Compact late, from 16 sublevels on (Pebble begins at half of what it is told):
		// keys in random order make each compaction write the next level anew. Half as
		// late, a million and a half new pins take a fifth more processor time, at 4 more
		// than half. Twice as late they take less again, but reads pay for every
		// sublevel, and updates and unpins, which read what is there, take more. Stop
		// later still: a stalled write stalls the whole peer, and compaction catches up
		// after a burst.
		L0CompactionThreshold: 2 * usualSublevels,
		L0StopWritesThreshold: 128,
		Logger:                logger{c, fence},
		EventListener: &pebble.EventListener{DataCorruption: func(info pebble.DataCorruptionInfo) {
			if fence.Err() != nil {
				return // what was not written cannot be read either
			}
			fence.Fail(fmt.Errorf("%s database is corrupt: %w", c.Name, info.Details))
			if !c.ReadOnly {
				// Best effort: without the mark the next start meets the bytes where this one did.
				_ = atomicfile.Replace(c.FS, c.FS.PathJoin(dir, markFile), nil)
			}
		}},
	}
	// Absent keys are the common case of a lookup: bloom filters answer most of
	// them without reading a block, for 10 bits a key.
	for i := range o.Levels {
		o.Levels[i].FilterPolicy = bloom.FilterPolicy(10)
	}
	if c.Bursts != nil {
		o.Experimental.CompactionScheduler = c.Bursts
	}
	if c.Tune != nil {
		c.Tune(o)
	}
	return o
}

// logger hands on Pebble's words. What Pebble cannot go on after makes the next
// write fail, so that the peer stops in order.
type logger struct {
	config Config
	fence  *fencefs.Fence
}

func (l logger) tell(level slog.Level, format string, args []any) {
	if l.config.Logger != nil {
		l.config.Logger.Log(context.Background(), level, l.config.Name+" database: "+fmt.Sprintf(format, args...))
	}
}

func (l logger) Infof(format string, args ...any)  { l.tell(slog.LevelDebug, format, args) }
func (l logger) Errorf(format string, args ...any) { l.tell(slog.LevelError, format, args) }

func (l logger) Fatalf(format string, args ...any) {
	l.Errorf(format, args...)
	l.fence.Fatalf(format, args...)
}
