package pintracker

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

// follower passes the reconciler the CIDs that may need work: those in the pinset's change feed
// and, when the feed has a gap, those found by a full diff.
type follower struct {
	reconciler *reconciler
	source     Source
	logger     *slog.Logger
	wake       signal // starts a full diff

	// diffsRequested counts the requests for a full diff. diffsDone is the value it had when the last
	// completed diff began. Changes may be missed while they differ.
	diffsRequested, diffsDone atomic.Uint64
}

func (f *follower) reconciledIndex() uint64 {
	index := f.reconciler.store.Index() // read the index first: a diff is requested before the index advances
	if requests := f.diffsRequested.Load(); requests == 0 || f.diffsDone.Load() != requests {
		return 0
	}
	return index
}

func (f *follower) requestDiff() {
	f.diffsRequested.Add(1)
	f.wake.wake()
}

// catchUp waits until the pinset has reached the last index that the tracker saw, and returns that
// index. After a power failure the pinset may lack its latest pins until it has replayed the log.
// If all peers unpinned those, the content would be lost.
func (f *follower) catchUp(ctx context.Context) uint64 {
	index := f.reconciler.store.Index()
	f.awaitIndex(ctx, index)
	return index
}

func (f *follower) awaitIndex(ctx context.Context, index uint64) {
	for logged := false; ; logged = true {
		changed := f.source.Changed()
		applied := f.source.Applied()
		if applied >= index {
			return
		}
		if !logged {
			f.logger.Warn("pin tracker is waiting for the pinset to catch up", "applied", applied, "seen", index)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// followInterval is the minimum time between two reads of the change feed, which amortizes their
// fixed cost. The first change after an idle period is not delayed.
const followInterval = 10 * time.Millisecond

// streamInterval is the time between two reads during a stream of changes. Each read starts a batch of fetches and
// one of pins, whose calls to other peers and disk syncs cost more than a small pin and delay the Raft log.
const streamInterval = pinInterval / 2

// Changes per second that make a stream.
const (
	slowStreamRate = 100
	fastStreamRate = 1000
)

// pause waits for the time of the next read, after one that began at a time and found the changes of a period. In a
// fast stream the pinner waits for pinInterval anyway, so larger batches delay little. A slow stream may come from
// clients that wait for their pins, so a request for the status of an unread change ends the longer wait.
func (f *follower) pause(ctx context.Context, began time.Time, changes int, period time.Duration) {
	reaches := func(rate float64) bool { return float64(changes) >= rate*period.Seconds() }
	interval := followInterval
	if changes >= busyThreshold && reaches(fastStreamRate) {
		interval = streamInterval
	}
	if early := interval - time.Since(began); early > 0 {
		backoff.Sleep(ctx, early)
	}
	if early := streamInterval - time.Since(began); early > 0 && changes > 1 && reaches(slowStreamRate) {
		f.reconciler.toFollow.await(ctx, early)
	}
}

// follow reconciles every CID that changes after the index since.
func (f *follower) follow(ctx context.Context, since uint64) error {
	var previous, began time.Time // of the last two reads
	for ctx.Err() == nil {
		previous, began = began, time.Now()
		changed := f.source.Changed()
		applied := f.source.Applied()
		if applied < since {
			f.awaitIndex(ctx, since)
			continue
		}
		changes, ok := f.source.Changes(since)
		since = applied // if the feed has a gap, the full diff below covers the changes up to here
		if !ok {
			f.requestDiff()
		}
		batch := f.newBatch(min(len(changes), chunkSize))
		for _, c := range changes {
			since = max(since, c.Index)
			batch.index = since
			if err := batch.add(c.Cid.Cid); err != nil {
				return err
			}
		}
		batch.index = since
		if err := batch.flush(); err != nil {
			return err
		}
		worker.Report(ctx, nil)
		select {
		case <-changed:
		case <-ctx.Done():
		}
		f.pause(ctx, began, len(changes), began.Sub(previous))
	}
	return nil
}

// cidBatch buffers up to chunkSize CIDs for the reconciler.
type cidBatch struct {
	reconciler *reconciler
	cids       []cid.Cid
	index      uint64 // pinset index up to which all changes are included; 0 if unknown
}

func (f *follower) newBatch(limit int) *cidBatch {
	return &cidBatch{reconciler: f.reconciler, cids: make([]cid.Cid, 0, limit)}
}

func (c *cidBatch) add(one cid.Cid) error {
	if c.cids = append(c.cids, one); len(c.cids) < chunkSize {
		return nil
	}
	return c.flush()
}

func (c *cidBatch) addKey(key string) error {
	one, err := keyToCID(key)
	if err != nil {
		return err
	}
	return c.add(one)
}

func (c *cidBatch) flush() error {
	err := c.reconciler.reconcile(c.cids, c.index)
	c.cids = c.cids[:0]
	return err
}

func (f *follower) runDiffs(ctx context.Context) error {
	for {
		select {
		case <-f.wake:
		case <-ctx.Done():
			return nil
		}
		requests := f.diffsRequested.Load()
		if err := f.diff(ctx); err != nil {
			return err
		}
		if ctx.Err() == nil {
			f.diffsDone.Store(requests)
		}
	}
}

// diff merges the ordered pinset with the ordered records and reconciles the CIDs that differ. It
// runs concurrently with the rest of the tracker, which is safe because reconciling is idempotent.
func (f *follower) diff(ctx context.Context) error {
	records, changed := f.reconciler.scanRecords(), f.newBatch(chunkSize)
	for pin, err := range f.source.Pins(api.PinFilter{Peer: f.reconciler.self}) {
		if err != nil {
			return fmt.Errorf("read pinset: %w", err)
		}
		key := pin.Cid.KeyString()
		if err := records.eachBefore(ctx, key, changed.addKey); err != nil {
			return err
		}
		if ctx.Err() != nil {
			return nil
		}
		rec, known, err := records.take(key)
		if err != nil {
			return err
		}
		if known && f.reconciler.inSync(rec, pin) {
			continue
		}
		if err := changed.add(pin.Cid.Cid); err != nil {
			return err
		}
	}
	if err := records.eachBefore(ctx, "", changed.addKey); err != nil {
		return err
	}
	return changed.flush()
}
