package worker

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

const (
	firstRetry   = time.Second // after a failed round or an early return
	restartLimit = time.Minute // longest delay before a loop is restarted
)

var errStopped = errors.New("stopped unexpectedly")

// Worker declares background work. It runs with the peer itself as its caller.
type Worker struct {
	name  string // unique within a peer; empty if it is not listed
	ready <-chan struct{}
	run   func(context.Context) error
}

// Periodic declares a worker that calls round as Every does.
func Periodic(name string, interval time.Duration, round func(context.Context) error) Worker {
	return Loop(name, func(ctx context.Context) { Every(ctx, interval, round) })
}

// Loop declares a worker that schedules its own rounds and calls Report after each. If run returns
// before its context is cancelled, it is restarted with backoff.
func Loop(name string, run func(context.Context)) Worker {
	return Worker{name: name, run: func(ctx context.Context) error {
		for retry := backoff.New(firstRetry, restartLimit); ; {
			run(ctx)
			Report(ctx, errStopped)
			if !retry.Wait(ctx) {
				return nil
			}
		}
	}}
}

// Essential declares a worker that is like Loop but is not restarted, because the peer cannot continue
// after it has failed. Start it with Group.Go, or call its Run and pass the error on.
func Essential(name string, run func(context.Context) error) Worker {
	return Worker{name: name, run: run}
}

// Nested declares a function that starts further workers with Run. Only those are listed.
func Nested(run func(context.Context)) Worker {
	return Worker{run: func(ctx context.Context) error { run(ctx); return nil }}
}

// After returns w with its start delayed until ready is closed.
func (w Worker) After(ready <-chan struct{}) Worker {
	w.ready = ready
	return w
}

// Run runs w until ctx is cancelled. Only an essential worker returns earlier, or with an error.
func (w Worker) Run(ctx context.Context) error {
	s := scopeOf(ctx)
	s.entry = s.registry.register(w.name, s.leader)
	defer s.entry.setState(api.WorkerStopped)
	if w.ready != nil {
		select {
		case <-w.ready:
		case <-ctx.Done():
			return nil
		}
	}
	s.entry.setState(api.WorkerRunning)
	return w.run(caller.Self(s.in(ctx)))
}

// Run runs workers, which must not be essential, until ctx is cancelled and all have returned.
func Run(ctx context.Context, workers ...Worker) {
	var running sync.WaitGroup
	for _, w := range workers {
		running.Go(func() { _ = w.Run(ctx) })
	}
	running.Wait()
}

// Lead is Run for one term as leader. The workers, and those that they start, are listed as leader-only.
func Lead(ctx context.Context, workers ...Worker) {
	s := scopeOf(ctx)
	s.leader = true
	Run(s.in(ctx), workers...)
}

// Every calls round immediately and then at most interval after each return (see backoff.Poll), until ctx
// is cancelled, and reports each outcome. After a failure the delay starts at one second and doubles up to interval.
// A round has also failed if it returns nil after a failure was passed to Report.
func Every(ctx context.Context, interval time.Duration, round func(context.Context) error) {
	e, retry := scopeOf(ctx).entry, backoff.New(min(firstRetry, interval), interval)
	for again := true; again; {
		before := e.snapshot().Failures
		switch err := round(ctx); {
		case err != nil:
			Report(ctx, err)
			again = retry.Wait(ctx)
		case e.snapshot().Failures != before:
			again = retry.Wait(ctx)
		default:
			Report(ctx, nil)
			retry.Reset()
			again = backoff.Poll(ctx, interval)
		}
	}
}

// Report records the outcome of one round of the worker that ctx belongs to; nil is a success. It
// does nothing outside a worker, or once ctx is cancelled: an interrupted round has no outcome.
func Report(ctx context.Context, err error) {
	if s := scopeOf(ctx); s.entry != nil && !errors.Is(ctx.Err(), context.Canceled) {
		if _, is := errors.AsType[expected](err); is {
			err = nil
		}
		s.entry.record(s.registry.wall().UTC(), err)
	}
}

// Expected marks an error, which must not be nil, that needs no operator, such as a tenant's missing
// content. Report counts it as a success. Its text and code do not change.
func Expected(err error) error { return expected{err} }

type expected struct{ error }

func (e expected) Unwrap() error { return e.error }

// scope is what a context knows about the workers. The zero scope records nothing.
type scope struct {
	registry *Registry
	leader   bool
	entry    *entry
}

type scopeKey struct{}

func (s scope) in(ctx context.Context) context.Context { return context.WithValue(ctx, scopeKey{}, s) }

func scopeOf(ctx context.Context) scope {
	s, _ := ctx.Value(scopeKey{}).(scope)
	return s
}
