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
	// lookEvery is the shortest time between two looks at the repository's size, which can
	// be twice as long by chance: peers that were started together shall not go on together.
	lookEvery = time.Minute
	// fullBytes, or a hundredth of all if that is less, are left of a full disk.
	fullBytes = 64 << 20
	// restTime is how long a full disk waits after a collection that was in vain. It is
	// doubled each time, up to GCPeriod.
	restTime = 5 * time.Minute
)

// collector collects garbage by the clock.
type collector struct {
	node     *Node
	turn     chan struct{}                     // has room for one collection, whoever wants it
	atOnce   int                               // see garbageAtOnce
	draw     func(time.Duration) time.Duration // less than its argument, by chance
	unpinned atomic.Bool                       // something was, since the last collection began

	mu     sync.Mutex
	failed error                 // of the last time
	table  *blockrepo.TableError // what any collection met since the last that ended well; nil: none
}

func newCollector(n *Node) *collector {
	return &collector{node: n, turn: make(chan struct{}, 1), atOnce: garbageAtOnce, draw: rand.N[time.Duration]}
}

// Littered says that what was wanted is garbage by now, though nothing was unpinned: a full disk
// is collected again.
func (n *Node) Littered() { n.collector.unpinned.Store(true) }

// Conditions tells why garbage is not collected: the last collection by the clock has failed, or
// one that somebody wanted has met what will be in the way of all.
func (c *collector) Conditions() []api.Condition {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.table != nil:
		return []api.Condition{{Name: api.AlertGC, Message: fmt.Sprintf(
			"a table in the database of this peer's blocks cannot be read (%v), so garbage stays and the disk fills: check the disk, "+
				"then drain the peer and have it make the database anew, as \"When garbage stays\" in docs/deployment.md says", c.table)}}
	case c.failed != nil:
		return []api.Condition{{Name: api.AlertGC, Message: "garbage is not collected, so space is not given back: " + c.failed.Error()}}
	}
	return nil
}

// ended takes how a collection has ended, whoever wanted it.
func (c *collector) ended(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil {
		c.failed, c.table = nil, nil
	}
	_ = errors.As(err, &c.table) // another error says nothing of the tables
}

func (c *collector) note(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failed = err
}

// filled is how much the repository takes, and may take besides.
type filled struct{ used, free uint64 }

func (f filled) all() uint64 { return f.used + f.free }
func (f filled) full() bool  { return f.free <= min(f.all()/100, fullBytes) }

// collected is what the collector remembers of its last collection. Its zero value is that
// there was none.
type collected struct {
	left uint64        // bytes of the repository after it
	took time.Duration // it
	rest time.Duration // that a full disk waits after it; 0: it has freed something
}

// due says whether garbage is to be collected, so long after the last time. A collection
// reads what leads from pins to their blocks, so that where all is needed it must not begin
// again and again: not before the repository has grown by a hundredth, or, when the disk is
// full and it cannot grow, before something was unpinned. A full disk does not wait for the
// period, but is at work for a quarter of the time at most.
func (l collected) due(now filled, watermark int, idle, period time.Duration, unpinned bool) bool {
	grown := now.used >= l.left+l.left/100
	if now.full() && (grown || unpinned) && idle >= max(l.rest, 3*l.took) {
		return true
	}
	return now.used >= now.all()/100*uint64(watermark) && grown && idle >= period
}

// next is what is remembered of a collection that began with so much.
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

// run keeps the repository below its size.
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
				c.note(nil) // what could not be collected is no longer missed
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
		c.unpinned.Store(true) // it may have been, and what was is still there
		return filled{}, err
	}
	after, err := c.look(ctx)
	c.node.logger.Info("garbage is collected", "used", after.used, "free", after.free)
	return after, err
}

// look asks for what the repository takes and may take: up to StorageMax, or all that the
// disk has for it.
func (c *collector) look(ctx context.Context) (filled, error) {
	used, err := c.node.RepoSize(ctx)
	if err != nil {
		return filled{}, err
	}
	free, err := c.node.Free(ctx)
	return filled{used: used, free: free}, err
}
