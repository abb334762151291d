package pebbledb

import (
	"runtime"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// retryPause is the time between attempts at background work that has failed.
const retryPause = time.Second

// Install makes b the scheduler of a database. Call it once the options have their logger and event listener.
//
// Pebble repeats a failed compaction at once, and so its first scan of the tables' statistics. With an unreadable
// table, that would keep a core busy and fill the log. So both pause after a failure.
func (b *Bursts) Install(o *pebble.Options) {
	o.Experimental.CompactionScheduler = b
	report := o.EventListener.BackgroundError
	if report == nil {
		report = func(err error) { o.Logger.Errorf("background error: %s", err) } // as Pebble does by default
	}
	o.EventListener.BackgroundError = func(err error) {
		report(err)
		switch {
		case calledBy("handleCompactFailure"): // the database is locked, so Done does the waiting
			b.deferRetry()
		case calledBy("scanReadStateTableStats"):
			b.pause(retryPause)
		}
	}
}

func (b *Bursts) deferRetry() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.retryAt = time.Now().Add(retryPause)
}

// pause waits, unless the database is being closed.
func (b *Bursts) pause(d time.Duration) {
	select {
	case <-time.After(d):
	case <-b.stop:
	}
}

// calledBy reports whether a function is among the nearest callers. Pebble has no other way to tell which work has
// failed. The tests fail if a new version renames one of those functions.
func calledBy(function string) bool {
	var callers [16]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers[:])])
	for {
		frame, more := frames.Next()
		if found := strings.HasSuffix(frame.Function, "."+function); found || !more {
			return found
		}
	}
}
