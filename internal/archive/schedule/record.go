package schedule

import (
	"fmt"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
)

// The record always has a secret, also for a directory. Exports therefore omit it: they do not change
// with each backup, and a restored cluster does not write to the original's target.
var kind = records.Kind[record]{Name: "backup_schedule", Limit: 1}

const recordName = "schedule"

const (
	// firstRetry is the delay after one failure. It doubles up to maxRetry or the interval.
	firstRetry = time.Minute
	maxRetry   = time.Hour
	// firstPartialRetry applies after a backup that missed content. It doubles up to the interval, because
	// each attempt adds a snapshot.
	firstPartialRetry = 10 * time.Minute
	// maxClockError is how far in the future a recorded time may be before it is taken to be wrong.
	maxClockError = 10 * time.Minute
)

// record is the stored schedule. Its JSON is permanent.
type record struct {
	Schedule api.BackupSchedule `json:"schedule"`
	// Generation changes with the settings. The outcome of a run counts only for the generation that started it.
	Generation string    `json:"generation"`
	Created    time.Time `json:"created"` // when the schedule was first set for this archive

	Requested bool      `json:"requested,omitempty"` // start a backup as soon as possible
	Running   bool      `json:"running,omitempty"`   // a backup has begun and has no outcome; its leader may be gone
	Attempts  int       `json:"attempts,omitempty"`  // begun since the last success
	Attempted time.Time `json:"attempted,omitzero"`  // when the last attempt began, or failed
	Error     string    `json:"error,omitempty"`
	Partial   bool      `json:"partial,omitempty"` // Error is about what Last lacks

	Last      *api.BackupSnapshot `json:"last,omitempty"`
	Succeeded time.Time           `json:"succeeded,omitzero"` // when the last successful backup ended

	PruneAt       time.Time `json:"prune_at,omitzero"` // zero unless a prune is owed
	PruneAttempts int       `json:"prune_attempts,omitempty"`
	PruneError    string    `json:"prune_error,omitempty"`
}

// omittedSecrets describes the failure of a last snapshot that lacks secrets without leave, or returns "".
func (r record) omittedSecrets() string {
	if r.Last == nil || r.Last.Secrets == 0 || r.Last.Files.Secrets != "" || r.Schedule.SkipSecrets {
		return ""
	}
	return fmt.Sprintf("snapshot %s lacks the cluster's IPNS keys and webhooks (%d); "+
		"run 'cluster-ctl backup schedule set' with --recipient, or with --skip-secrets", r.Last.ID, r.Last.Secrets)
}

// retryDelay returns the delay after a number of failures.
func retryDelay(failures int, first, limit time.Duration) time.Duration {
	if failures <= 0 {
		return 0
	}
	return min(first<<min(failures-1, 16), limit)
}

// backupDue returns when the next backup is due, which is now if it is late.
func (r record) backupDue(now time.Time) time.Time {
	var from time.Time
	var delay time.Duration
	switch every := r.Schedule.Every(); {
	case r.Requested:
	case r.Running: // the delay applies from the second interruption, in case the backup is what ends the leaders
		from, delay = r.Attempted, retryDelay(r.Attempts-1, firstRetry, min(maxRetry, every))
	case r.Partial:
		from, delay = r.Attempted, retryDelay(r.Attempts, firstPartialRetry, every)
	case r.Error != "":
		from, delay = r.Attempted, retryDelay(r.Attempts, firstRetry, min(maxRetry, every))
	default:
		from, delay = r.Attempted, every
	}
	if due := from.Add(delay); due.After(now) && from.Sub(now) <= maxClockError {
		return due
	}
	return now
}

func (r record) pruneDue(now time.Time) bool {
	return !r.PruneAt.IsZero() && (!r.PruneAt.After(now) || r.PruneAt.Sub(now) > maxRetry+maxClockError)
}

// protected returns when the last backup succeeded, or else since when one is expected.
func (r record) protected() time.Time {
	if r.Succeeded.IsZero() {
		return r.Created
	}
	return r.Succeeded
}

// overdue allows half an interval for retries, and for a backup that takes longer than the last.
func (r record) overdue(now time.Time) bool {
	age := now.Sub(r.protected())
	return age > r.Schedule.Every()*3/2 || age < -maxClockError
}
