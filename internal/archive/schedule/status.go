package schedule

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/archive"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
)

// progress describes the run on this peer.
type progress struct {
	generation  string
	started     time.Time
	pruning     bool
	pins, bytes atomic.Uint64
}

func (p *progress) report(now archive.Progress) {
	p.pins.Store(now.Pins)
	p.bytes.Store(now.Bytes)
}

// Status is like Local, after every acknowledged write.
func (s *Scheduler) Status(ctx context.Context) (api.BackupStatus, error) {
	if err := s.deps.Barrier(ctx); err != nil {
		return api.BackupStatus{}, err
	}
	return s.Local()
}

// Local returns the status as this peer knows it. Only the leader knows the progress.
func (s *Scheduler) Local() (api.BackupStatus, error) {
	entry, _, err := s.load()
	if err == errNoSchedule {
		return api.BackupStatus{}, nil
	} else if err != nil {
		return api.BackupStatus{}, err
	}
	r, now := entry.Value, s.deps.Wall().UTC()
	status := api.BackupStatus{Schedule: &r.Schedule, Last: r.Last, LastSuccess: r.Succeeded, Pending: r.Requested || r.Running,
		Overdue: r.overdue(now), Error: cmp.Or(r.Error, r.omittedSecrets()), PruneError: r.PruneError}
	if p := s.progress.Load(); p != nil && p.generation == r.Generation && (p.pruning || r.Running) {
		status.Running = &api.BackupRun{Peer: s.deps.Self, PeerName: s.deps.Name, Started: p.started, Pruning: p.pruning,
			Pins: p.pins.Load(), Bytes: p.bytes.Load()}
	}
	if status.Running == nil || status.Running.Pruning {
		status.Next = r.backupDue(now)
	}
	return status, nil
}

// Conditions returns the leader's alert. It does not depend on Lead, which may hang or never start.
func (s *Scheduler) Conditions() []api.Condition {
	if !s.deps.Leads() {
		return nil
	}
	status, err := s.Local()
	var problems []string
	if err != nil {
		problems = append(problems, "the backup schedule cannot be read: "+err.Error())
	}
	if status.Overdue && status.LastSuccess.IsZero() {
		problems = append(problems, "the first backup is overdue")
	} else if status.Overdue {
		problems = append(problems, fmt.Sprintf("the backup is overdue: the last one succeeded at %s UTC", status.LastSuccess.Format(time.DateTime)))
	}
	if status.Error != "" {
		problems = append(problems, "the last backup failed: "+status.Error)
	} else if last := status.Last; last != nil && lacksAllPins(*last) {
		problems = append(problems, fmt.Sprintf("snapshot %s has no complete pin; 'cluster-ctl backup schedule run' makes another", last.ID))
	}
	if status.PruneError != "" {
		problems = append(problems, "old snapshots cannot be removed: "+status.PruneError)
	}
	if problems == nil {
		return nil
	}
	return alerts.Raise(api.Condition{Name: api.AlertContentBackup, Detail: strings.Join(problems, "; ")})
}
