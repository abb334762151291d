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
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
	"github.com/holdfast-ipfs/holdfast/node/internal/gc/gclock"
)

const (
	// gcPollInterval is the minimum time between two checks of the repository's size. Up to 100% jitter
	// is added so that peers started together do not collect together.
	lookEvery = time.Minute
	// A disk counts as full when its free space is at most fullThreshold bytes and 1% of the capacity.
	fullBytes = 64 << 20
	// minGCBackoff is the initial delay after a GC run that freed nothing on a full disk. It doubles up
	// to GCPeriod.
	restTime = 5 * time.Minute
)

// gcScheduler runs GC automatically and remembers failures for the gc alert.
type collector struct {
	node     *Node
	turn     chan struct{}                     // semaphore: one GC run at a time, scheduled or manual
	atOnce   int                               // gcBatchSize, except in tests
	draw     func(time.Duration) time.Duration // returns a random duration below its argument
	unpinned atomic.Bool                       // there may be new garbage since the last run began

	mu     sync.Mutex
	failed error                 // error of the last scheduled run
	table  *blockrepo.TableError // unreadable table seen since the last successful run, or nil
}

func newCollector(n *Node) *collector {
	return &collector{node: n, turn: make(chan struct{}, 1), atOnce: garbageAtOnce, draw: rand.N[time.Duration]}
}

// Littered notifies the node that it has new garbage although nothing was unpinned, such as a
// partly fetched pin that is no longer wanted. A full disk then triggers GC again.
func (n *Node) Littered() { n.collector.unpinned.Store(true) }

// conditions returns the gc alert if the last scheduled run failed, or if any run hit an unreadable
// table, which blocks all later runs too.
func (c *collector) Conditions() []api.Condition {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.table != nil:
		return []api.Condition{{Name: api.AlertGC, Message: fmt.Sprintf(
			"a table in this peer's block database is unreadable (%v), so garbage collection fails and the disk will fill up: "+
				"check the disk, then drain the peer and rebuild the database (see docs/operations/recovery.md)", c.table)}}
	case c.failed != nil:
		return []api.Condition{{Name: api.AlertGC, Message: "garbage collection failed, so disk space is not reclaimed: " + c.failed.Error()}}
	}
	return nil
}

// recordRun records the result of any GC run, scheduled or manual.
func (c *collector) ended(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil {
		c.failed, c.table = nil, nil
	}
	_ = errors.As(err, &c.table) // other errors leave tableErr unchanged
}

func (c *collector) note(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failed = err
}

// repoUsage is the size of the repository and the space left for it, in bytes.
type filled struct{ used, free uint64 }

func (f filled) all() uint64 { return f.used + f.free }
func (f filled) full() bool  { return f.free <= min(f.all()/100, fullBytes) }

// lastGC describes the previous scheduled run. The zero value means there was none.
type collected struct {
	left uint64 // repository size after the run, in bytes
	took time.Duration
	rest time.Duration // delay before the next run on a full disk; 0 if the run freed space
}

// due reports whether GC should run, idle after the previous run. Marking is expensive, so GC does
// not repeat until the repository has grown by 1%, or, on a full disk, until something was
// unpinned. A full disk does not wait for the period, but spends at most a quarter of the time in GC.
func (l collected) due(now filled, watermark int, idle, period time.Duration, unpinned bool) bool {
	grown := now.used >= l.left+l.left/100
	if now.full() && (grown || unpinned) && idle >= max(l.rest, 3*l.took) {
		return true
	}
	return now.used >= now.all()/100*uint64(watermark) && grown && idle >= period
}

// next returns the state after a run that changed the usage from before to after.
func (l collected) next(before, after filled, took, period time.Duration, err error) collected {
	next := collected{left: after.used, took: took}
	if err != nil {
		next.left = l.left
	}
	if err != nil || after.used > before.used-before.used/100 {
		next.rest = min(max(2*l.rest, restTime), period)
	}
	return next
}

// run starts GC whenever it is due, until ctx ends.
func (c *collector) run(ctx context.Context) {
	period := c.node.config.GCPeriod
	if period < 0 {
		return
	}
	var last collected
	ended, pause := time.Now(), min(lookEvery, period)
	for gclock.Sleep(ctx, pause+c.draw(pause)) == nil {
		now, err := c.look(ctx)
		switch {
		case err != nil:
		case !last.due(now, c.node.config.GCWatermark, time.Since(ended), period, c.unpinned.Load()):
			if !now.full() && now.used < now.all()/100*uint64(c.node.config.GCWatermark) {
				c.note(nil) // below the watermark, an earlier failure no longer matters
			}
			continue
		default:
			end := c.node.config.Turn(ctx, now.full())
			if end == nil {
				continue
			}
			begun := time.Now()
			after, failed := c.collect(ctx, now)
			end()
			ended, err = time.Now(), failed
			last = last.next(now, after, ended.Sub(begun), period, err)
		}
		if ctx.Err() != nil {
			return
		}
		c.note(err)
		if err != nil {
			c.node.logger.Warn("periodic garbage collection failed", "error", err)
		}
	}
}

func (c *collector) collect(ctx context.Context, now filled) (filled, error) {
	c.node.logger.Info("repository is over its watermark; collecting garbage", "used", now.used, "free", now.free)
	c.unpinned.Store(false)
	if err := c.node.GC(ctx, nil); err != nil {
		c.unpinned.Store(true) // the garbage is still there
		return filled{}, err
	}
	after, err := c.look(ctx)
	c.node.logger.Info("garbage collection finished", "used", after.used, "free", after.free)
	return after, err
}

// usage measures the repository against StorageMax, or against the disk if that is the lower limit.
func (c *collector) look(ctx context.Context) (filled, error) {
	used, err := c.node.RepoSize(ctx)
	if err != nil {
		return filled{}, err
	}
	free, err := c.node.Free(ctx)
	return filled{used: used, free: free}, err
}
