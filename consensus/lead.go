package consensus

import (
	"context"
	"log/slog"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// leadership is one time of leading.
type leadership struct {
	ended <-chan struct{}
	// decides: the machine contains all that earlier leaders committed.
	decides atomic.Bool
}

const barrierRetry = 20 * time.Millisecond

// leading is what this peer does as leader, and how it ceases to be one.
type leading struct {
	door     *door
	members  *membership
	failure  *failure
	logger   *slog.Logger
	lead     func(ctx context.Context)                           // see Deps.Lead
	barrier  func(ctx context.Context) (index uint64, err error) // Log.ReadIndex
	stopping <-chan struct{}                                     // closed when Run begins to end

	last atomic.Pointer[leadership] // nil: it never led
}

// IsLeader says whether this peer may decide: it thinks that it leads, and its
// machine contains all that earlier leaders committed. Only a commit proves
// that it still leads: see ReadIndex.
func (l *leading) IsLeader() bool {
	current := l.last.Load()
	if current == nil || !current.decides.Load() || !l.door.elected() {
		return false
	}
	select {
	case <-current.ended:
		return false
	default:
		return true
	}
}

// run turns raft's notices into calls of Deps.Lead, one after the
// other. It takes every notice until stopped, for raft blocks until it does.
func (l *leading) run(base context.Context, notify <-chan bool, stopped <-chan struct{}) {
	end := func(error) {} // of the current leadership
	last := make(chan struct{})
	close(last)
	stopping := l.stopping
	for {
		select {
		case leader := <-notify:
			end(ErrLeadershipEnded)
			if !leader || stopping == nil {
				continue
			}
			ctx, cancel := context.WithCancelCause(base)
			before, finished := last, make(chan struct{})
			end, last = cancel, finished
			current := &leadership{ended: ctx.Done()}
			l.last.Store(current)
			go func() {
				defer close(finished)
				l.reachBarrier(ctx, current)
				<-before
				if l.lead != nil && ctx.Err() == nil {
					l.lead(ctx)
				}
			}()
		case <-stopping:
			stopping = nil
			end(ErrStopped)
		case <-stopped:
			end(ErrStopped)
			<-last
			return
		}
	}
}

// reachBarrier lets this leadership decide, once the machine contains all that
// earlier leaders committed. Its barrier is an entry of our own, because raft
// shows its own barriers to no machine, and WaitApplied counts what the machine
// is shown.
func (l *leading) reachBarrier(ctx context.Context, current *leadership) {
	for {
		if _, err := l.barrier(ctx); err == nil {
			current.decides.Store(true)
			return
		}
		// While leadership is being handed over, raft refuses; the transfer may
		// fail and leave it here.
		if !backoff.Sleep(ctx, barrierRetry) {
			return
		}
	}
}

// TransferLeadership makes another voter the leader, after it has caught up. It
// is a conflict, too, when that one does not take over; this peer leads on then.
func (l *leading) TransferLeadership(ctx context.Context, id peer.ID) error {
	if id == l.door.self {
		if !l.IsLeader() {
			return l.door.noLeader()
		}
		return nil
	}
	// Raft would ask a learner too: it cannot win, but this peer would step down.
	if !slices.Contains(l.members.Members(), api.RaftMember{ID: id, Voter: true}) {
		return api.Errorf(api.CodeConflict, "%s has no vote; make it a voter first ('cluster-ctl peers promote')", id)
	}
	err := l.door.change(ctx, func(r *raft.Raft) raft.Future {
		return r.LeadershipTransferToServer(serverID(id), serverAddress(id))
	})
	if api.CodeOf(err) == api.CodeUnknownOutcome && ctx.Err() == nil {
		return api.Errorf(api.CodeConflict, "%s did not take over the leadership; see whether it is well ('cluster-ctl peers ls') and try again, or choose another: %w", id, err)
	}
	return err
}

// handOver gives leadership to another voter, so that the others need not
// notice first that this peer is gone. It returns after a second at most; the
// channel is closed when raft is done with it.
func (l *leading) handOver(r *raft.Raft) <-chan struct{} {
	finished := make(chan struct{})
	if r.State() != raft.Leader || l.failure.has() {
		close(finished)
		return finished
	}
	giveUp := make(chan struct{})
	defer close(giveUp)
	go func() {
		defer close(finished)
		l.offerLeadership(r, giveUp)
	}()
	timer := time.NewTimer(transferTimeout)
	defer timer.Stop()
	select {
	case <-finished:
	case <-l.failure.happened:
	case <-timer.C:
	}
	return finished
}

// offerLeadership asks the voters one after the other. Raft's own choice is
// the one that is furthest, but may be dead: it does not look.
func (l *leading) offerLeadership(r *raft.Raft, giveUp <-chan struct{}) {
	for _, member := range l.members.Members() {
		if !member.Voter || member.ID == l.door.self {
			continue
		}
		select {
		case <-giveUp:
			return
		default:
		}
		err := l.untilFailure(r.LeadershipTransferToServer(serverID(member.ID), serverAddress(member.ID))).Error()
		if err == nil {
			return
		}
		l.logger.Info("a peer did not take the leadership over", "peer", member.ID, "error", err)
	}
}

// untilFailure makes a future end when this peer has failed, for raft's main
// goroutine is gone then. Other futures of raft watch a channel for its end;
// that of a transfer has the same field, and raft leaves it empty.
func (l *leading) untilFailure(future raft.Future) raft.Future {
	if of := reflect.Indirect(reflect.ValueOf(future)); of.Kind() == reflect.Struct {
		if end := of.FieldByName("ShutdownCh"); end.CanSet() && end.Type() == reflect.TypeOf(l.failure.happened) {
			end.Set(reflect.ValueOf(l.failure.happened))
		}
	}
	return future
}
