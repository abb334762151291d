package heaptuner

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
)

// PeerHeadroom is the argument of Start for one peer: the bytes that may be allocated between two
// collections. A peer's live heap is about 40 MB, or 130 MB with ten million pins, much of it in
// pointer-free filters.
const PeerHeadroom = 64 << 20

const (
	// defaultPercent is Go's default GOGC.
	defaultPercent = 100
	minPercent     = 50 // lowest GOGC, however large the heap is
	maxPercent     = 2000
	percentStep    = 10 // GOGC is rounded to this, because each change briefly stops the world
)

// Start adjusts GOGC after each collection, so that the given number of bytes, or half the live
// heap if that is more, can be allocated before the next one. With Go's default, a busy peer with a
// small heap collects several times a second, and a large heap needs twice its size in memory. A
// limit set with debug.SetMemoryLimit still applies.
//
// Call it once, from main. stop restores the default.
func Start(bytes uint64) (stop func()) {
	r := &tuner{bytes: bytes}
	r.watch()
	return r.stop
}

type tuner struct {
	bytes uint64

	mu      sync.Mutex
	stopped bool
	percent int // current GOGC; 0: not set yet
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
	if percent := percentFor(liveHeap(), r.bytes); percent != r.percent {
		r.percent = percent
		debug.SetGCPercent(percent)
	}
	r.watch()
}

func (r *tuner) stop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stopped = true
	debug.SetGCPercent(defaultPercent)
}

// percentFor returns the GOGC value that lets a heap of live bytes grow by headroom bytes, within
// minPercent and maxPercent.
func percentFor(live, headroom uint64) int {
	percent := 100 * headroom / max(live, 1)
	return int(min(max(percent, minPercent), maxPercent) / percentStep * percentStep)
}

// liveHeap returns the bytes that the last collection found live.
func liveHeap() uint64 {
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(sample)
	if sample[0].Value.Kind() != metrics.KindUint64 {
		return 0
	}
	return sample[0].Value.Uint64()
}
