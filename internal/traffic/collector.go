package traffic

import (
	"cmp"
	"context"
	"iter"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/state"
)

const (
	roundInterval = 10 * time.Second
	// countPause is the least pause after a round for each of its counts. It bounds the rate of log writes.
	countPause  = 30 * time.Millisecond
	takeTimeout = 5 * time.Second
	maxTakes    = 32 // at a time
)

// Pinset reads this peer's replica of the pinset.
type Pinset interface {
	Namespaces
	Version() uint32
	Record(state.RecordKey) (state.Record, error)
	Records(kind, namespace string) iter.Seq2[state.Record, error]
}

// Log commits commands. It fails unless this peer leads.
type Log interface {
	ProposeAll(ctx context.Context, commands [][]byte) (results []any, err error)
}

// CollectorDeps are the dependencies of a Collector.
type CollectorDeps struct {
	Pinset  Pinset
	Log     Log
	Barrier func(context.Context) error // waits until Pinset has every acknowledged write
	Members func() []peer.ID
	Up      func() []peer.ID // the members that are worth asking, including this one
	// Take calls Outbox.Take on a member.
	Take func(ctx context.Context, from peer.ID, committed uint64) (ops.TrafficBatch, error)
	Wall func() time.Time
	// CheckClock fails while the peers do not agree on Wall.
	CheckClock func() error
}

// Collector moves the peers' counts into the pinset. It works only on the leader.
type Collector struct {
	deps    CollectorDeps
	writing *semaphore.Weighted // only avoids conflicts: every write is a compare-and-swap
}

// NewCollector returns a Collector.
func NewCollector(deps CollectorDeps) *Collector {
	return &Collector{deps: deps, writing: semaphore.NewWeighted(1)}
}

// Lead collects from all members until ctx is cancelled. One that does not answer keeps its counts for later.
func (c *Collector) Lead(ctx context.Context) {
	for pause := roundInterval; backoff.Sleep(ctx, pause); {
		if c.deps.Pinset.Version() < managed.TrafficSince {
			continue
		}
		batches, _ := c.gather(ctx, c.deps.Up())
		counts, err := c.commit(ctx, batches)
		worker.Report(ctx, err)
		pause = max(roundInterval, time.Duration(counts)*countPause)
	}
}

// Collect commits all that one member has served so far.
func (c *Collector) Collect(ctx context.Context, from peer.ID) error {
	for more := c.deps.Pinset.Version() >= managed.TrafficSince; more; {
		batches, err := c.gather(ctx, []peer.ID{from})
		if err != nil {
			return err
		}
		if _, err := c.commit(ctx, batches); err != nil {
			return err
		}
		more = batches[from].More
	}
	return nil
}

// gather returns the batches that are not empty, and the first failure.
func (c *Collector) gather(ctx context.Context, from []peer.ID) (map[peer.ID]ops.TrafficBatch, error) {
	last, err := c.head()
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex
	var calls errgroup.Group
	calls.SetLimit(maxTakes)
	batches := map[peer.ID]ops.TrafficBatch{}
	for _, id := range from {
		calls.Go(func() error {
			ctx, cancel := context.WithTimeout(ctx, takeTimeout)
			defer cancel()
			batch, err := c.deps.Take(ctx, id, last.Committed[id.String()])
			if err == nil && len(batch.Counts) > 0 {
				mu.Lock()
				defer mu.Unlock()
				batches[id] = batch
			}
			return err
		})
	}
	return batches, calls.Wait()
}

// commit finishes the last round, and makes a new one of the batches that are in none. It returns its number of counts.
func (c *Collector) commit(ctx context.Context, batches map[peer.ID]ops.TrafficBatch) (int, error) {
	if err := c.writing.Acquire(ctx, 1); err != nil {
		return 0, err
	}
	defer c.writing.Release(1)
	if len(batches) > 0 { // a peer may know a namespace that this one has yet to apply
		if err := c.deps.Barrier(ctx); err != nil {
			return 0, err
		}
	}
	last, err := c.finishRound(ctx)
	if err != nil {
		return 0, err
	}
	var lists [][]ops.TrafficCount
	for id, batch := range batches {
		if batch.Number > last.Committed[id.String()] {
			last.Committed[id.String()], lists = batch.Number, append(lists, batch.Counts)
		}
	}
	if len(lists) == 0 {
		return 0, nil
	}
	if err := c.deps.CheckClock(); err != nil { // corrected would move right dates to a wrong day
		return 0, err
	}
	counts := c.corrected(merged(lists...))
	if err = c.beginRound(ctx, last, counts); err == nil {
		_, err = c.finishRound(ctx)
	}
	return len(counts), err
}

// corrected makes the counts of removed namespaces unattributed. It moves to today those that a wrong clock has
// put on a day that no report shows.
func (c *Collector) corrected(counts []ops.TrafficCount) []ops.TrafficCount {
	today := dayOf(c.deps.Wall())
	for i := range counts {
		count := &counts[i]
		if !payerOf(*count).existsIn(c.deps.Pinset) {
			count.Namespace, count.Created = api.Unattributed, 0
		}
		namespace, _ := c.deps.Pinset.Namespace(count.Namespace)
		if count.Day > today || count.Day < max(today-reportDays+1, dayOf(namespace.Created)) {
			count.Day = today
		}
	}
	return counts
}

// write commits changes, which are not audited, and returns the first rejection.
func (c *Collector) write(ctx context.Context, changes ...state.RecordChange) error {
	if len(changes) == 0 {
		return nil
	}
	commands := make([][]byte, len(changes))
	for i, change := range changes {
		commands[i] = state.RecordCommand{RecordChange: change, At: c.deps.Wall()}.Encode()
	}
	results, err := c.deps.Log.ProposeAll(ctx, commands)
	for _, value := range results {
		if result, ok := value.(*state.Result); ok && result.Err != nil {
			return cmp.Or[error](err, result.Err)
		}
	}
	return err
}
