package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

// Run runs Raft until ctx is done or a fatal error occurs, such as an entry that cannot be applied
// or read, or a term that cannot be written. It returns that error. Run can be called only once.
func (l *Log) Run(ctx context.Context) error {
	if !l.started.CompareAndSwap(false, true) {
		return errors.New("run consensus: Run was already called")
	}
	defer close(l.done)
	notify := make(chan bool)
	sick := newSickTransport(l)
	fence := newSnapshotFence(sick.transport(), l.store, l.fenced, l.applied, l.failure, &l.resyncing)
	paced := newPacedTransport(fence.transport(), l.pacer, l.defaultLease)
	r, err := l.start(notify, paced.transport())
	if err != nil {
		close(l.stopping)
		l.rejectQueued()
		_ = l.transport.Close() // err is the more useful error
		return fmt.Errorf("start consensus: %w", err)
	}
	r.RegisterObserver(raft.NewObserver(nil, false, l.observeLeader))
	l.handle.raft.Store(r)
	close(l.ready)

	var fencing, batching, leadership, compacting sync.WaitGroup
	fence.deliver = paced.deliver
	fencing.Go(fence.run)
	fencing.Go(func() { sick.run(fence.quit) })
	fencing.Go(func() { l.demander.run(l.transport) })
	batching.Go(func() { l.batcher.run(r) })
	compactor := worker.Essential("raft-snapshots", func(ctx context.Context) error { l.compactor.run(ctx, r); return nil })
	compacting.Go(func() { _ = compactor.Run(ctx) })
	stopped := make(chan struct{})
	leadership.Go(func() { l.leaderLoop.run(context.WithoutCancel(ctx), notify, stopped) })

	select {
	case <-ctx.Done():
	case <-l.failure.happened:
	}
	close(l.stopping)
	l.stop(r, &batching)
	paced.heartbeats.Wait()
	close(stopped)
	close(fence.quit)
	fencing.Wait()
	compacting.Wait()
	leadership.Wait()
	if l.failure.failed() {
		return fmt.Errorf("run consensus: %w", l.failure.cause)
	}
	return nil
}

// observeLeader is an observer filter that follows leader changes. Raft calls it synchronously. It
// returns false so that no observation is sent.
func (l *Log) observeLeader(o *raft.Observation) bool {
	seen, ok := o.Data.(raft.LeaderObservation)
	if !ok {
		return false
	}
	l.pacer.reset()
	switch quiet := l.handle.quietLeader(o.Raft); {
	case seen.LeaderID == "" && quiet != "":
		l.leaderSignal.broadcastAfter(leaderPatience) // unless the next paced message arrives
	case seen.LeaderID == "":
		l.leaderSignal.broadcast()
	case seen.LeaderID == quiet:
		l.leaderSignal.cancel()
	default:
		l.handle.lastLeader.Store(&knownLeader{id: seen.LeaderID, term: o.Raft.CurrentTerm()})
		l.leaderChanges.Add(1)
		l.leaderSignal.broadcast()
	}
	return false
}

// start recovers the persistent state and starts Raft.
func (l *Log) start(notify chan<- bool, transport raft.Transport) (*raft.Raft, error) {
	if l.config.Resync {
		if err := l.discard(); err != nil {
			return nil, err
		}
	}
	if err := l.store.Prepare(); err != nil {
		return nil, err
	}
	machine := &fsm{machine: l.machine, store: l.store, logs: l.fenced, applied: l.applied, failure: l.failure, logger: l.logger,
		onApply: l.compactor.onApply, onSnapshot: l.compactor.onSnapshot, onMembers: l.membership.lastChange.advance,
		diverged: l.config.Resync}
	if !machine.diverged {
		if err := l.recover(machine); err != nil {
			return nil, err
		}
	}
	config := l.raftConfig()
	config.NotifyCh = notify
	return l.newRaft(config, machine, transport)
}

// newRaft calls raft.NewRaft in its own goroutine, because fencedStable exits the calling goroutine
// if the term cannot be written.
func (l *Log) newRaft(config *raft.Config, machine raft.FSM, transport raft.Transport) (r *raft.Raft, err error) {
	finished := make(chan struct{})
	go func() {
		defer close(finished)
		r, err = raft.NewRaft(config, machine, l.fenced, fencedStable{StableStore: l.stable, failure: l.failure}, l.store, transport)
	}()
	<-finished
	if !l.failure.failed() {
		return r, err
	}
	if r != nil { // Raft started although an entry was unreadable (see fencedLogs.GetLog)
		_ = r.Shutdown().Error() // always nil
	}
	return nil, l.failure.cause
}

// stop transfers leadership and shuts Raft down. It first drains all calls, because Raft does not
// resolve futures after shutdown.
func (l *Log) stop(r *raft.Raft, batching *sync.WaitGroup) {
	l.handle.close()
	transferred := l.handOver(r)

	// Raft accepts pending calls promptly in any state, unless a failure has ended its main goroutine.
	taken := make(chan struct{})
	go func() {
		batching.Wait()
		l.handle.submitting.wait()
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
	// Accepted calls resolve when they are applied or when leadership ends, which the lease bounds.
	l.handle.inFlight.wait()
	// Raft drops an unprocessed transfer request at shutdown without resolving it, and a slow disk can
	// delay processing for seconds.
	select {
	case <-transferred:
	case <-l.failure.happened: // the transfer will never finish
	}
	shutdown := r.Shutdown()
	// Close the connections now, because Raft waits for messages in transit.
	if err := l.transport.Close(); err != nil {
		l.logger.Warn("cannot close the Raft transport", "error", err)
	}
	_ = shutdown.Error() // always nil
	<-taken
	l.handle.inFlight.wait()
}

// errFailed is returned by operations that are refused after a fatal error.
var errFailed = errors.New("consensus has stopped after a fatal error")

// failure records the first fatal error. From then on the peer acts as if it had crashed: it does
// not apply, write or send entries, even while Raft is still shutting down.
type failure struct {
	logger   *slog.Logger
	once     sync.Once
	cause    error         // set before happened is closed
	happened chan struct{} // closed by the first fatal error
}

func newFailure(logger *slog.Logger) *failure {
	return &failure{logger: logger, happened: make(chan struct{})}
}

// fail makes Run return err. Only the first call has an effect.
func (f *failure) fail(err error) {
	f.once.Do(func() {
		f.logger.Error("stopping consensus after a fatal error", "error", err)
		f.cause = err
		close(f.happened)
	})
}

func (f *failure) failed() bool {
	select {
	case <-f.happened:
		return true
	default:
		return false
	}
}
