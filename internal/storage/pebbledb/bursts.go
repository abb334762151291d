package pebbledb

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

const (
	// burstKeys is the minimum number of new keys with which a batch starts or extends a burst, a
	// period of bulk inserts during which compactions are deferred.
	burstKeys = 128
	// burstDuration is how long a burst lasts after its latest batch.
	burstDuration = time.Second
	// Pebble starts compacting at normalSublevels L0 sublevels. In a burst it starts at burstSublevels
	// and continues until it has caught up.
	normalSublevels, burstSublevels = 16, 48
	// burstPollInterval is how often the sublevels are checked during a burst.
	burstPollInterval = 100 * time.Millisecond
)

// Bursts is a compaction scheduler that defers compactions during bulk inserts of new keys. Such
// writes read nothing, so many sublevels do not slow them, while each compaction of random keys
// rewrites the next level (docs/internals/decisions/writes.md). It also pauses after a failure. At
// other times it behaves like Pebble's default scheduler.
//
// It serves one database, whose owner calls Wrote. The other methods implement
// pebble.CompactionScheduler and pebble.CompactionGrantHandle.
type Bursts struct {
	db         pebble.DBForCompaction
	wake       chan struct{}
	stop, done chan struct{}

	mu         sync.Mutex
	running    int       // running compactions
	until      time.Time // end of the current burst
	catchingUp bool      // burstSublevels was reached and compaction has not caught up
	retryAt    time.Time // end of the pause after a failure
}

// NewBursts returns a compaction scheduler for one database. Pass it to Open in Config.Bursts, or call Install.
func NewBursts() *Bursts {
	return &Bursts{wake: make(chan struct{}, 1), stop: make(chan struct{}), done: make(chan struct{})}
}

// Wrote tells the scheduler that a batch was written: all is its number of items and fresh the
// number known to be new. A large, mostly new batch starts or extends a period of deferred
// compactions.
func (b *Bursts) Wrote(fresh, all int) {
	if fresh < burstKeys || fresh < all-all/8 {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.until = time.Now().Add(burstDuration)
}

// Register starts the goroutine that schedules the compactions of db.
func (b *Bursts) Register(_ int, db pebble.DBForCompaction) {
	b.db = db
	go func() {
		defer close(b.done)
		var poll <-chan time.Time
		for {
			select {
			case <-b.stop:
				return
			case <-b.wake:
			case <-poll:
			}
			if poll = nil; b.grant() {
				poll = time.After(burstPollInterval)
			}
		}
	}()
}

// Unregister stops the goroutine that Register started and waits for it to exit.
func (b *Bursts) Unregister() {
	close(b.stop)
	<-b.done
}

// grant starts the waiting compactions that are allowed. It reports whether one was deferred by a burst.
func (b *Bursts) grant() (deferred bool) {
	for {
		if waiting, _ := b.db.GetWaitingCompaction(); !waiting {
			b.noteIdle()
			return false
		}
		if db, ok := b.db.(interface{ Metrics() *pebble.Metrics }); ok && b.inBurst() &&
			db.Metrics().Levels[0].Sublevels >= burstSublevels {
			b.startCatchingUp()
		}
		if granted, deferred := b.tryAcquire(); !granted {
			return deferred
		}
		if !b.schedule() {
			b.release()
			b.UpdateGetAllowedWithoutPermission()
			return false
		}
	}
}

// schedule starts the waiting compaction, if there still is one. Pebble v2.1.7 panics if it was a manual one that has
// been cancelled. By then it has dropped the compaction and changed nothing else, and it releases its locks.
func (b *Bursts) schedule() (started bool) {
	defer func() {
		if r := recover(); r != nil && !strings.Contains(fmt.Sprint(r), "did not find manual compaction") {
			panic(r)
		}
	}()
	return b.db.Schedule(b)
}

func (b *Bursts) inBurst() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return time.Now().Before(b.until)
}

func (b *Bursts) startCatchingUp() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.catchingUp = true
}

// noteIdle records that no compaction is waiting. Compaction has caught up only if none is running
// either, because a running one can block the next.
func (b *Bursts) noteIdle() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.catchingUp = b.catchingUp && b.running > 0
}

// tryAcquire counts a compaction as running, unless a burst defers it or the concurrency limit is reached.
func (b *Bursts) tryAcquire() (granted, deferred bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.catchingUp && time.Now().Before(b.until) {
		return false, true
	}
	if b.running >= b.db.GetAllowedWithoutPermission() {
		return false, false
	}
	b.running++
	return true, false
}

// TrySchedule grants a compaction now or leaves it to the scheduler goroutine. In a burst it always
// does the latter, because the database is locked and cannot report its sublevels.
func (b *Bursts) TrySchedule() (bool, pebble.CompactionGrantHandle) {
	if !b.inBurst() {
		if granted, _ := b.tryAcquire(); granted {
			return true, b
		}
	}
	b.UpdateGetAllowedWithoutPermission()
	return false, nil
}

// UpdateGetAllowedWithoutPermission wakes the scheduler goroutine.
func (b *Bursts) UpdateGetAllowedWithoutPermission() {
	select {
	case b.wake <- struct{}{}:
	default:
	}
}

// Done records the end of a compaction. Pebble holds no lock, and picks the next one when Done returns, so this is
// where a failed one pauses. Manual compactions can start meanwhile.
func (b *Bursts) Done() {
	if wait := time.Until(b.release()); wait > 0 {
		b.pause(wait)
	}
	b.UpdateGetAllowedWithoutPermission()
}

// release undoes tryAcquire, and returns the end of the latest pause.
func (b *Bursts) release() (retryAt time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.running--
	return b.retryAt
}

// Started implements pebble.CompactionGrantHandle and does nothing.
func (b *Bursts) Started() {}

// MeasureCPU implements pebble.CompactionGrantHandle and does nothing.
func (b *Bursts) MeasureCPU(pebble.CompactionGoroutineKind) {}

// CumulativeStats implements pebble.CompactionGrantHandle and does nothing.
func (b *Bursts) CumulativeStats(pebble.CompactionGrantHandleStats) {}
