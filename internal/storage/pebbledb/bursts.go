package pebbledb

import (
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

const (
	// burstKeys new things in one batch, and few that were there, are a burst.
	burstKeys = 128
	// burstLasts so long after such a batch.
	burstLasts = time.Second
	// usualSublevels is from how many on Pebble wants to compact, and mostSublevels from how many
	// on it may in a burst, until it has nothing more to do.
	usualSublevels, mostSublevels = 16, 48
	// burstLook is between two looks at them.
	burstLook = 100 * time.Millisecond
)

// Bursts has compaction wait while a database takes in new keys in bulk. Such writes read nothing,
// so they do not suffer from many sublevels, and each compaction of keys in random order writes the
// next level anew (docs/internals/decisions/writes.md). Otherwise it grants what Pebble's own scheduler does.
//
// It serves one database. Its users call Wrote; the other methods are Pebble's
// (pebble.CompactionScheduler, pebble.CompactionGrantHandle).
type Bursts struct {
	db         pebble.DBForCompaction
	wake       chan struct{}
	stop, done chan struct{}

	mu      sync.Mutex
	running int       // compactions
	until   time.Time // the burst lasts
	crowded bool      // there were too many sublevels, and compaction has not caught up
}

// NewBursts makes Bursts for Config.
func NewBursts() *Bursts {
	return &Bursts{wake: make(chan struct{}, 1), stop: make(chan struct{}), done: make(chan struct{})}
}

// Wrote tells of a batch: how many of the things in it were known to be new, and how many it has.
func (b *Bursts) Wrote(fresh, all int) {
	if fresh < burstKeys || fresh < all-all/8 {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.until = time.Now().Add(burstLasts)
}

// Register begins to grant compactions to a database.
func (b *Bursts) Register(_ int, db pebble.DBForCompaction) {
	b.db = db
	go func() {
		defer close(b.done)
		var again <-chan time.Time
		for {
			select {
			case <-b.stop:
				return
			case <-b.wake:
			case <-again:
			}
			if again = nil; b.grant() {
				again = time.After(burstLook)
			}
		}
	}()
}

// Unregister ends that.
func (b *Bursts) Unregister() {
	close(b.stop)
	<-b.done
}

// grant starts what waits, as far as it may, and says whether something waits for a burst.
func (b *Bursts) grant() (later bool) {
	for {
		if waiting, _ := b.db.GetWaitingCompaction(); !waiting {
			b.rested()
			return false
		}
		if db, tells := b.db.(interface{ Metrics() *pebble.Metrics }); tells && b.lasts() && db.Metrics().Levels[0].Sublevels >= mostSublevels {
			b.crowd()
		}
		if granted, rests := b.take(); !granted {
			return rests
		}
		if !b.db.Schedule(b) {
			b.Done()
			return false
		}
	}
}

func (b *Bursts) lasts() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return time.Now().Before(b.until)
}

func (b *Bursts) crowd() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.crowded = true
}

// rested notes that no compaction waits. One that runs may be in the way of the next.
func (b *Bursts) rested() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.crowded = b.crowded && b.running > 0
}

// take counts a compaction as running, unless enough are, or compaction rests.
func (b *Bursts) take() (granted, rests bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.crowded && time.Now().Before(b.until) {
		return false, true
	}
	if b.running >= b.db.GetAllowedWithoutPermission() {
		return false, false
	}
	b.running++
	return true, false
}

// TrySchedule grants a compaction, or has it granted later. In a burst that is always later: the
// database is locked, and cannot tell its sublevels.
func (b *Bursts) TrySchedule() (bool, pebble.CompactionGrantHandle) {
	if !b.lasts() {
		if granted, _ := b.take(); granted {
			return true, b
		}
	}
	b.UpdateGetAllowedWithoutPermission()
	return false, nil
}

// UpdateGetAllowedWithoutPermission has it looked again whether one can be granted.
func (b *Bursts) UpdateGetAllowedWithoutPermission() {
	select {
	case b.wake <- struct{}{}:
	default:
	}
}

// Done notes the end of a compaction.
func (b *Bursts) Done() {
	b.mu.Lock()
	b.running--
	b.mu.Unlock()
	b.UpdateGetAllowedWithoutPermission()
}

// Started does nothing.
func (b *Bursts) Started() {}

// MeasureCPU does nothing.
func (b *Bursts) MeasureCPU(pebble.CompactionGoroutineKind) {}

// CumulativeStats does nothing.
func (b *Bursts) CumulativeStats(pebble.CompactionGrantHandleStats) {}
