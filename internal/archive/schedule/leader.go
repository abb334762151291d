package schedule

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/archive"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

const (
	pollInterval = 2 * time.Second
	// pruneRetry outlasts the lock of a leader that was killed.
	pruneRetry = 6 * time.Minute
	// lockedAttempts is how often a prune finds the archive in use before that is an error: about a day.
	lockedAttempts = 24
	maxErrorBytes  = 2000
)

// errSuperseded ends a run whose schedule has changed, or which another leader has already made.
var errSuperseded = errors.New("the backup schedule has changed")

// A run is a backup or a prune in progress.
type run struct {
	generation string
	cancel     context.CancelFunc
	done       chan error // receives whether its state could be recorded
}

func (r *run) stop() {
	if r != nil {
		r.cancel()
		<-r.done
	}
}

// Lead starts what is due, one run at a time, until ctx is cancelled. It reports the failures to read and
// write the record; those of a backup are in the record.
func (s *Scheduler) Lead(ctx context.Context) {
	var current *run
	defer func() { current.stop() }()
	for range s.store.Changes(ctx, pollInterval) {
		var unrecorded error
		if current != nil {
			select {
			case unrecorded = <-current.done:
				current.cancel()
				current = nil
			default:
			}
		}
		entry, req, err := s.load()
		if current != nil && (err == errNoSchedule || err == nil && entry.Value.Generation != current.generation) {
			current.stop()
			current = nil
		}
		if err == errNoSchedule {
			err = nil
		} else if err == nil && current == nil && unrecorded == nil {
			current = s.start(ctx, entry.Value, req)
		}
		worker.Report(ctx, errors.Join(err, unrecorded))
	}
}

// start returns nil if nothing is due. A prune goes first, or backups that follow one another at once
// would prevent it for ever.
func (s *Scheduler) start(ctx context.Context, r record, req api.BackupScheduleRequest) *run {
	now, work := s.deps.Wall().UTC(), s.backup
	p := &progress{generation: r.Generation, started: now, pruning: r.pruneDue(now)}
	if p.pruning {
		work = s.prune
	} else if r.backupDue(now).After(now) {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	started := &run{generation: r.Generation, cancel: cancel, done: make(chan error, 1)}
	s.progress.Store(p)
	go func() {
		err := work(ctx, req, p)
		s.progress.CompareAndSwap(p, nil)
		if errors.Is(err, errSuperseded) {
			err = nil
		}
		started.done <- err
	}()
	return started
}

// update changes the record of a run's generation. change returns false if the run is not needed.
func (s *Scheduler) update(ctx context.Context, p *progress, change func(r *record, now time.Time) bool) (record, error) {
	if ctx.Err() != nil { // an interrupted run has no outcome
		return record{}, errSuperseded
	}
	r, err := s.store.Update(ctx, records.ClusterWide, recordName, func(r *record) error {
		if r.Generation != p.generation || !change(r, s.deps.Wall().UTC()) {
			return errSuperseded
		}
		return nil
	})
	if errors.Is(err, api.ErrNotFound) {
		err = errSuperseded
	}
	return r, err
}

// finish records an outcome. It keeps trying, because the run would otherwise be repeated.
func (s *Scheduler) finish(ctx context.Context, p *progress, change func(r *record, now time.Time)) error {
	for retry := backoff.New(time.Second, time.Minute); ; {
		_, err := s.update(ctx, p, func(r *record, now time.Time) bool { change(r, now); return true })
		if err == nil || errors.Is(err, errSuperseded) {
			return err
		}
		s.deps.Logger.Warn("cannot record the outcome of a scheduled backup", "err", err)
		retry.Wait(ctx)
	}
}

func (s *Scheduler) backup(ctx context.Context, req api.BackupScheduleRequest, p *progress) error {
	_, err := s.update(ctx, p, func(r *record, now time.Time) bool {
		due := !r.backupDue(now).After(now)
		r.Requested, r.Running, r.Attempts, r.Attempted = false, true, r.Attempts+1, now
		return due
	})
	if err != nil {
		return err
	}
	s.deps.Logger.Info("starting a scheduled backup", "target", req.Target)
	snapshot, err := detached(ctx, func() (api.BackupSnapshot, error) { return s.deps.Engine.Backup(ctx, req, p.report) })
	if err != nil {
		if ctx.Err() == nil {
			s.deps.Logger.Error("scheduled backup failed", "err", err)
		}
		return s.finish(ctx, p, func(r *record, now time.Time) {
			r.Running, r.Attempted, r.Error, r.Partial = false, now, clip(err), false
		})
	}
	s.deps.Logger.Info("wrote a snapshot", "snapshot", snapshot.ID, "pins", snapshot.Pins, "incomplete", snapshot.Incomplete, "new_bytes", snapshot.NewBytes)
	return s.finish(ctx, p, func(r *record, now time.Time) {
		r.Running, r.Last, r.Error = false, &snapshot, missed(snapshot)
		if r.Partial = r.Error != ""; r.Partial { // it must not make a prune remove a better snapshot
			r.Attempted, r.PruneAt = now, time.Time{}
			return
		}
		if r.Attempts = 0; !lacksAllPins(snapshot) {
			r.Succeeded = now
		}
		if req.Keep != (api.BackupRetention{}) {
			r.PruneAt = now
		}
	})
}

// lacksAllPins reports whether a snapshot has pins, but none that can be restored.
func lacksAllPins(snapshot api.BackupSnapshot) bool {
	return snapshot.Pins > 0 && snapshot.Incomplete == snapshot.Pins
}

// missed says what a snapshot lacks although the cluster may have it. Content that no peer has is not
// the backup's fault, and has alerts of its own.
func missed(snapshot api.BackupSnapshot) string {
	switch {
	case snapshot.Unreachable > 0 && snapshot.Incomplete > 0:
		return fmt.Sprintf("snapshot %s is incomplete for %d of %d pins, because peers that may have their content were unreachable",
			snapshot.ID, snapshot.Incomplete, snapshot.Pins)
	case snapshot.Stale:
		return fmt.Sprintf("snapshot %s may lack the newest pins, because the leader could not reach a majority", snapshot.ID)
	}
	return ""
}

func (s *Scheduler) prune(ctx context.Context, req api.BackupScheduleRequest, p *progress) error {
	r, err := s.update(ctx, p, func(r *record, now time.Time) bool {
		due := r.pruneDue(now) && r.Last != nil
		r.PruneAttempts++
		r.PruneAt = now.Add(retryDelay(r.PruneAttempts, pruneRetry, maxRetry)) // if this attempt is interrupted
		return due
	})
	if err != nil {
		return err
	}
	_, err = detached(ctx, func() (struct{}, error) { return struct{}{}, s.deps.Engine.Prune(ctx, req, r.Last.Cluster, p.report) })
	if err != nil && ctx.Err() == nil {
		s.deps.Logger.Warn("cannot prune the backup", "err", err)
	}
	return s.finish(ctx, p, func(r *record, now time.Time) {
		if err == nil {
			r.PruneAt, r.PruneAttempts, r.PruneError = time.Time{}, 0, ""
			return
		}
		r.PruneAt = now.Add(retryDelay(r.PruneAttempts, pruneRetry, maxRetry))
		if !errors.Is(err, archive.ErrLocked) || r.PruneAttempts >= lockedAttempts {
			r.PruneError = clip(err)
		}
	})
}

func clip(err error) string {
	text := err.Error()
	return strings.ToValidUTF8(text[:min(len(text), maxErrorBytes)], "")
}
