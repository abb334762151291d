package pintracker

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/share"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
)

var errObsolete = errors.New("pin was changed or removed")

// stallError is the cancellation cause of a fetch that received no block for the given time.
type stallError time.Duration

func (s stallError) Error() string {
	return "no block received for " + time.Duration(s).Round(time.Second).String()
}

type stage uint32

const (
	stageProbing  stage = iota // fetching the first block, which is the only one of most pins
	stageWaiting               // has more blocks and waits for a worker
	stageWorking               // has a worker
	stageBuilding              // builds shards or waits for the holder that does; takes no slot and no worker
	stageCount
)

// fetch is the state of one attempt to fetch a pin.
type fetch struct {
	class     record.Class // queue class that it came from
	lane      uint8        // sub-queue within that class; see record.Lanes
	namespace string       // of the pin; empty for the default one
	newest    bool         // it was taken from the back of its queue; see newestEvery
	dueAt     time.Time    // when it became due
	startedAt time.Time
	cancel    context.CancelCauseFunc
	wall      func() time.Time

	// Written under workerPool.mu.
	stage      atomic.Uint32
	parked     bool
	everParked atomic.Bool
	spare      bool          // its worker is a spare one
	granted    chan struct{} // closed when the fetch gets a worker
	grantedAt  time.Time     // when it got the worker

	counted struct{ blocks, bytes uint64 } // totals already added to the autoscaler

	// Written by the node's goroutines.
	blocks, bytes atomic.Uint64
	lastBlock     atomic.Pointer[time.Time] // when the last block arrived; nil if none has
	lastBlockWall atomic.Int64              // the same on the wall clock, in Unix nanoseconds
	lastWait      atomic.Pointer[time.Time] // when it last got a worker or reported a deliberate wait; nil if never
}

func (f *fetch) inStage(s stage) bool { return stage(f.stage.Load()) == s }

// progress records the running totals. Unchanged totals mean that the node delays the fetch on
// purpose, which does not count as idle time.
func (f *fetch) progress(blocks, bytes uint64) {
	now := time.Now()
	if blocks > f.blocks.Load() || bytes > f.bytes.Load() {
		f.blocks.Store(blocks)
		f.bytes.Store(bytes)
		f.lastBlockWall.Store(f.wall().UnixNano())
		f.lastBlock.Store(&now)
	} else {
		f.lastWait.Store(&now)
	}
}

// idleFor returns how long the fetch has gone without a block. It uses monotonic time, so a clock
// change neither cancels live fetches nor keeps dead ones.
func (f *fetch) idleFor(now time.Time) time.Duration {
	if f.inStage(stageWaiting) {
		return 0
	}
	idle := now.Sub(f.startedAt)
	for _, sign := range []*time.Time{f.lastBlock.Load(), f.lastWait.Load()} {
		if sign != nil {
			idle = min(idle, now.Sub(*sign))
		}
	}
	return idle
}

// copyProgress copies the totals into rec once a block has arrived.
func (f *fetch) copyProgress(rec *record.Record) {
	if f.lastBlock.Load() != nil {
		rec.Blocks, rec.Bytes, rec.LastBlock = f.blocks.Load(), f.bytes.Load(), f.lastBlockWall.Load()
	}
}

// workerPool limits concurrent fetches. A fetch needs a worker only beyond its first block. Probing
// for that block takes one round trip and little memory, so many more fetches may probe at once. A
// fetch that receives nothing is parked and frees its worker until blocks arrive again, so
// unavailable content does not block other pins.
type workerPool struct {
	limit         int           // minimum number of workers; all slot limits derive from it
	fetchTimeout  time.Duration // a fetch fails after this long without a block (Config.Patience)
	sourceTimeout time.Duration // added to minParkedTime, so that a slow source gateway can answer
	parkings      atomic.Uint64 // how often a fetch has been parked
	building      *share.Pool   // a slot for each fetch in stageBuilding
	builders      *share.Pool   // a slot for each of those that writes shards

	mu          sync.Mutex
	running     map[*fetch]struct{}
	active      [stageCount]classCounts // fetches that are not parked
	parked      int
	pausedUntil time.Time                   // no fetch starts or gets a worker before this time
	queues      [record.ClassCount][]*fetch // fetches waiting for a worker, oldest first
	turn        uint
	scaler      autoscaler
	lanes       [record.ClassCount][record.Lanes]laneUsage
	namespaces  map[string]namespaceUsage // those that have fetches
	spares      int                       // spare workers in use
}

