package heaptuner

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"
)

// PeerHeadroom is the argument of Start for one peer: the bytes that a busy peer may allocate between
// two collections. A peer's live heap is about 40 MB, or 130 MB with ten million pins, much of it in
// pointer-free filters.
const PeerHeadroom = 64 << 20

const (
	// defaultPercent is Go's default GOGC.
	defaultPercent = 100
	minPercent     = 10
	maxPercent     = 2000
	percentStep    = 10 // GOGC is rounded to this, because each change briefly stops the world

	// The headroom is what the process allocates in collectionPeriod, but at least 1/quietShare of that
	// of a busy one.
	collectionPeriod = 5 * time.Second
	quietShare       = 4
	// Rather than collect more than burstCollections times in that period, a heap grows by 1/burstShare.
	// A peer whose requests hold hundreds of megabytes would otherwise collect without a pause.
	burstCollections = 5
	burstShare       = 4
)

// Start adjusts GOGC after each collection, so that the given number of bytes can be allocated before
// the next one. With Go's default, a busy peer with a small heap collects several times a second, and
// a large heap needs twice its size in memory. A process that allocates slowly gets less, down to a
// quarter. Each gets at least half of the heap that has pointers, which is what a collection must
// read. A limit set with debug.SetMemoryLimit still applies.
//
// Call it once, from main. stop restores the default.
func Start(bytes uint64) (stop func()) {
	r := &tuner{bytes: bytes, last: readHeap()}
	r.watch()
	return r.stop
}

type tuner struct {
	bytes uint64

	mu      sync.Mutex
	stopped bool
	percent int  // current GOGC; 0: not set yet
	last    heap // after the last collection
}

// sentinel is garbage immediately, so its cleanup signals the end of a collection. The pointer
// keeps the allocator from batching it with other small objects.
type sentinel struct{ _ *tuner }

func (r *tuner) watch() {
	runtime.AddCleanup(&sentinel{}, func(r *tuner) { r.adjust() }, r)
}

// adjust sets GOGC for the next collection.
func (r *tuner) adjust() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stopped {
		return
	}
	now := readHeap()
	if percent := percentFor(now.live, headroomFor(r.last, now, r.bytes)); percent != r.percent {
		r.percent = percent
		debug.SetGCPercent(percent)
	}
	r.last = now
	r.watch()
}

func (r *tuner) stop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stopped = true
	debug.SetGCPercent(defaultPercent)
}

// headroomFor returns the bytes that may be allocated before the next collection, given the heap after
// the last two and the headroom of a busy process.
func headroomFor(before, now heap, busy uint64) uint64 {
	periods := max(now.at.Sub(before.at), time.Millisecond).Seconds() / collectionPeriod.Seconds()
	perPeriod := uint64(float64(now.allocated-before.allocated) / periods)
	return max(min(perPeriod, busy), min(perPeriod/burstCollections, now.live/burstShare), busy/quietShare, min(now.scannable, now.live)/2)
}

// percentFor returns the GOGC value that lets a heap of live bytes grow by headroom bytes, within
// minPercent and maxPercent.
func percentFor(live, headroom uint64) int {
	percent := 100 * headroom / max(live, 1)
	return int(min(max(percent, minPercent), maxPercent) / percentStep * percentStep)
}

// heap describes the heap at one time, in bytes.
type heap struct {
	at        time.Time
	live      uint64 // according to the last collection
	scannable uint64 // in objects with pointers
	allocated uint64 // since the process started
}

func readHeap() heap {
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/heap:bytes"}, {Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(samples)
	value := func(i int) uint64 {
		if samples[i].Value.Kind() != metrics.KindUint64 {
			return 0
		}
		return samples[i].Value.Uint64()
	}
	return heap{at: time.Now(), live: value(0), scannable: value(1), allocated: value(2)}
}
