package backup

import (
	"fmt"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Report returns the status of the scheduled backups.
func (k *Keeper) Report() api.BackupReport {
	k.mu.Lock()
	defer k.mu.Unlock()
	report := k.report
	if !k.started.IsZero() && time.Since(k.started) >= stuckAfter {
		report.Error = fmt.Sprintf("the backup started at %s has not finished; check that the disk of %s is responding",
			k.started.UTC().Format(time.RFC3339), k.config.Folder)
		if report.Since.IsZero() {
			report.Since = k.started.UTC()
		}
	}
	return report
}

// setStarted records the start of an attempt, or its end if at is zero.
func (k *Keeper) setStarted(at time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.started = at
}

// noteExisting records the time of a backup found on disk, unless one is already known.
func (k *Keeper) noteExisting(at time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.report.LastGood.IsZero() {
		k.report.LastGood = at
	}
}

func (k *Keeper) succeeded(at time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.report = api.BackupReport{LastGood: at.UTC().Truncate(time.Second)}
}

func (k *Keeper) failed(err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.report.Error == "" {
		k.report.Since = time.Now().UTC()
	}
	k.report.Error = err.Error()
}
