package pintracker

import (
	"cmp"
	"time"

	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
)

// schedule is the weighted round-robin order of the classes that are offered a turn first. Fresh
// pins get most turns and no class starves. An empty class passes its turn on in classesByPriority order.
var schedule = [...]record.Class{
	record.Fresh, record.Fresh, record.Fresh, record.Backlog, record.Fresh, record.Fresh, record.Retry, record.Fresh,
	record.Fresh, record.Backlog, record.Fresh, record.Fresh, record.Retry, record.Backlog, record.Fresh, record.Dead,
}

// classesByPriority lists the classes of fetches, highest priority first.
var classesByPriority = [...]record.Class{record.High, record.Fresh, record.Backlog, record.Retry, record.Low, record.Dead}

// High-priority pins yield every fifth turn to the other classes, and low-priority pins get every
// seventeenth. Both numbers and len(schedule) are pairwise coprime, so no entry of schedule is
// always overridden.
const (
	othersEvery = 5
	lowEvery    = 17
)

// In the urgent classes, one in newestEvery fetches of a lane takes the newest pin, so that a
// single pin does not wait behind a bulk request of the same group. The share is of slots, not
// turns: unavailable content holds a slot for long and would otherwise crowd out the rest. The
// order stays FIFO while the oldest pin has waited less than newestAfter.
const (
	newestEvery = 7
	newestAfter = time.Second
)

// classOrder returns the order in which the classes are tried at a turn. It contains duplicates.
func classOrder(turn uint) (order [2 + len(classesByPriority)]record.Class) {
	order[0], order[1] = record.High, schedule[turn%uint(len(schedule))]
	if turn%othersEvery == 0 {
		order[0] = order[1]
	}
	if turn%lowEvery == 0 {
		order[0] = record.Low
	}
	copy(order[2:], classesByPriority[:])
	return order
}

// laneUsage counts the fetches of one lane (the queue of a group of pins) by stage. Fetches that
// are parked for receiving nothing do not count.
type laneUsage struct {
	active   [stageCount]int
	newest   int  // fetches without a worker that were taken from the back of the queue
	lastTurn uint // turn at which the lane last got a worker
	turns    uint // number of times it got one
}

func (s *laneUsage) count(f *fetch, n int) {
	s.active[f.stage.Load()] += n
	if f.newest && !f.inStage(stageWorking) && !f.inStage(stageBuilding) {
		s.newest += n
	}
}

func (s *laneUsage) withoutWorker() int { return s.active[stageProbing] + s.active[stageWaiting] }

// compare orders lanes for the next worker: fewest workers first, then least recently served.
func (s *laneUsage) compare(other *laneUsage) int {
	return cmp.Or(cmp.Compare(s.active[stageWorking], other.active[stageWorking]), cmp.Compare(s.lastTurn, other.lastTurn))
}

// usage returns the counters of a lane. w.mu must be held.
func (w *workerPool) usage(class record.Class, lane uint8) *laneUsage {
	return &w.lanes[class][lane]
}

// laneLoad returns how many fetches in a lane of fresh pins are probing (fetching their first
// block), and whether the lane may start another, provided that startable allows fresh pins. When
// waiting fetches fill all slots, lanes with few of them may use extra slots; when probes do, so
// may a lane without one.
func (w *workerPool) laneLoad(lane uint8) (n int, allowed bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	probing, _ := w.active[stageProbing].sum()
	waiting, _ := w.active[stageWaiting].sum()
	s := w.usage(record.Fresh, lane)
	n = s.active[stageProbing]
	slots, _ := w.probeSlots(time.Now())
	return n, (probing < slots || n == 0) && (probing+waiting < slotsPerWorker*w.limit || s.withoutWorker() < w.extraSlots())
}

// takeNewest reports whether the next fetch from a lane's queue should take the most recently
// queued pin instead of the oldest (see newestEvery).
func (w *workerPool) takeNewest(class record.Class, lane uint8) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.usage(class, lane)
	return urgent(class) && s.newest*newestEvery < s.withoutWorker()
}