type classCounts [record.ClassCount]int

// sum returns the number of fetches in all classes, and in those other than High and Fresh.
func (c *classCounts) sum() (all, background int) {
	for class, n := range c {
		all += n
		if !urgent(record.Class(class)) {
			background += n
		}
	}
	return all, background
}

func newWorkerPool(limit int, timeout time.Duration) *workerPool {
	return &workerPool{limit: limit, fetchTimeout: timeout, running: map[*fetch]struct{}{}, namespaces: map[string]namespaceUsage{},
		scaler:   autoscaler{current: limit, max: limit},
		building: share.NewSlots("unfinished builds", maxBuilding), builders: share.NewSlots("builds", int64(max(4, limit/8)))}
}

// classLimit returns the maximum number of fetches of a class across all stages, so that retries
// cannot take every slot.
func (w *workerPool) classLimit(c record.Class) int {
	switch c {
	case record.Retry:
		return max(1, w.limit/2)
	case record.Dead:
		return max(1, w.limit/8)
	}
	return slotsPerWorker * w.limit
}

// reserved returns how many of the slots are reserved for urgent pins: a quarter, or none of a
// single slot. A repair can take days and must not block new pins.
func reserved(slots int) int { return min(max(1, slots/4), slots-1) }

// urgent reports whether a user is likely to be waiting for the pins of a class.
func urgent(c record.Class) bool { return c == record.High || c == record.Fresh }

// startable reports which classes may start another fetch, and whether any may.
//
// Parked fetches reduce the probe slots, down to one per worker; otherwise unavailable content
// would be retried far more often. Fetches that wait for a worker use no probe slot, so large pins
// block small ones only when very many wait.
func (w *workerPool) startable(now time.Time) (allowed [record.ClassCount]bool, some bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if now.Before(w.pausedUntil) {
		return allowed, false
	}
	slots, ceiling := w.probeSlots(now)
	limit := slotsPerWorker * w.limit
	probing, probingBackground := w.active[stageProbing].sum()
	waiting, waitingBackground := w.active[stageWaiting].sum()
	all := probing < slots && probing+waiting < limit
	background := probingBackground < slots-reserved(slots) && probingBackground+waitingBackground < limit-reserved(limit)
	for c := range allowed {
		class := record.Class(c)
		unfinished := w.active[stageProbing][c] + w.active[stageWaiting][c]
		allowed[c] = all && (background || urgent(class)) && unfinished+w.active[stageWorking][c] < w.classLimit(class) ||
			class == record.High && unfinished < w.extraSlots() || // high-priority pins always have a few slots
			class == record.Fresh && probing < ceiling && probing+waiting < limit+reserved(limit) // laneLoad decides which lanes may use these extra slots
		some = some || allowed[c]
	}
	return allowed, some
}

// probeSlots returns how many fetches may be fetching their first block at once, and the higher
// ceiling that applies to a lane of fresh pins with no such fetch. Unavailable content holds a slot
// for seconds, and other pin groups must not wait for that. w.mu must be held.
func (w *workerPool) probeSlots(now time.Time) (slots, ceiling int) {
	if now.Sub(w.pausedUntil) <= diskFullPause { // the disk was full a moment ago
		return w.limit, w.limit
	}
	all := probesPerWorker * w.limit
	return max(w.limit, all-w.parked), all + reserved(all)
}

// extraSlots returns how many fetches without a worker a lane, or the high-priority class, may have
// even when all regular slots are taken.
func (w *workerPool) extraSlots() int { return max(1, w.limit/4) }

func (w *workerPool) begin(f *fetch) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running[f] = struct{}{}
	w.count(f, 1)
}

func (w *workerPool) end(f *fetch) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.running, f)
	w.count(f, -1)
	w.countReceived(f)
	if f.inStage(stageWaiting) {
		w.queues[f.class] = slices.DeleteFunc(w.queues[f.class], func(other *fetch) bool { return other == f })
	}
	w.dispatch()
}

// count adds (n = 1) or removes (n = -1) a fetch in the counters. w.mu must be held.
func (w *workerPool) count(f *fetch, n int) {
	w.countNamespace(f, n)
	if f.parked {
		w.parked += n
	} else {
		w.active[f.stage.Load()][f.class] += n
		w.usage(f.class, f.lane).count(f, n)
	}
}

