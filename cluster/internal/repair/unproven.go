package repair

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/relocate"
	"github.com/holdfast-ipfs/holdfast/cluster/mover"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/shard/owner"
	"github.com/holdfast-ipfs/holdfast/internal/util/walltime"
)

const unprovenParallel = 8

// unprovenSource adds a holder to pins with a replica that failed a storage proof. The suspect
// holder keeps the pin until all others have proved theirs, because the failure may be spurious.
// It also replaces the holder of a coded shard that keeps failing to fetch it.
// See docs/internals/decisions/storage-proofs.md.
type unprovenSource struct {
	*Repairer
	nextRound time.Time
	retries   retries
}

// Due returns the pins with a replica that failed storage proofs and whose grace period, the same
// as for a lost holder, has ended. There are few such replicas at any time.
func (s *unprovenSource) Due() *mover.Work {
	if time.Now().Before(s.nextRound) {
		return nil
	}
	s.retries.expire()
	tasks := s.failingTasks()
	for _, doubt := range s.Peers.OwnDoubts() {
		pin, wait, err := s.unprovenPin(doubt)
		known := slices.ContainsFunc(tasks, func(t mover.Task) bool { return t.Pin.Cid.Equals(doubt.Cid.Cid) })
		if err == nil && wait == 0 && pin.Cid.Defined() && !known {
			tasks = append(tasks, mover.Task{Pin: pin, Live: s.trustedCopies(pin)})
		}
	}
	if len(tasks) == 0 {
		return nil
	}
	return &mover.Work{Why: "failed storage proofs", Stands: func() bool { return true },
		Move: s.move, AtOnce: unprovenParallel, Totals: &s.UnprovenTotals,
		Tasks: func(context.Context) iter.Seq2[mover.Task, error] {
			return func(yield func(mover.Task, error) bool) {
				for _, task := range tasks {
					if !yield(task, nil) {
						return
					}
				}
			}
		},
		Done: func(int) { s.nextRound = time.Now().Add(repairRetry) }}
}

// untilMaintenanceEnds is the delay of a repair that a maintenance blocks.
const untilMaintenanceEnds = time.Duration(1<<63 - 1)

// unprovenPin returns the pin of a replica that failed storage proofs, and the delay until its
// repair. The pin is zero if it is gone, on every peer, or no longer allocated to that peer.
func (r *Repairer) unprovenPin(d api.Doubt) (pin api.Pin, wait time.Duration, err error) {
	pin, exists, err := r.State.Get(d.Cid.Cid)
	switch {
	case err != nil || !exists || pin.IsEverywhere() || !pin.AllocatedTo(d.Peer):
		return api.Pin{}, 0, err
	case !r.Peers.Rests(d.Peer).Until.IsZero():
		return pin, untilMaintenanceEnds, nil
	case r.trustedCopies(pin) < pin.ReplicationFactorMin:
		return pin, 0, nil
	case r.Peers.Paused():
		return pin, untilMaintenanceEnds, nil
	case walltime.Misdated(d.Since, r.Relocator.Wall()):
		return pin, 0, nil
	}
	return pin, max(0, r.Limits.Current().BelowMaxGrace-r.Relocator.Wall().Sub(d.Since)), nil
}

// trustedCopies counts the holders of a pin that are neither lost nor failing storage proofs.
func (r *Repairer) trustedCopies(pin api.Pin) int {
	lost, unproven := r.lostHolders(), r.Peers.Doubted(pin.Cid, pin.Allocations)
	return len(relocate.Without(pin.Allocations, slices.Concat(lost, unproven)))
}

// underChallenge reports whether any peer has reported a failed proof for a replica of the pin, or
// the leader is still verifying such a report.
func (r *Repairer) underChallenge(pin api.Pin) bool {
	for _, reported := range r.Peers.Accused() {
		if slices.ContainsFunc(reported, func(d api.Doubt) bool { return d.Cid.Equals(pin.Cid.Cid) && pin.AllocatedTo(d.Peer) }) {
			return true
		}
	}
	return r.Peers.Suspected(pin.Cid, pin.Allocations)
}

// move adds a holder to a pin or, if it has enough, releases those that failed storage proofs.
func (s *unprovenSource) move(ctx context.Context, task mover.Task, spend func(uint64)) error {
	if s.failingShards()[task.Pin.Cid] {
		return s.replaceFailing(ctx, task, spend)
	}
	current, err := s.Relocator.Reallocate(ctx, task.Pin.Cid, nil, spend)
	if !errors.Is(err, agreement.ErrNothingToDo) {
		return err
	}
	return s.release(ctx, current)
}

// release removes the holders that failed storage proofs, once the pin's maximum number of other
// holders have complete copies and have proved them.
func (s *unprovenSource) release(ctx context.Context, pin api.Pin) error {
	unproven := s.Peers.Doubted(pin.Cid, pin.Allocations)
	others := relocate.Without(pin.Allocations, unproven)
	if len(unproven) == 0 || len(others) < pin.ReplicationFactorMax {
		return agreement.ErrNothingToDo
	}
	info, err := s.Relocator.Status(ctx, pin)
	if err != nil {
		return err
	}
	for _, id := range others {
		if !copies.In(info).Holder(id).Complete() || !s.Proofs.Shows(ctx, pin, id) {
			return agreement.ErrNothingToDo
		}
	}
	if err = s.Relocator.Release(ctx, pin, unproven); errors.Is(err, relocate.ErrChanged) {
		return agreement.ErrNothingToDo
	}
	return err
}

// UnprovenStatus counts the replicas that failed storage proofs and describes the repair of the first few.
func (r *Repairer) UnprovenStatus() (pins uint64, text []string) {
	for _, doubt := range r.Peers.OwnDoubts() {
		pin, wait, err := r.unprovenPin(doubt)
		if err != nil || !pin.Cid.Defined() {
			continue
		}
		if pins++; len(text) < relocate.MaxExamples {
			text = append(text, fmt.Sprintf("%s has failed storage proofs for %s since %s; %s", r.Peers.Called(doubt.Peer), owner.Describe(r.State, pin.Cid),
				doubt.Since.UTC().Format(time.RFC3339), r.remedy(pin, wait)))
		}
	}
	return pins, append(text, r.failingNotes()...)
}

// remedy describes the next step for a pin with a replica that failed storage proofs.
func (r *Repairer) remedy(pin api.Pin, wait time.Duration) string {
	switch {
	case wait == untilMaintenanceEnds:
		return "repair waits for maintenance to end"
	case wait > 0:
		return fmt.Sprintf("the pin still has its minimum replicas, and another copy will be made in %s", wait.Round(time.Second))
	case r.trustedCopies(pin) < pin.ReplicationFactorMax:
		return "another copy will be made as soon as a peer can take it"
	}
	return "another copy is being made"
}
