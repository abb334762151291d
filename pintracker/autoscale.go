package pintracker

import (
	"time"
)

// Worker counts and autoscaling parameters, used when Config.Workers is 0.
const (
	defaultWorkers = 32
	maxWorkers     = 256
	minWorkers     = 8

	// Memory budget per worker, in bytes. A worker typically holds one write batch (8 MiB). With a fast
	// source and a slow disk it also holds 32 blocks of 1 MiB or more and Bitswap's buffers; workers
	// added by scaling are budgeted for that case.
	workerMemory      = 8 << 20
	extraWorkerMemory = 48 << 20

	rescaleInterval = 5 * time.Second
	// The peer counts as busy if it receives busyBytes or busyBlocks per second, or if busyUnwritten
	// bytes wait to be written.
	busyBytes     = 16 << 20
	busyBlocks    = 1000
	busyUnwritten = 64 << 20
)

// autoscaler holds the number of workers and the measurements that adjust it.
type autoscaler struct {
	current   int          // current number of workers
	max       int          // upper bound of current
	unwritten func() int64 // bytes received but not yet written (Deps.Held); may be nil

	measuredAt    time.Time
	blocks, bytes uint64 // received since measuredAt
}

// workerRange returns the minimum and maximum number of workers for a memory limit in bytes (0 if
// unknown). Workers may use a quarter of the memory.
func workerRange(memory int64) (initial, limit int) {
	if memory == 0 {
		return defaultWorkers, defaultWorkers
	}
	initial = int(min(defaultWorkers, max(minWorkers, memory/4/workerMemory)))
	return initial, int(min(maxWorkers, max(int64(initial), memory/4/extraWorkerMemory)))
}

// workersFor returns a pool of cfg.Workers workers, or an autoscaling pool if that is 0.
func workersFor(cfg Config, held func() int64) *workerPool {
	if cfg.Workers > 0 {
		return newWorkerPool(cfg.Workers, cfg.Patience)
	}
	initial, limit := workerRange(cfg.Memory)
	w := newWorkerPool(initial, cfg.Patience)
	w.scaler.max, w.scaler.unwritten = limit, held
	return w
}

// countReceived adds what f has received since the last call to the autoscaler's totals. w.mu must be held.
func (w *workerPool) countReceived(f *fetch) {
	blocks, bytes := f.blocks.Load(), f.bytes.Load()
	w.scaler.blocks += max(blocks, f.counted.blocks) - f.counted.blocks
	w.scaler.bytes += max(bytes, f.counted.bytes) - f.counted.bytes
	f.counted.blocks, f.counted.bytes = blocks, bytes
}

// rescale adds workers if fetches wait for one although the peer is not busy, which means that the
// sources are slow. Once the peer is busy it removes workers again; running fetches are not
// interrupted. w.mu must be held.
func (w *workerPool) rescale(now time.Time) {
	c := &w.scaler
	if c.measuredAt.IsZero() {
		c.measuredAt = now
	}
	passed := now.Sub(c.measuredAt)
	if c.max == w.limit || passed < rescaleInterval {
		return
	}
	throttled := 0 // fetches that the node delays on purpose, e.g. for pins.bytes_per_second
	for f := range w.running {
		if !f.inStage(stageWorking) {
			continue
		}
		w.countReceived(f)
		if waits := f.lastWait.Load(); waits != nil && waits.After(f.grantedAt) && now.Sub(*waits) < rescaleInterval {
			throttled++
		}
	}
	busy := float64(c.bytes) >= busyBytes*passed.Seconds() || float64(c.blocks) >= busyBlocks*passed.Seconds() ||
		c.unwritten != nil && c.unwritten() >= busyUnwritten
	c.measuredAt, c.blocks, c.bytes = now, 0, 0
	taken, background := w.active[stageWorking].sum()
	waiting, _ := w.active[stageWaiting].sum()
	full := taken >= c.current || background >= c.current-reserved(c.current) // background fetches are limited to three quarters
	switch {
	case !busy && full && waiting > 0 && throttled <= taken/4:
		c.current = min(c.max, c.current+c.current/8+1)
	case busy || taken < w.limit:
		c.current = max(w.limit, c.current-c.current/16)
	}
}

func (w *workerPool) size() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.scaler.current
}
