package mover

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/internal/replica/pacing"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

const (
	pollInterval     = time.Second
	validityInterval = 100 * time.Millisecond // how often running work is checked for being obsolete
	logInterval      = 30 * time.Second       // how often the progress of running work is logged
)

// Mover runs the work of its sources during one leadership term.
type Mover struct {
	sources  []Source
	queue    *queue
	releases *queue // of the tasks that only remove holders
	logger   *slog.Logger
}

// New returns a Mover. It starts nothing.
func New(budget Budget, logger *slog.Logger, sources ...Source) *Mover {
	limits := pacing.Or(budget.Control.Limits, pacing.Limits{Pins: budget.Pins, Bytes: budget.Bytes})
	return &Mover{sources: sources, queue: newQueue(limits, budget.Control.Refunds, budget.Busy),
		releases: newQueue(releaseLimits{limits}, nil, budget.Busy), logger: logger}
}

// Run polls the sources and runs their work until ctx is cancelled. A source with a String method is
// listed under that name among the peer's workers.
func (m *Mover) Run(ctx context.Context) {
	m.forEachSource(ctx, func(s Source) {
		var name string
		if named, ok := s.(fmt.Stringer); ok {
			name = named.String()
		}
		worker.Run(ctx, worker.Periodic(name, pollInterval, func(ctx context.Context) error { m.serve(ctx, s); return nil }))
	})
}

// Round runs the work that is due now. It returns when every task was tried or has become obsolete.
func (m *Mover) Round(ctx context.Context) {
	m.forEachSource(ctx, func(s Source) { m.serve(ctx, s) })
}

// forEachSource calls do concurrently for all sources while the queue runs.
func (m *Mover) forEachSource(ctx context.Context, do func(Source)) {
	ctx, cancel := context.WithCancel(ctx)
	var running, sources sync.WaitGroup
	running.Go(func() { m.queue.run(ctx) })
	running.Go(func() { m.releases.run(ctx) })
	for _, s := range m.sources {
		sources.Go(func() { do(s) })
	}
	sources.Wait()
	cancel()
	running.Wait()
}

// serve runs the work of a source until it has none left or a run is aborted.
func (m *Mover) serve(ctx context.Context, s Source) {
	for ctx.Err() == nil {
		work := s.Due()
		if work == nil || !m.runWork(ctx, work) {
			return
		}
	}
}

// runWork tries each task and reports whether it completed. It aborts when the work becomes obsolete.
func (m *Mover) runWork(ctx context.Context, work *Work) (completed bool) {
	ctx, cancel := context.WithCancel(ctx)
	total := &workCounts{}
	var watching, moving sync.WaitGroup
	watching.Go(func() {
		defer cancel()
		m.watch(ctx, work, total)
	})
	slots := make(chan struct{}, work.AtOnce)
	for task, err := range work.Tasks(ctx) {
		if err != nil {
			if ctx.Err() == nil {
				m.logger.Error("cannot list the pins to move", "why", work.Why, "err", err)
			}
			worker.Report(ctx, fmt.Errorf("list the pins to move: %w", err))
			total.count(ctx, work.Totals, err)
			break
		}
		select {
		case slots <- struct{}{}:
		case <-ctx.Done():
		}
		admitted, err := m.queueOf(task).wait(ctx, task)
		if err != nil {
			break
		}
		moving.Go(func() {
			defer func() { <-slots }()
			defer m.queueOf(task).finish(admitted)
			work.Totals.underWay.Add(1)
			defer work.Totals.underWay.Add(-1)
			err := work.Move(ctx, task, func(bytes uint64) {
				m.queueOf(task).spend(admitted, bytes)
				work.Totals.addBytes(bytes)
			})
			if total.count(ctx, work.Totals, err) {
				m.logger.Debug("cannot move pin", "cid", task.Pin.Cid, "why", work.Why, "err", err)
				worker.Report(ctx, fmt.Errorf("move %s: %w", task.Pin.Cid, err))
			} else if err == nil {
				worker.Report(ctx, nil) // one Work can take hours
			}
		})
	}
	moving.Wait()
	completed = ctx.Err() == nil
	cancel()
	watching.Wait()
	failed := m.logProgress(work, total)
	if completed {
		work.Done(failed)
	}
	return completed
}

func (m *Mover) queueOf(task Task) *queue {
	if task.Live == pacing.ReleaseOnly {
		return m.releases
	}
	return m.queue
}

// watch logs progress until the work becomes obsolete or ctx is cancelled.
func (m *Mover) watch(ctx context.Context, work *Work, total *workCounts) {
	for logged := time.Now(); backoff.Sleep(ctx, validityInterval); {
		if !work.Stands() {
			return
		}
		if time.Since(logged) >= logInterval {
			m.logProgress(work, total)
			logged = time.Now()
		}
	}
}

// logProgress logs the counts so far and returns the number of failed tasks.
func (m *Mover) logProgress(work *Work, total *workCounts) (failed int) {
	total.mu.Lock()
	defer total.mu.Unlock()
	if total.moved+total.failed > 0 {
		m.logger.Info("pins reallocated", "why", work.Why, "moved", total.moved, "without_place", total.failed)
	}
	return total.failed
}

// workCounts counts the results of the tasks of one Work.
type workCounts struct {
	mu            sync.Mutex
	moved, failed int
}

// count records a task's result and reports whether it failed. A cancelled task has not failed.
func (t *workCounts) count(ctx context.Context, totals *Totals, err error) (failed bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case err == nil:
		t.moved++
		totals.addMoved()
	case ctx.Err() == nil && !errors.Is(err, agreement.ErrNothingToDo):
		t.failed++
		totals.failed.Add(1)
		return true
	}
	return false
}
