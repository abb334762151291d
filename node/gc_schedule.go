package node

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

const (
	// gcPollInterval is the minimum time between two attempts at a periodic GC. Up to 100% jitter
	// is added so that peers started together do not collect together.
	gcPollInterval = time.Minute
	// fullPollInterval is the time between two checks whether the repository is full.
	fullPollInterval = 5 * time.Second
	// The repository counts as full when its free space is at most fullThreshold bytes and at most a tenth
	// of its capacity.
	fullThreshold = 64 << 20
	// The delay before GC runs again on a full disk without an unpin, after a run that failed or freed under 1% of
	// the repository, doubles from minGCBackoff to maxGCBackoff or GCPeriod.
	minGCBackoff, maxGCBackoff = 10 * time.Second, 5 * time.Minute
)

// gcScheduler runs GC automatically and remembers failures for the gc alert.
type gcScheduler struct {
	node       *Node
	running    chan struct{}                     // semaphore: one GC run at a time, scheduled or manual
	marks      *gcMarks                          // of the run that holds running
	batchSize  int                               // gcBatchSize, except in tests
	marksLimit int                               // see mark.Scratch.Limit
	jitter     func(time.Duration) time.Duration // returns a random duration below its argument
	unpinned   atomic.Bool                       // a pin was removed or given up since the last run began
	littered   atomic.Bool                       // there may be other new garbage since then
	leaseWait  atomic.Int64                      // nanoseconds that all runs have waited for leases to expire

	mu       sync.Mutex
	runs     uint64
	outcome  api.GCOutcome         // of the last run
	lastErr  error                 // error of the last scheduled run
	tableErr *blockrepo.TableError // unreadable Pebble table seen since the last successful run, or nil
}

func newGCScheduler(n *Node) *gcScheduler {
	return &gcScheduler{node: n, running: make(chan struct{}, 1), batchSize: gcBatchSize, jitter: rand.N[time.Duration]}
}

// Littered notifies the node that it has new garbage although nothing was unpinned, such as a
// partly fetched pin that is no longer wanted. A full disk then triggers GC again.
func (n *Node) Littered() { n.gc.unpinned.Store(true) }

// noteKept records that a run has kept blocks which can become garbage without an unpin.
func (c *gcScheduler) noteKept() { c.littered.Store(true) }

// conditions returns the gc alert if the last scheduled run failed, or if any run hit an unreadable
// Pebble table file, which makes all later runs fail too.
func (c *gcScheduler) conditions() []api.Condition {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.tableErr != nil:
		return alerts.Raise(api.Condition{Name: api.AlertGC, Detail: fmt.Sprintf(
			"a table in this peer's block database is unreadable (%v), so garbage collection fails and the disk will fill up", c.tableErr),
			Remedy: "Check the disk. The peer rebuilds the database at its next start; the alert damage says if it cannot (see docs/operations/recovery.md)."})
	case c.lastErr != nil:
		return alerts.Raise(api.Condition{Name: api.AlertGC, Cids: api.NewCidList(alerts.CauseOf(c.lastErr).Cid),
			Detail: "garbage collection failed, so disk space is not reclaimed: " + c.lastErr.Error()})
	}
	return nil
}

func (c *gcScheduler) lastOutcome() (runs uint64, _ api.GCOutcome) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.runs, c.outcome
}

// recordRun remembers the outcome of any GC run, scheduled or manual, and an unreadable table that it has found.
// Success clears all errors.
func (c *gcScheduler) recordRun(outcome api.GCOutcome, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.runs, c.outcome = c.runs+1, outcome
	if err == nil {
		c.lastErr, c.tableErr = nil, nil
	}
	_ = errors.As(err, &c.tableErr) // other errors leave tableErr unchanged
}

func (c *gcScheduler) setLastErr(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastErr = err
}

// repoUsage is the size of the repository and the space left for it, in bytes.
type repoUsage struct{ used, free uint64 }

func (f repoUsage) capacity() uint64 { return f.used + f.free }
func (f repoUsage) full() bool       { return f.free <= min(f.capacity()/10, fullThreshold) }

// lastGC describes the previous scheduled run. The zero value means there was none.
type lastGC struct {
	sizeAfter uint64 // repository size after the run, in bytes
	took      time.Duration
	failed    bool
	backoff   time.Duration // delay before the next run on a full disk; 0 if the run freed at least 1%
}

