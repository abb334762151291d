package mover

import (
	"sync"
	"sync/atomic"
	"time"
)

// Totals counts the moves of one kind since the peer started.
type Totals struct {
	moved, failed, bytes atomic.Uint64
	underWay             atomic.Int64
	recent               rateWindow
}

// Picture is a snapshot of Totals.
type Picture struct {
	Moved    uint64 // number of pins
	Failed   uint64 // failed attempts to move a pin
	Bytes    uint64 // bytes given to new holders to fetch, where sizes are known
	UnderWay uint64 // number of pins
	// PinsPerSecond and BytesPerSecond are averages over the last minute, or since the first move in it.
	PinsPerSecond, BytesPerSecond float64
}

// Picture returns a snapshot of the totals.
func (t *Totals) Picture() Picture {
	out := Picture{Moved: t.moved.Load(), Failed: t.failed.Load(), Bytes: t.bytes.Load(), UnderWay: uint64(max(0, t.underWay.Load()))}
	out.PinsPerSecond, out.BytesPerSecond = t.recent.rates(time.Now())
	return out
}

func (t *Totals) addMoved() {
	t.moved.Add(1)
	t.recent.add(time.Now(), 1, 0)
}

func (t *Totals) addBytes(bytes uint64) {
	t.bytes.Add(bytes)
	t.recent.add(time.Now(), 0, bytes)
}

// rateWindow holds the moves of the last minute, in one bucket per second.
type rateWindow struct {
	mu      sync.Mutex
	buckets [60]bucket
}

type bucket struct {
	start time.Time
	pins  uint64
	bytes uint64
}

func (l *rateWindow) add(now time.Time, pins, bytes uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := &l.buckets[now.Unix()%int64(len(l.buckets))]
	if now.Sub(s.start) >= time.Second {
		*s = bucket{start: now}
	}
	s.pins += pins
	s.bytes += bytes
}

// rates averages over the time since the oldest bucket in the window, so that they are accurate
// from the start and decay when moves stop.
func (l *rateWindow) rates(now time.Time) (pins, bytes float64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	since := time.Second
	for _, s := range l.buckets {
		if ago := now.Sub(s.start); ago < time.Duration(len(l.buckets))*time.Second {
			pins, bytes, since = pins+float64(s.pins), bytes+float64(s.bytes), max(since, ago)
		}
	}
	return pins / since.Seconds(), bytes / since.Seconds()
}
