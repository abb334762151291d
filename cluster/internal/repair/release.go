package repair

import (
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/relocate"
	"github.com/holdfast-ipfs/holdfast/cluster/mover"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/pacing"
)

// releaseSource removes lost holders from the pins whose replacements are complete. Until then the allocations record
// who may return with a copy, so that any leader can cancel the replacement (see excessSource).
type releaseSource struct {
	*Repairer
	totals mover.Totals // not reported: replicaSource has counted these moves

	applied   uint64    // the pinset's index at the last round
	changed   time.Time // when that last differed
	nextRound time.Time // at the earliest
	nextIdle  time.Time // if the pinset stays as it is
}

// Due returns the pins of lost peers that no longer need them. Rounds become rarer while nothing changes.
func (s *releaseSource) Due() *mover.Work {
	now, applied := time.Now(), s.State.Applied()
	if now.Before(s.nextRound) || applied == s.applied && now.Before(s.nextIdle) {
		return nil
	}
	lost := s.lost()
	due := slices.DeleteFunc(slices.Sorted(maps.Keys(lost)), func(id peer.ID) bool { return lost[id].urgency == noPins })
	if len(due) == 0 {
		return nil
	}
	if applied != s.applied {
		s.applied, s.changed = applied, now
	}
	var scan time.Duration
	work := &mover.Work{Why: "replaced peers", Stands: func() bool { return !s.lossesChanged(lost) },
		Move: s.release, AtOnce: excessParallel, Totals: &s.totals,
		Tasks: func(ctx context.Context) iter.Seq2[mover.Task, error] { return s.tasks(ctx, due, lost) },
		Done: func(int) {
			s.nextRound = time.Now().Add(max(relocate.RoundPause/2, releaseIdleFactor*scan))
			s.nextIdle = time.Now().Add(min(repairRetry, time.Since(s.changed)/idleFactor))
		}}
	work.Tasks = relocate.TimeScan(work.Tasks, &scan)
	return work
}

// releaseIdleFactor is lower than idleFactor, because a repair appears unfinished until its release.
const releaseIdleFactor = 4

// tasks yields pins with the allocations that they should keep.
func (s *releaseSource) tasks(ctx context.Context, due []peer.ID, lost losses) iter.Seq2[mover.Task, error] {
	return func(yield func(mover.Task, error) bool) {
		var batch []api.Pin
		flush := func() bool {
			for i, info := range s.Relocator.Ask.Holdings(ctx, batch...) {
				pin := batch[i]
				unneeded := s.unneeded(pin, lost, copies.In(info))
				pin.Allocations = relocate.Without(pin.Allocations, unneeded)
				if len(unneeded) > 0 && !yield(mover.Task{Pin: pin, Live: pacing.ReleaseOnly}, nil) {
					return false
				}
			}
			batch = batch[:0]
			return true
		}
		for pin, err := range s.Relocator.PinsOf(due)(ctx) {
			if err != nil {
				yield(mover.Task{}, err)
				return
			}
			if pin.IsEverywhere() || len(pin.Allocations) <= pin.ReplicationFactorMax {
				continue
			}
			if batch = append(batch, pin); len(batch) == relocate.BatchSize && !flush() {
				return
			}
		}
		flush()
	}
}

// unneeded returns the lost holders whose place a complete copy has taken. A pin without such a copy (INV-LAST), or
// below its minimum, keeps them all.
func (s *releaseSource) unneeded(pin api.Pin, lost losses, reports copies.Reports) []peer.ID {
	var replaced []peer.ID
	complete, resting := 0, 0
	for _, id := range pin.Allocations {
		switch loss, away := lost[id]; {
		case loss.urgency > noPins:
			replaced = append(replaced, id)
		case away:
			resting++
		case reports.Holder(id).Keeps(pin) && !s.Peers.Draining(id):
			complete++
		}
	}
	if complete == 0 || complete+resting < pin.ReplicationFactorMin {
		return nil
	}
	missing := max(0, pin.ReplicationFactorMax-complete-resting)
	return replaced[min(missing, len(replaced)):]
}

// release stores the allocations of a task, unless the pin has changed since its holders were asked.
func (s *releaseSource) release(ctx context.Context, task mover.Task, _ func(uint64)) error {
	current, _, err := s.State.Get(task.Pin.Cid.Cid)
	if err == nil {
		err = s.Relocator.Release(ctx, task.Pin, relocate.Without(current.Allocations, task.Pin.Allocations))
	}
	if errors.Is(err, relocate.ErrChanged) {
		return agreement.ErrNothingToDo
	}
	return err
}
