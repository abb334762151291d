package schedule

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/archive"
	"github.com/holdfast-ipfs/holdfast/internal/archive/secrets"
	"github.com/holdfast-ipfs/holdfast/internal/archive/target"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
)

const (
	// checkTimeout is how long the leader may take to reach a new target.
	checkTimeout = 20 * time.Second
	// setAttempts allows for a run that records its state while the schedule is being replaced.
	setAttempts = 5
)

// Bindings returns the operations, which all run on the leader.
func (s *Scheduler) Bindings() []operation.Binding {
	return []operation.Binding{
		ops.SetBackupSchedule.Bind(func(ctx context.Context, body ops.ScheduleBody) (api.BackupStatus, error) {
			req, err := body.Decode()
			if err != nil {
				return api.BackupStatus{}, err
			}
			return s.Set(ctx, req)
		}),
		ops.RemoveBackupSchedule.Bind(func(ctx context.Context, _ operation.None) (operation.None, error) {
			return operation.None{}, s.Remove(ctx)
		}),
		ops.RunBackupSchedule.Bind(operation.NoRequest(s.Request)),
		ops.BackupStatus.Bind(operation.NoRequest(s.Status)),
	}
}

// Set changes the options that req names, if the result is valid and this peer can write to its archive.
func (s *Scheduler) Set(ctx context.Context, req api.BackupScheduleRequest) (api.BackupStatus, error) {
	_, changed, err := s.applyTo(ctx, req)
	if err == nil {
		err = s.check(ctx, changed)
	}
	if err != nil {
		return api.BackupStatus{}, err
	}
	for range setAttempts {
		if err = s.replace(ctx, req); !errors.Is(err, api.ErrConflict) {
			break
		}
	}
	if err != nil {
		return api.BackupStatus{}, err
	}
	return s.Status(ctx)
}

// applyTo returns the stored entry and the schedule that req makes of it. An unusable entry counts as empty.
func (s *Scheduler) applyTo(ctx context.Context, req api.BackupScheduleRequest) (records.Entry[record], api.BackupScheduleRequest, error) {
	if err := s.deps.Barrier(ctx); err != nil {
		return records.Entry[record]{}, req, err
	}
	entry, current, unusable := s.load()
	if unusable != nil {
		entry.Value, current = record{}, api.BackupScheduleRequest{}
	}
	req, err := req.Over(current)
	if !target.IsS3(req.Target) {
		req.Credentials, req.Region, req.CACert = api.BackupCredentials{}, "", ""
	}
	return entry, req, cmp.Or(err, req.Validate())
}

func (s *Scheduler) check(ctx context.Context, req api.BackupScheduleRequest) error {
	if len(req.Recipients) > 0 {
		if _, err := secrets.ParseRecipients(req.Recipients); err != nil {
			return api.Errorf(api.CodeInvalid, "%w", err)
		}
	} else if !req.SkipSecrets && s.deps.Secrets() > 0 {
		return archive.ErrNoRecipient
	}
	checking, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	_, err := detached(checking, func() (struct{}, error) { return struct{}{}, s.deps.Engine.Check(checking, req) })
	switch {
	case err == nil || ctx.Err() != nil:
		return ctx.Err()
	case checking.Err() != nil:
		return api.Errorf(api.CodeInvalid, "the target did not respond to the leader %s within %s; check its network or mount", s.deps.Name, checkTimeout)
	case !target.IsS3(req.Target):
		return api.Errorf(api.CodeInvalid, "the leader %s cannot use the target: %v. The directory must be mounted at this path on every voter, "+
			"and be writable by the user of cluster-service", s.deps.Name, err)
	}
	return api.Errorf(api.CodeInvalid, "the leader %s cannot use the target: %v", s.deps.Name, err)
}

// replace keeps the history if the archive is the same, so that new settings do not hide a late backup.
func (s *Scheduler) replace(ctx context.Context, req api.BackupScheduleRequest) error {
	entry, req, err := s.applyTo(ctx, req)
	if err != nil {
		return err
	}
	secret, err := json.Marshal(req.Credentials)
	if err != nil {
		return err
	}
	r := entry.Value
	if r.Schedule.Archive != req.Archive {
		r = record{Created: s.deps.Wall().UTC(), Requested: true}
	}
	newRecipient := slices.ContainsFunc(req.Recipients, func(key string) bool { return !slices.Contains(r.Schedule.Recipients, key) })
	r.Schedule, r.Generation = req.BackupSchedule, rand.Text()
	r.Requested, r.Running, r.Attempts = r.Requested || r.Running || r.Error != "" || newRecipient, false, 0
	if req.Keep == (api.BackupRetention{}) {
		r.PruneAt, r.PruneAttempts, r.PruneError = time.Time{}, 0, ""
	} else if !r.PruneAt.IsZero() {
		r.PruneAt = s.deps.Wall().UTC()
	}
	return kind.In(s.deps.Records).PutSecret(ctx, records.Entry[record]{Name: recordName, Value: r, Revision: entry.Revision}, secret)
}

// Remove removes the schedule. Errors: not_found.
func (s *Scheduler) Remove(ctx context.Context) error {
	err := kind.In(s.deps.Records).Remove(ctx, records.ClusterWide, recordName)
	if errors.Is(err, api.ErrNotFound) {
		return errNoSchedule
	}
	return err
}

// Request makes a backup due now. One that is running does not count, because it has read its pinset.
func (s *Scheduler) Request(ctx context.Context) (api.BackupStatus, error) {
	_, err := s.store.Audited(kind.Name+"_run").Update(ctx, records.ClusterWide, recordName, func(r *record) error {
		r.Requested = true
		return nil
	})
	if errors.Is(err, api.ErrNotFound) {
		err = errNoSchedule
	}
	if err != nil {
		return api.BackupStatus{}, err
	}
	return s.Status(ctx)
}
