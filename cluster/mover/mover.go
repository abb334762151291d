package mover

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	lookInterval   = time.Second
	glanceInterval = 100 * time.Millisecond // at whether work still stands
	tellInterval   = 30 * time.Second       // in the log, while it lasts
)

// Mover belongs to one term of leadership.
type Mover struct {
	sources []Source
	queue   *queue
	logger  *slog.Logger
}

// New returns the mover of some sources; it starts nothing.
func New(budget Budget, logger *slog.Logger, sources ...Source) *Mover {
	return &Mover{sources: sources, queue: newQueue(budget), logger: logger}
}

// Run moves what is due until ctx ends.
func (m *Mover) Run(ctx context.Context) {
	m.each(ctx, func(s Source) { backoff.Every(ctx, lookInterval, func() { m.serve(ctx, s) }) })
}

// Round moves what is due now, and returns when all of it was tried, or does not
// stand any more.
func (m *Mover) Round(ctx context.Context) {
	m.each(ctx, func(s Source) { m.serve(ctx, s) })
}

// each does something with all sources at the same time, while the queue runs.
func (m *Mover) each(ctx context.Context, do func(Source)) {
	ctx, cancel := context.WithCancel(ctx)
	var running, sources sync.WaitGroup
	running.Go(func() { m.queue.run(ctx) })
	for _, s := range m.sources {
		sources.Go(func() { do(s) })
	}
	sources.Wait()
	cancel()
	running.Wait()
}

// serve does what a source wants, until it wants nothing more or something else.
func (m *Mover) serve(ctx context.Context, s Source) {
	for ctx.Err() == nil {
		work := s.Due()
		if work == nil || !m.do(ctx, work) {
			return
		}
	}
}

// do tries each task, some at a time, and says whether it came to the end: it
// stops when the work does not stand any more.
func (m *Mover) do(ctx context.Context, work *Work) (whole bool) {
	ctx, cancel := context.WithCancel(ctx)
	total := &tally{}
	var watching, moving sync.WaitGroup
	watching.Go(func() {
		defer cancel()
		m.watch(ctx, work, total)
	})
	slots := make(chan struct{}, work.AtOnce)
	for task, err := range work.Tasks(ctx) {
		if err != nil {
			if ctx.Err() == nil {
				m.logger.Error("pins to move not read", "why", work.Why, "err", err)
			}
			total.count(ctx, work.Totals, err)
			break
		}
		select {
		case slots <- struct{}{}:
		case <-ctx.Done():
		}
		if ctx.Err() != nil || m.queue.wait(ctx, task) != nil {
			break
		}
		moving.Go(func() {
			defer func() { <-slots }()
			work.Totals.underWay.Add(1)
			defer work.Totals.underWay.Add(-1)
			err := work.Move(ctx, task, func(bytes uint64) {
				m.queue.spend(task, bytes)
				work.Totals.spent(bytes)
			})
			if total.count(ctx, work.Totals, err) {
				m.logger.Debug("pin not moved", "cid", task.Pin.Cid, "why", work.Why, "err", err)
			}
		})
	}
	moving.Wait()
	whole = ctx.Err() == nil
	cancel()
	watching.Wait()
	failed := m.tell(work, total)
	if whole {
		work.Done(failed)
	}
	return whole
}

// watch returns when the work does not stand any more, or with ctx.
func (m *Mover) watch(ctx context.Context, work *Work, total *tally) {
	for told := time.Now(); backoff.Sleep(ctx, glanceInterval); {
		if !work.Stands() {
			return
		}
		if time.Since(told) >= tellInterval {
			m.tell(work, total)
			told = time.Now()
		}
	}
}

// tell logs what was done so far, and returns how many tasks failed.
func (m *Mover) tell(work *Work, total *tally) (failed int) {
	total.mu.Lock()
	defer total.mu.Unlock()
	if total.moved+total.failed > 0 {
		m.logger.Info("pins re-placed", "why", work.Why, "moved", total.moved, "without_place", total.failed)
	}
	return total.failed
}

// tally counts what became of tasks.
type tally struct {
	mu            sync.Mutex
	moved, failed int
}

// count says whether a task failed. One that was called off did not.
func (t *tally) count(ctx context.Context, ever *Totals, err error) (failed bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case err == nil:
		t.moved++
		ever.gone()
	case ctx.Err() == nil && !errors.Is(err, agreement.ErrNothingToDo):
		t.failed++
		ever.failed.Add(1)
		return true
	}
	return false
}
