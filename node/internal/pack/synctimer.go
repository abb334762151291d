package pack

import (
	"sync"
	"time"
)

// maxSyncDelay is how long a block may stay unsynced while writes continue. A large pin can take
// days to fetch and is otherwise synced only at the end, so a crash would lose all of it.
const maxSyncDelay = 10 * time.Second

// SyncTimer tracks the age of the oldest block whose data or index entry is not yet durable.
type SyncTimer struct {
	mu    sync.Mutex
	since time.Time // zero if all blocks are durable
}

func (l *SyncTimer) start() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.since.IsZero() {
		l.since = time.Now()
	}
}

// expired reports whether maxSyncDelay has passed. It resets the timer, so only one writer syncs.
func (l *SyncTimer) expired() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.since.IsZero() || time.Since(l.since) < maxSyncDelay {
		return false
	}
	l.since = time.Time{}
	return true
}

// Reset stops the timer. Call it after Store.Sync and before syncing the index's database.
func (l *SyncTimer) Reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.since = time.Time{}
}
