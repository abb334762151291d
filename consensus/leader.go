package consensus

import (
	"context"
	"errors"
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

// leaderTerm is one uninterrupted period as leader.
type leaderTerm struct {
	number uint64 // the Raft term
	ended  <-chan struct{}
	// caughtUp is set once the machine has applied all commits of earlier leaders.
	caughtUp atomic.Bool
}

const barrierRetry = 20 * time.Millisecond

// transferMargin is added to Raft's own limits on a transfer, which do not apply while it waits for the disk.
const transferMargin = 10 * time.Second

// leaderLoop tracks this peer's leadership, runs Deps.Lead and transfers leadership.
type leaderLoop struct {
	handle   *raftHandle
	members  *membership
	failure  *failure
	logger   *slog.Logger
	lead     func(ctx context.Context)                           // see Deps.Lead
	barrier  func(ctx context.Context) (index uint64, err error) // Log.ReadIndex
	stopping <-chan struct{}                                     // closed when Run starts to shut down

	transferLimit time.Duration

	last atomic.Pointer[leaderTerm] // nil if this peer was never the leader
}

// IsLeader reports whether this peer believes it is the leader and has applied all commits of
// earlier leaders. Only a majority can confirm that it still leads; see ReadIndex and Leadership.
func (l *leaderLoop) IsLeader() bool { return l.leadsIn(l.last.Load()) }

func (l *leaderLoop) leadsIn(current *leaderTerm) bool {
	if current == nil || !current.caughtUp.Load() || !l.handle.elected() {
		return false
	}
	select {
	case <-current.ended:
		return false
	default:
		return true
	}
}

// run turns Raft's leadership notifications into sequential calls of Deps.Lead. It receives until
// stopped is closed, because Raft blocks on the send.
func (l *leaderLoop) run(base context.Context, notify <-chan bool, stopped <-chan struct{}) {
	end := func(error) {} // cancels the current leaderTerm
	last := make(chan struct{})
	close(last)
	stopping := l.stopping
	var resigned <-chan struct{}
	for {
		select {
		case <-resigned:
			resigned = nil
			end(ErrLeadershipEnded)
		case leader := <-notify:
			end(ErrLeadershipEnded)
			if !leader || stopping == nil {
				continue
			}
			ctx, cancel := context.WithCancelCause(base)
			before, finished := last, make(chan struct{})
			end, last = cancel, finished
			// Raft cannot lead in another term before this loop has received the end of this one.
			current := &leaderTerm{number: l.handle.raft.Load().CurrentTerm(), ended: ctx.Done()}
			l.last.Store(current)
			resigned = l.handle.resignation.of(current.number)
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

// reachBarrier waits until the machine has applied all earlier commits, then marks current as
// caught up. The barrier is an empty entry, because raft.Barrier bypasses the FSM and so does not
// advance WaitApplied.
func (l *leaderLoop) reachBarrier(ctx context.Context, current *leaderTerm) {
	for {
		if index, err := l.barrier(ctx); err == nil {
			l.members.lastChange.advance(index) // the machine has not seen the changes that a snapshot holds
			current.caughtUp.Store(true)
			return
		}
		// Raft rejects entries during a leadership transfer, which may still fail.
		if !backoff.Sleep(ctx, barrierRetry) {
			return
		}
	}
}

// TransferLeadership makes another voter the leader once it has caught up. It fails with conflict
// if id is not a voter or does not take over; this peer then remains the leader.
func (l *leaderLoop) TransferLeadership(ctx context.Context, id peer.ID) error {
	if id == l.handle.self {
		if !l.IsLeader() {
			return l.handle.noLeader()
		}
		return nil
	}
	// Raft would also try a learner, which cannot win, and this peer would step down.
	if !slices.Contains(l.members.Members(), api.RaftMember{ID: id, Voter: true}) {
		return api.Errorf(api.CodeConflict, "%s is not a voter; promote it first with 'cluster-ctl peers promote'", id)
	}
	if !l.members.pacer.prepareTransfer(ctx, serverID(id), l.members.answerTimeout) {
		return api.Errorf(api.CodeConflict, "%s does not answer the leader; "+
			"check its health with 'cluster-ctl peers ls' and retry, or choose another peer", id)
	}
	limited, cancel := context.WithTimeout(ctx, l.transferLimit)
	defer cancel()
	err := l.handle.change(limited, func(r *raft.Raft) raft.Future {
		return r.LeadershipTransferToServer(serverID(id), serverAddress(id))
	})
	if errors.Is(err, errSick) && !l.handle.elected() {
		return l.handle.noLeader() // the next leader can do it
	}
	if api.CodeOf(err) == api.CodeUnknownOutcome && ctx.Err() == nil {
		return api.Errorf(api.CodeConflict, "%s did not take over as leader; "+
			"check its health with 'cluster-ctl peers ls' and retry, or choose another peer: %w", id, err)
	}
	return err
}

// handOver transfers leadership on shutdown, so that the other voters need not wait for an election
// timeout. It returns within transferTimeout. The returned channel is closed when Raft has finished
// the transfer.
func (l *leaderLoop) handOver(r *raft.Raft) <-chan struct{} {
	finished := make(chan struct{})
	if !l.handle.elected() || l.failure.failed() {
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

// offerLeadership tries each voter in turn. Raft would pick the most up-to-date one even if it is down.
func (l *leaderLoop) offerLeadership(r *raft.Raft, giveUp <-chan struct{}) {
	for _, member := range l.members.Members() {
		if !member.Voter || member.ID == l.handle.self {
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
		l.logger.Info("leadership transfer failed", "peer", member.ID, "error", err)
	}
}

// untilFailure makes a future resolve when this peer fails, because Raft's main goroutine may have
// exited by then. It sets the future's ShutdownCh, which Raft leaves nil for leadership transfers.
func (l *leaderLoop) untilFailure(future raft.Future) raft.Future {
	if of := reflect.Indirect(reflect.ValueOf(future)); of.Kind() == reflect.Struct {
		if end := of.FieldByName("ShutdownCh"); end.CanSet() && end.Type() == reflect.TypeOf(l.failure.happened) {
			end.Set(reflect.ValueOf(l.failure.happened))
		}
	}
	return future
}