// setState changes the stage and the parked flag of f. w.mu must be held.
func (w *workerPool) setState(f *fetch, to stage, parked bool) {
	w.count(f, -1)
	f.stage.Store(uint32(to))
	if f.parked = parked; parked {
		f.everParked.Store(true)
		w.parkings.Add(1)
	}
	w.count(f, 1)
}

// request queues f for a worker and returns a channel that is closed when it has one. f stays
// queued until then or until end is called.
func (w *workerPool) request(f *fetch) <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	if f.granted == nil {
		f.granted = make(chan struct{})
		w.setState(f, stageWaiting, false)
		w.queues[f.class] = append(w.queues[f.class], f)
		w.dispatch()
	}
	return f.granted
}

// dispatch assigns free workers to waiting fetches. w.mu must be held.
func (w *workerPool) dispatch() {
	for {
		taken, background := w.active[stageWorking].sum()
		if waiting, _ := w.active[stageWaiting].sum(); waiting == 0 || time.Now().Before(w.pausedUntil) {
			return
		}
		var f *fetch
		if taken < w.scaler.current {
			f = w.dequeue(background < w.scaler.current-reserved(w.scaler.current))
		}
		if f == nil {
			f = w.dequeueForSpare(taken)
		}
		if f == nil {
			return
		}
		now := time.Now()
		f.grantedAt = now
		f.lastWait.Store(&now)
		w.setState(f, stageWorking, false)
		close(f.granted)
	}
}

// dequeue removes and returns the waiting fetch whose turn it is, or nil. background allows classes
// that are not urgent. w.mu must be held.
func (w *workerPool) dequeue(background bool) *fetch {
	w.turn++
	for _, c := range classOrder(w.turn) {
		if len(w.queues[c]) > 0 && (background || urgent(c)) {
			f := w.pick(c)
			i := slices.Index(w.queues[c], f)
			w.queues[c] = slices.Delete(w.queues[c], i, i+1)
			return f
		}
	}
	return nil
}

// pick selects the next fetch of a non-empty class: the oldest, or in an urgent class
// occasionally the newest, of the lane with the fewest workers. w.mu must be held.
func (w *workerPool) pick(c record.Class) *fetch {
	f := slices.MinFunc(w.queues[c], func(a, b *fetch) int { return w.usage(c, a.lane).compare(w.usage(c, b.lane)) })
	s := w.usage(c, f.lane)
	s.lastTurn = w.turn
	if s.turns++; s.turns%newestEvery != 0 || !urgent(c) {
		return f
	}
	for _, other := range w.queues[c] {
		if other.lane == f.lane && other.dueAt.After(f.dueAt) {
			f = other
		}
	}
	return f
}

// pause stops new fetches for d. A d of 0 ends the pause.
func (w *workerPool) pause(d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.pausedUntil = (time.Time{}); d > 0 {
		w.pausedUntil = time.Now().Add(d)
	}
}

// nextWake returns the time until park must run again or a pause ends, at most limit.
func (w *workerPool) nextWake(now time.Time, limit time.Duration) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.running) > 0 {
		limit = min(limit, time.Second) // to park idle fetches
	}
	if w.pausedUntil.After(now) {
		limit = min(limit, w.pausedUntil.Sub(now))
	}
	return limit
}

// park frees the workers of fetches that receive no blocks, and counts them again once blocks
// arrive. It cancels fetches that have been idle for fetchTimeout or, if too many are parked, for
// minParkedTime.
func (w *workerPool) park(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	defer w.dispatch()
	w.rescale(now)
	var parked []*fetch
	for f := range w.running {
		idle := f.idleFor(now)
		if parked := idle >= parkAfter; parked != f.parked {
			w.setState(f, stage(f.stage.Load()), parked)
		}
		if idle >= w.fetchTimeout {
			f.cancel(stallError(idle))
		}
		if f.parked {
			parked = append(parked, f)
		}
	}
	excess := len(parked) - parkedPerWorker*w.limit
	if excess <= 0 {
		return
	}
	slices.SortFunc(parked, func(a, b *fetch) int { // lowest priority first, then oldest
		return cmp.Or(cmp.Compare(slices.Index(classesByPriority[:], b.class), slices.Index(classesByPriority[:], a.class)),
			a.startedAt.Compare(b.startedAt))
	})
	for _, f := range parked {
		if idle := f.idleFor(now); excess > 0 && idle >= minParkedTime+w.sourceTimeout && w.parksTooMany(f.namespace) {
			f.cancel(stallError(idle))
			excess--
		}
	}
}

func (w *workerPool) parkedCount() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.parked
}
