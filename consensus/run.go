package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// Run takes part in the cluster until ctx ends, or until something happens
// after which this peer must not go on: an entry that cannot be applied, a
// term that cannot be written, a log that cannot be read. That is the error it
// returns. It can be called once.
func (l *Log) Run(ctx context.Context) error {
	if !l.started.CompareAndSwap(false, true) {
		return errors.New("run consensus: it was run before")
	}
	defer close(l.done)
	notify := make(chan bool)
	fence := newSnapshotFence(l.transport, l.store, l.fenced, l.mark, l.failure, &l.resyncing)
	r, err := l.start(notify, fence.transport())
	if err != nil {
		close(l.stopping)
		l.refuseQueue()
		_ = l.transport.Close() // the error that matters is err
		return fmt.Errorf("start consensus: %w", err)
	}
	r.RegisterObserver(raft.NewObserver(nil, false, l.meet))
	l.door.raft.Store(r)
	close(l.ready)

	var fencing, batcher, leadership, compacting sync.WaitGroup
	fencing.Go(fence.run)
	batcher.Go(func() { l.proposals.run(r) })
	compacting.Go(func() { l.compaction.run(r) })
	stopped := make(chan struct{})
	leadership.Go(func() { l.leading.run(context.WithoutCancel(ctx), notify, stopped) })

	select {
	case <-ctx.Done():
	case <-l.failure.happened:
	}
	close(l.stopping)
	l.stop(r, &batcher)
	close(stopped)
	close(fence.quit)
	fencing.Wait()
	compacting.Wait()
	leadership.Wait()
	if l.failure.has() {
		return fmt.Errorf("run consensus: %w", l.failure.cause)
	}
	return nil
}

// meet counts leaders. As the filter of an observer it is called by raft's own
// goroutine, and asks for nothing to be sent.
func (l *Log) meet(o *raft.Observation) bool {
	if seen, ok := o.Data.(raft.LeaderObservation); ok && seen.LeaderID != "" {
		l.met.Add(1)
	}
	return false
}

// start brings disk and machine together, then starts raft.
func (l *Log) start(notify chan<- bool, transport raft.Transport) (*raft.Raft, error) {
	if l.config.Resync {
		if err := l.discard(); err != nil {
			return nil, err
		}
	}
	if err := l.store.Prepare(); err != nil {
		return nil, err
	}
	machine := &fsm{machine: l.machine, store: l.store, logs: l.fenced, mark: l.mark, failure: l.failure, logger: l.logger,
		wrote: l.compaction.wrote, trail: l.compaction.trail, diverged: l.config.Resync}
	if !machine.diverged {
		if err := l.recover(machine); err != nil {
			return nil, err
		}
	}
	config := l.raftConfig()
	config.NotifyCh = notify
	return l.newRaft(config, machine, transport)
}

// newRaft runs raft.NewRaft on a goroutine of its own, because a term that cannot be
// written ends the goroutine on which raft writes it (see fencedStable).
func (l *Log) newRaft(config *raft.Config, machine raft.FSM, transport raft.Transport) (r *raft.Raft, err error) {
	finished := make(chan struct{})
	go func() {
		defer close(finished)
		r, err = raft.NewRaft(config, machine, l.fenced, fencedStable{StableStore: l.stable, failure: l.failure}, l.store, transport)
	}()
	<-finished
	if !l.failure.has() {
		return r, err
	}
	if r != nil { // it was given something in the place of an entry
		_ = r.Shutdown().Error() // always nil
	}
	return nil, l.failure.cause
}

// stop hands leadership over and shuts raft down. The order matters: futures
// that raft has taken are answered only while it runs.
func (l *Log) stop(r *raft.Raft, batcher *sync.WaitGroup) {
	l.door.close()
	transferred := l.handOver(r)

	// Raft takes what waits at its door within a moment, as leader or not,
	// unless a failure has ended its main goroutine.
	taken := make(chan struct{})
	go func() {
		batcher.Wait()
		l.door.handing.wait()
		close(taken)
	}()
	select {
	case <-taken:
	case <-l.failure.happened:
		select {
		case <-taken:
		case <-time.After(failureGrace):
		}
	}
	// What it has taken is answered when it is committed and applied, or when
	// leadership ends, which the lease bounds.
	l.door.inFlight.wait()
	// Raft forgets an offer of leadership that it has not looked at when it is
	// shut down, and a slow disk can keep it from looking for seconds.
	select {
	case <-transferred:
	case <-l.failure.happened: // then nobody will
	}
	shutdown := r.Shutdown()
	// Cut the connections now: raft waits for messages under way.
	if err := l.transport.Close(); err != nil {
		l.logger.Warn("cannot close the transport", "error", err)
	}
	_ = shutdown.Error() // always nil
	<-taken
	l.door.inFlight.wait()
}

// errStopped is what is said of all that a peer does not do any more.
var errStopped = errors.New("the peer has failed")

// failure is the reason why this peer must not go on, once there is one. From that
// moment it is as if it had crashed: it applies no entry, writes none and sends none,
// whatever raft still asks for before it has shut down.
type failure struct {
	logger   *slog.Logger
	once     sync.Once
	cause    error         // set before happened is closed
	happened chan struct{} // closed by the first fatal error
}

func newFailure(logger *slog.Logger) *failure {
	return &failure{logger: logger, happened: make(chan struct{})}
}

// fail ends Run with err. The first error counts.
func (f *failure) fail(err error) {
	f.once.Do(func() {
		f.logger.Error("consensus stops: this peer must not go on", "error", err)
		f.cause = err
		close(f.happened)
	})
}

func (f *failure) has() bool {
	select {
	case <-f.happened:
		return true
	default:
		return false
	}
}