// due reports whether GC should run; idle is the time since the previous run. Marking is expensive,
// so GC does not repeat until the repository has grown by 1%, a pin was removed, or, on a full disk, there may be other new
// garbage. A full disk does not wait for the period, but spends at most a quarter of the time in GC.
func (l lastGC) due(now repoUsage, watermark int, idle, period time.Duration, unpinned, littered bool) bool {
	grown := now.used >= l.sizeAfter+l.sizeAfter/100
	if now.full() && idle >= 3*l.took && (unpinned || (grown || littered) && idle >= l.backoff) {
		return true
	}
	return now.used >= now.capacity()/100*uint64(watermark) && (grown || unpinned || l.failed) && idle >= period
}

// next returns the record of a GC run that changed the usage from before to after; l is the run before it.
func (l lastGC) next(before, after repoUsage, took, period time.Duration, err error) lastGC {
	next := lastGC{sizeAfter: after.used, took: took, failed: err != nil}
	if err != nil {
		next.sizeAfter = l.sizeAfter
	}
	if err != nil || after.used > before.used-before.used/100 {
		next.backoff = min(max(2*l.backoff, minGCBackoff), maxGCBackoff, period)
	}
	return next
}

// run starts GC whenever it is due, until ctx ends.
func (c *gcScheduler) run(ctx context.Context) {
	period := c.node.config.GCPeriod
	var last lastGC
	ended, pause := time.Now(), min(gcPollInterval, period)
	if c.node.gcScratch().HasCheckpoint() { // an interrupted run does not wait for the period again
		ended = ended.Add(-period)
	}
	for next := time.Now().Add(pause + c.jitter(pause)); backoff.Sleep(ctx, min(fullPollInterval, pause)); {
		now, err := c.usage(ctx)
		if !time.Now().Before(next) {
			next = time.Now().Add(pause + c.jitter(pause))
		} else if err != nil || !now.full() {
			continue
		}
		switch {
		case err != nil:
		case !last.due(now, c.node.config.GCWatermark, time.Since(ended), period, c.unpinned.Load(), c.littered.Load()):
			if !now.full() && now.used < now.capacity()/100*uint64(c.node.config.GCWatermark) {
				c.setLastErr(nil) // below the watermark, an earlier failure no longer matters
				worker.Report(ctx, nil)
			}
			continue
		default:
			end := c.node.config.Turn(ctx, now.full())
			if end == nil {
				continue
			}
			begun, waited := time.Now(), c.leaseWait.Load()
			after, stale, failed := c.collect(ctx, now)
			end()
			ended, err = time.Now(), failed
			took := ended.Sub(begun) - time.Duration(c.leaseWait.Load()-waited)
			if last = last.next(now, after, took, period, err); stale {
				last.sizeAfter = 0 // the next run need not wait for growth
			}
		}
		if ctx.Err() != nil {
			return
		}
		worker.Report(ctx, err)
		c.setLastErr(err)
		if err != nil {
			c.node.logger.Warn("periodic garbage collection failed", "error", err)
		}
	}
}

// collect runs GC. stale means that it resumed a marking, and so kept what was unpinned since that began.
func (c *gcScheduler) collect(ctx context.Context, now repoUsage) (after repoUsage, stale bool, err error) {
	c.node.logger.Info("repository usage is above the GC threshold; collecting garbage", "used", now.used, "free", now.free)
	c.unpinned.Store(false)
	c.littered.Store(false)
	if err := c.node.collect(ctx, nil, func() { stale = true }); err != nil {
		c.littered.Store(true) // the garbage is still there
		return repoUsage{}, false, err
	}
	after, err = c.usage(ctx)
	c.node.logger.Info("garbage collection finished", "used", after.used, "free", after.free)
	return after, stale, err
}

// usage measures the repository against StorageMax, or against the disk if that is the lower limit.
func (c *gcScheduler) usage(ctx context.Context) (repoUsage, error) {
	used, err := c.node.RepoSize(ctx)
	if err != nil {
		return repoUsage{}, err
	}
	free, err := c.node.Free(ctx)
	return repoUsage{used: used, free: free}, err
}
